/**
 * Appends to one shard: what has arrived while the last page was written becomes the next one, without the changes that
 * the shard has already (I479). Nodes prefer the same appender, but several at once only cost time.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { countFitting, nameOf, type StreamChange } from "../../consensus/streams/shard.js";
import type { Appended } from "../../wire/stream-messages.js";
import type { Reply } from "../api/api.js";
import type { ShardPages } from "./shard-pages.js";

/** Changes that fit into one page, in their order. None of them is in a page up to `floor`. */
export interface Batch {
  readonly floor: number;
  readonly entries: readonly StreamChange[];
}

interface Job extends Batch {
  readonly done: Reply<Appended>;
}

/** After so many pages, or so much time, the anchor is renewed before the next page. */
const RENEW_AFTER_PAGES = 64;
const RENEW_AFTER_MS = 10_000;
/** Each node sends one batch at a time, so only the batches of senders that have given up can come near this. */
const JOBS_MAX = 1_024;

export class Appender {
  #jobs: Job[] = [];
  #isBusy = false;
  #length = 0;
  #renewed = { length: 0, atMs: -Infinity };
  /** The names of the changes in the last pages: all together, and by page. */
  readonly #names = new Set<string>();
  #pages: (readonly string[])[] = [];

  constructor(readonly pages: ShardPages) {}

  /** Whether it would have to read the anchor anyway, so that nothing is lost with it. */
  get isIdle(): boolean {
    return !this.#isBusy && this.#nowMs - this.#renewed.atMs > 2 * RENEW_AFTER_MS;
  }

  append({ floor, entries }: Batch, done: Reply<Appended>): void {
    if (this.#jobs.length >= JOBS_MAX) return done(fail("overloaded", "too many changes wait for this stream"));
    this.#jobs.push({ floor, entries, done });
    if (!this.#isBusy) this.#next();
  }

  #next(): void {
    this.#isBusy = this.#jobs.length > 0;
    if (!this.#isBusy) return;
    const { length, atMs } = this.#renewed;
    if (this.#length - length >= RENEW_AFTER_PAGES || this.#nowMs - atMs > RENEW_AFTER_MS) return this.#renew();
    const entries = this.#nextPage();
    if (entries.length === 0) return this.#next();
    this.pages.create(this.#length + 1, entries, (created) => {
      if (!created.ok) return this.#fail(created);
      this.#note(created.value?.entries ?? entries);
      this.#next();
    });
  }

  /** Answers the jobs that need no page, and returns what the others still lack. */
  #nextPage(): StreamChange[] {
    const forgotten = this.#length - this.#pages.length;
    const lacking = new Map<string, StreamChange>();
    for (const job of this.#jobs.splice(0)) {
      const entries = job.entries.filter((entry) => !this.#names.has(nameOf(entry)));
      if (entries.length === 0) job.done(ok({ kind: "appended", isDone: true, length: this.#length }));
      else if (job.floor < forgotten) job.done(ok({ kind: "appended", isDone: false, length: forgotten }));
      else {
        this.#jobs.push(job);
        for (const entry of entries) lacking.set(nameOf(entry), entry);
      }
    }
    return [...lacking.values()].slice(0, countFitting(lacking.values()));
  }

  /** Finds the shard's end, and writes that into the anchor. */
  #renew(): void {
    const atMs = this.#nowMs;
    const visit = ({ entries }: { readonly entries: readonly StreamChange[] }): boolean => (this.#note(entries), true);
    const renew: Reply<unknown> = (found) => {
      if (!found.ok) return this.#fail(found);
      this.pages.renew(this.#length, (renewed) => {
        if (!renewed.ok) return this.#fail(renewed);
        this.#skipTo(renewed.value?.length ?? 0);
        this.#renewed = { length: this.#length, atMs };
        this.#next();
      });
    };
    this.pages.anchor((read) => {
      if (!read.ok || read.value === undefined) return renew(read);
      this.#skipTo(read.value.length);
      this.pages.walk(this.#length + 1, 1, visit, renew);
    });
  }

  #skipTo(length: number): void {
    if (length <= this.#length) return;
    this.#length = length;
    this.#pages = [];
    this.#names.clear();
  }

  /** Takes note of the next page. */
  #note(entries: readonly StreamChange[]): void {
    const names = entries.map(nameOf);
    this.#length++;
    this.#pages.push(names);
    for (const name of names) this.#names.add(name);
    while (this.#names.size > limits.streamRememberedChangesMax)
      for (const name of this.#pages.shift() ?? []) this.#names.delete(name);
  }

  #fail(outcome: Outcome<never>): void {
    const jobs = this.#jobs.splice(0);
    this.#isBusy = false;
    for (const { done } of jobs) done(outcome);
  }

  get #nowMs(): number {
    return this.pages.parts.environment.clock.monotonicMs();
  }
}
