/** A person at a program with its own client. Each method is one public call, which it notes for the oracle. */
import { KvorumError, type Document, type Documents, type Operations } from "@kvorum/client";
import type { Timeline } from "../world/timeline.js";
import { EPOCH_MS } from "../world/wall-clock.js";
import { sightText, without, writeText, type Evidence, type Sight, type Write } from "./oracle/evidence.js";
import type { Trace } from "./oracle/traces.js";
import { sleep } from "./virtual-time.js";

export interface Desk<T> {
  readonly name: string;
  readonly side: number;
  readonly documents: Documents<T>;
  readonly timeline: Timeline;
  readonly tracesIn: (value: unknown) => Trace[];
  readonly alikeIn: ((value: T) => string[]) | undefined;
  readonly evidenceOf: (key: string) => Evidence;
  /** Hears of each write when its call has ended, with the number of siblings if the call tells it. */
  readonly wrote: (key: string, write: Write, siblings: number) => void;
  /** Hears of errors that no fault explains. */
  readonly refused: (what: string) => void;
  readonly tell: ((text: string) => void) | undefined;
}

/** A document in a user's editor. */
export interface Opened<T> {
  readonly key: string;
  readonly value: T;
  /** Null if the key had no document. */
  readonly context: string | null;
}

/** Seconds, as in the client's calls. */
interface Lifetime {
  readonly ttl?: number | undefined;
}

/** What a write does to the value that its user has seen. */
type Change = Pick<Write, "saw" | "left" | "adds" | "addsAlike" | "removes">;

/** A write as far as it is known before its answer. */
type Intent = Change & Pick<Write, "kind" | "call" | "opened" | "ttlMs">;

export const FAULTS = ["timeout", "unreachable", "quorum-not-met", "stopping", "not-owner", "overloaded", "clock-skew"];
const NOTHING: Change = { saw: [], left: [], adds: [], addsAlike: [], removes: [] };
const GIVEN_UP = new Error("the user has nothing to change");

export class User<T> {
  readonly #desk: Desk<T>;
  readonly #openedAt = new WeakMap<Opened<T>, Sight>();

  constructor(desk: Desk<T>) {
    this.#desk = desk;
  }

  get name(): string {
    return this.#desk.name;
  }

  think(forMs: number): Promise<void> {
    return sleep(this.#desk.timeline, forMs);
  }

  /** Undefined if the call has failed, or if there is neither a document nor a `blank` one to start from. */
  async get(key: string, blank?: T): Promise<Opened<T> | undefined> {
    const startMs = this.#desk.timeline.nowMs;
    try {
      const found = await this.#desk.documents.get(key);
      const sight = this.#note(key, found, startMs);
      const value = found?.value ?? blank;
      return value === undefined ? undefined : this.#open({ key, value, context: found?.context ?? null }, sight);
    } catch (error) {
      return void this.#outcomeOf(error, key, "get");
    }
  }

  /** A read of all owners for the oracle. @throws KvorumError */
  async inspect(key: string): Promise<Sight> {
    const startMs = this.#desk.timeline.nowMs;
    return this.#sightOf(key, await this.#desk.documents.get(key, { r: "all", sloppy: false }), startMs);
  }

  /** A put with the context. Returns the document for the next save, or undefined if the call has failed. */
  async save(from: Opened<T>, value: T, { ttl }: Lifetime = {}): Promise<Opened<T> | undefined> {
    const { key, context } = from;
    const opened = this.#openedAt.get(from) as Sight;
    const intent = { kind: "edit", call: "put", opened, ...this.#change(from.value, value), ttlMs: msOf(ttl) } as const;
    const done = await this.#write(key, intent, (documents) => documents.put(key, value, { context, ttl }));
    return done && this.#open({ key, value, context: done.context }, opened);
  }

  /** A put without a context, of a new document or over `seen`. */
  async replace(key: string, value: T, { ttl, seen }: Lifetime & { seen?: Opened<T> | undefined } = {}): Promise<void> {
    const ttlMs = msOf(ttl) ?? this.#desk.evidenceOf(key).bucketTtlMs;
    const intent = { kind: "replace", call: "put without a context", ...this.#change(seen?.value, value) } as const;
    await this.#write(key, { ...intent, ttlMs }, (documents) => documents.put(key, value, { ttl }));
  }

  /** `change` returns undefined to write nothing. Only its last run counts: the client promises that the others had no effect. */
  async update(key: string, change: (value: T | undefined) => T | undefined, { ttl }: Lifetime = {}): Promise<void> {
    const intent: Intent = { kind: "edit", call: "update", ...NOTHING, ttlMs: msOf(ttl) };
    const run = (value: T | undefined): T => {
      const changed = change(value);
      if (changed === undefined) throw GIVEN_UP;
      Object.assign(intent, this.#change(value, changed));
      return changed;
    };
    await this.#write(key, intent, (documents) => documents.update(key, run, { ttl }));
  }

  async patch(key: string, patch: Operations, trace: Trace): Promise<void> {
    const intent = { kind: "edit", call: "patch", ...NOTHING, adds: [trace] } as const;
    await this.#write(key, intent, (documents) => documents.patch(key, patch));
  }

  async touch(key: string, ttl: number): Promise<void> {
    const intent = { kind: "edit", call: "touch", ...NOTHING, ttlMs: msOf(ttl) } as const;
    await this.#write(key, intent, (documents) => documents.touch(key, ttl));
  }

  async delete(from: Opened<T>): Promise<void> {
    const { key, context } = from;
    const opened = this.#openedAt.get(from);
    const intent = { kind: "delete", call: "delete", opened, ...this.#change(from.value, undefined) } as const;
    await this.#write(key, intent, (documents) => documents.delete(key, { context: context ?? undefined }));
  }

  #open(opened: Opened<T>, sight: Sight): Opened<T> {
    this.#openedAt.set(opened, sight);
    return opened;
  }

  #change(before: T | undefined, after: T | undefined): Change {
    const saw = this.#desk.tracesIn(before);
    const left = this.#desk.tracesIn(after);
    // Users only append elements that look alike.
    const addsAlike = this.#alikeIn(after).slice(this.#alikeIn(before).length);
    return { saw, left, adds: without(left, saw), addsAlike, removes: without(saw, left) };
  }

  #alikeIn(value: T | undefined): string[] {
    return value === undefined ? [] : (this.#desk.alikeIn?.(value) ?? []);
  }

  async #write<R extends Document<T> | { readonly siblings: number } | undefined>(
    key: string,
    intent: Intent,
    call: (documents: Documents<T>) => Promise<R>,
  ): Promise<R | undefined> {
    const { name: user, side, documents, timeline, evidenceOf, wrote, tell } = this.#desk;
    const startMs = timeline.nowMs;
    let outcome: Write["outcome"] = "acknowledged";
    const result = await call(documents).catch((error) => void (outcome = this.#outcomeOf(error, key, intent.call)));
    const write = { ...intent, user, side, startMs, endMs: timeline.nowMs, outcome };
    evidenceOf(key).writes.push(write);
    tell?.(`${evidenceOf(key).name}: ${writeText(write)}`);
    if (result !== undefined && "value" in result) this.#note(key, result, startMs);
    wrote(key, write, result !== undefined && "siblings" in result ? result.siblings : 0);
    return result;
  }

  #outcomeOf(error: unknown, key: string, call: string): Write["outcome"] {
    if (error === GIVEN_UP) return "refused";
    if (!(error instanceof KvorumError)) throw error;
    const what = `${this.#desk.evidenceOf(key).name}: ${this.name}'s ${call} fails with ${error.code}: ${error.message}`;
    this.#desk.tell?.(what);
    // A write may find that its document was deleted or has expired.
    if (!FAULTS.includes(error.code) && error.code !== "not-found") this.#desk.refused(what);
    return error.effect === "none" ? "refused" : "unknown";
  }

  #note(key: string, found: Document<T> | undefined, startMs: number): Sight {
    const sight = this.#sightOf(key, found, startMs);
    this.#desk.evidenceOf(key).sights.push(sight);
    return sight;
  }

  #sightOf(key: string, found: Document<T> | undefined, startMs: number): Sight {
    const { name: user, timeline, tracesIn, evidenceOf, tell } = this.#desk;
    const { value, questions = [], expires = Infinity } = (found ?? {}) as Partial<Document<unknown>>;
    const sight = {
      user,
      startMs,
      endMs: timeline.nowMs,
      expiresMs: expires - EPOCH_MS,
      value: JSON.stringify(value),
      shown: tracesIn(value),
      alike: this.#alikeIn(found?.value),
      questions: questions.map(({ candidates }) => candidates.map((candidate) => tracesIn(candidate.value))),
    };
    tell?.(`${evidenceOf(key).name}: ${sightText(sight)}`);
    return sight;
  }
}

function msOf(ttl: number | undefined): number | undefined {
  return ttl === undefined ? undefined : ttl * 1_000 || Infinity;
}
