/**
 * Appends changes to one shard of a stream. The changes that arrive while one page is being written become the next
 * page, except those that the shard already has (I479). All nodes prefer the same member as the appender, but if
 * several append at once, that only costs time.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { countFitting, nameOf, type StreamChange } from "../../consensus/streams/shard.js";
import type { Appended } from "../../wire/stream-messages.js";
import type { Reply } from "../api/api.js";
import type { ShardPages } from "./shard-pages.js";

/**
 * Changes to append to a shard, in order, and few enough for one page. `floor` is a page number such that none of them
 * is in that page or an earlier one, so only later pages must be checked for duplicates.
 */
export interface Batch {
  readonly floor: number;
  readonly entries: readonly StreamChange[];
}

interface Job extends Batch {
  readonly done: Reply<Appended>;
}

/**
 * After this many pages, or after `RENEW_AFTER_MS`, the appender updates the shard's *anchor*, the register that
 * records how many pages the shard has, before it writes the next page.
 */
const RENEW_AFTER_PAGES = 64;
const RENEW_AFTER_MS = 10_000;
/**
 * The most batches of changes that may wait to be appended to one shard of a stream. Each node sends one batch at a
 * time, so the queue can approach this length only through batches whose senders have timed out.
 */
const JOBS_MAX = 1_024;

export class Appender {
  #jobs: Job[] = [];
  #isBusy = false;
  #length = 0;
  #renewed = { length: 0, atMs: -Infinity };
  /**
   * The IDs of the changes in the most recent pages, by which duplicates are recognized. `#pages` has the same IDs
   * grouped by page.
   */
  readonly #names = new Set<string>();
  #pages: (readonly string[])[] = [];

  constructor(readonly pages: ShardPages) {}

  /**
   * Whether this appender of a stream's shard can be discarded. An appender looks up the shard's last page again
   * whenever its previous look-up is older than `RENEW_AFTER_MS`. This one has been unused for longer than that, so a
   * new appender would have to do the same look-up.
   */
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

  /**
   * Returns the changes for the shard's next page: those in the queued batches that the shard does not have yet, as
   * many as fit.
   *
   * Two kinds of batches get their response at once. A batch whose changes are all in the shard is done. And the
   * appender remembers only the most recent pages, so it cannot check a batch whose changes might be in older ones. The
   * sender is told to search those pages itself.
   */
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

  /**
   * Finds the shard's last page, and writes that page's number into the shard's *anchor*: the register that tells
   * readers and other appenders which pages exist.
   */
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

  /** Records that the shard has one more page, and remembers the changes in it to recognize duplicates. */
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
