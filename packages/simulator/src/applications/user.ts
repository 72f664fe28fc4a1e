/** A person at a program with its own client. Each method is one public call, which it notes for the oracle. */
import { KvorumError, type Document, type Documents, type Operations } from "@kvorum/client";
import type { Timeline } from "../world/timeline.js";
import { EPOCH_MS } from "../world/wall-clock.js";
import { CONTEXT_USED, handOver, type Delivery, type Found, type Habits, type Server } from "./habits.js";
import { beyond, sightText, without, writeText, type Evidence, type Sight, type Write } from "./oracle/evidence.js";
import { EXPIRY_SLACK_MS } from "./oracle/oracle.js";
import type { Trace } from "./oracle/traces.js";
import { sleep } from "./virtual-time.js";

export interface Desk<T> extends Server<T> {
  readonly name: string;
  /** Without these, the user sends each save once, through their own client. */
  readonly habits?: Habits<T> | undefined;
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
  /** What the read or the last save has returned. Undefined if the key had no document. */
  readonly found: Found<T> | undefined;
}

/** Seconds, as in the client's calls. */
interface Lifetime {
  readonly ttl?: number | undefined;
}

/** What a write does to the value that its user has seen. */
type Change = Pick<Write, "saw" | "left" | "adds" | "addsAlike" | "removes">;

/** A write as far as it is known before its answer. */
type Purpose = Change & Pick<Write, "kind" | "call" | "opened" | "ttlMs"> & Partial<Pick<Write, "sides">>;

/** How a call has ended. */
interface Ending<R> {
  readonly outcome: Write["outcome"];
  readonly result?: R | undefined;
}

export const FAULTS = ["timeout", "unreachable", "quorum-not-met", "stopping", "not-owner", "overloaded", "clock-skew"];
const NOTHING: Change = { saw: [], left: [], adds: [], addsAlike: [], removes: [] };
const GIVEN_UP = new Error("the user has nothing to change");

export class User<T> {
  readonly #desk: Desk<T>;
  readonly #openedAt = new WeakMap<Opened<T>, Sight>();
  /** How many different saves each form has had. Of two, either may be the one that is refused. */
  readonly #saves = new WeakMap<Opened<T>, number>();
  readonly #lateRepeats: Promise<void>[] = [];

  constructor(desk: Desk<T>) {
    this.#desk = desk;
  }

  get name(): string {
    return this.#desk.name;
  }

  think(forMs: number): Promise<void> {
    return sleep(this.#desk.timeline, forMs);
  }

  reusesContext(): boolean {
    return this.#desk.habits?.reusesContext() ?? false;
  }

  /** Resolves when no repeat of a save is on its way. */
  async leave(): Promise<void> {
    await Promise.all(this.#lateRepeats);
  }

  /** Undefined if the call has failed, or if there is neither a document nor a `blank` one to start from. */
  async get(key: string, blank?: T): Promise<Opened<T> | undefined> {
    const startMs = this.#desk.timeline.nowMs;
    try {
      const { documents, contextsMet } = this.#desk.habits?.serverFor(this.#desk) ?? this.#desk;
      const found = await documents.get(key);
      if (found !== undefined) contextsMet.add(found.context);
      const sight = this.#note(key, found, startMs);
      const value = found?.value ?? blank;
      return value === undefined ? undefined : this.#open({ key, value, found }, sight);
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
    const { key, found } = from;
    const desk = this.#desk;
    const delivery = desk.habits?.deliveryOf(found, desk) ?? { origin: { context: found?.context }, through: desk };
    const { origin, through, repeat } = delivery;
    const call = callText(delivery, desk, this.#saves.has(from));
    this.#saves.set(from, (this.#saves.get(from) ?? 0) + 1);
    const isUsed = (): boolean => this.#saves.get(from) !== 1;
    const send = async (server: Server<T>): Promise<Ending<Found<T>>> => {
      if (found !== undefined && server.side === desk.side) handOver(found, server);
      const ending = await this.#attempt(
        key,
        call,
        () => server.documents.put(key, value, { ...origin, ttl }),
        isUsed,
        opened,
      );
      if (ending.result !== undefined) server.contextsMet.add(ending.result.context);
      // A repeat may reach the other side of a network partition, but its response does not reach the user from there.
      return server.side === desk.side ? ending : { outcome: ending.outcome };
    };
    const opened = this.#openedAt.get(from) as Sight;
    const sides = [through.side, (repeat?.through ?? through).side];
    const purpose = {
      kind: "edit",
      call,
      sides,
      opened,
      ...this.#change(from.value, value),
      ttlMs: msOf(ttl),
    } as const;
    const startMs = desk.timeline.nowMs;

    const first = send(through);
    const second =
      repeat &&
      (repeat.afterMs === undefined
        ? send(repeat.through)
        : first.then(() => this.think(repeat.afterMs ?? 0)).then(() => send(repeat.through)));
    // A user who has been told that the form is saved works on, while a proxy still holds the repeat.
    const isLate = repeat?.afterMs !== undefined && (await first).outcome === "acknowledged";
    const ending = second === undefined || isLate ? await first : eitherOf(await first, await second);
    const write = this.#record(key, purpose, startMs, ending);
    if (isLate)
      this.#lateRepeats.push(Promise.resolve(second).then(() => void (write.repeatedMs = desk.timeline.nowMs)));
    return ending.result && this.#open({ key, value, found: ending.result }, opened);
  }

  /** A put without a context, of a new document or over `seen`. */
  async replace(key: string, value: T, { ttl, seen }: Lifetime & { seen?: Opened<T> | undefined } = {}): Promise<void> {
    const ttlMs = msOf(ttl) ?? this.#desk.evidenceOf(key).bucketTtlMs;
    const purpose = { kind: "replace", call: "put without a context", ...this.#change(seen?.value, value) } as const;
    await this.#write(key, { ...purpose, ttlMs }, (documents) => documents.put(key, value, { ttl }));
  }

  /** `change` returns undefined to write nothing. Only its last run counts: the client promises that the others had no effect. */
  async update(key: string, change: (value: T | undefined) => T | undefined, { ttl }: Lifetime = {}): Promise<void> {
    const purpose: Purpose = { kind: "edit", call: "update", ...NOTHING, ttlMs: msOf(ttl) };
    const run = (value: T | undefined): T => {
      const changed = change(value);
      if (changed === undefined) throw GIVEN_UP;
      Object.assign(purpose, this.#change(value, changed));
      return changed;
    };
    await this.#write(key, purpose, (documents) => documents.update(key, run, { ttl }));
  }

  async patch(key: string, patch: Operations, trace: Trace): Promise<void> {
    const purpose = { kind: "edit", call: "patch", ...NOTHING, adds: [trace] } as const;
    await this.#write(key, purpose, (documents) => documents.patch(key, patch));
  }

  async touch(key: string, ttl: number): Promise<void> {
    const purpose = { kind: "edit", call: "touch", ...NOTHING, ttlMs: msOf(ttl) } as const;
    await this.#write(key, purpose, (documents) => documents.touch(key, ttl));
  }

  async delete(from: Opened<T>): Promise<void> {
    const { key, found } = from;
    const opened = this.#openedAt.get(from);
    const purpose = { kind: "delete", call: "delete", opened, ...this.#change(from.value, undefined) } as const;
    await this.#write(key, purpose, (documents) => documents.delete(key, { context: found?.context }));
  }

  #open(opened: Opened<T>, sight: Sight): Opened<T> {
    this.#openedAt.set(opened, sight);
    return opened;
  }

  #change(before: T | undefined, after: T | undefined): Change {
    const saw = this.#desk.tracesIn(before);
    const left = this.#desk.tracesIn(after);
    const addsAlike = beyond(this.#alikeIn(after), this.#alikeIn(before));
    return { saw, left, adds: without(left, saw), addsAlike, removes: without(saw, left) };
  }

  #alikeIn(value: T | undefined): string[] {
    return value === undefined ? [] : (this.#desk.alikeIn?.(value) ?? []);
  }

  async #write(
    key: string,
    purpose: Purpose,
    call: (documents: Documents<T>) => Promise<Found<T> | undefined>,
  ): Promise<void> {
    const { documents, timeline } = this.#desk;
    const startMs = timeline.nowMs;
    this.#record(key, purpose, startMs, await this.#attempt(key, purpose.call, () => call(documents)));
  }

  async #attempt<R>(
    key: string,
    name: string,
    call: () => Promise<R>,
    isContextUsed = () => false,
    opened?: Sight,
  ): Promise<Ending<R>> {
    try {
      return { outcome: "acknowledged", result: await call() };
    } catch (error) {
      return { outcome: this.#outcomeOf(error, key, name, isContextUsed(), opened) };
    }
  }

  #record(key: string, purpose: Purpose, startMs: number, { outcome, result }: Ending<Found<T> | undefined>): Write {
    const { name: user, side, timeline, evidenceOf, wrote, tell } = this.#desk;
    const write = { sides: [side], ...purpose, user, startMs, endMs: timeline.nowMs, outcome };
    evidenceOf(key).writes.push(write);
    tell?.(`${evidenceOf(key).name}: ${writeText(write)}`);
    if (result !== undefined && "value" in result) this.#note(key, result, startMs);
    wrote(key, write, result !== undefined && "siblings" in result ? result.siblings : 0);
    return write;
  }

  #outcomeOf(error: unknown, key: string, call: string, isContextUsed = false, opened?: Sight): Write["outcome"] {
    if (error === GIVEN_UP) return "refused";
    if (!(error instanceof KvorumError)) throw error;
    const what = `${this.#desk.evidenceOf(key).name}: ${this.name}'s ${call} fails with ${error.code}: ${error.message}`;
    this.#desk.tell?.(what);
    if (isContextUsed && error.code === "context-used") this.#desk.habits?.mark(CONTEXT_USED);
    // A write may find that its document was deleted or has expired.
    else if (
      !FAULTS.includes(error.code) &&
      error.code !== "not-found" &&
      !(error.code === "condition-failed" && this.#mayBeOutlived(key, opened))
    )
      this.#desk.refused(what);
    return error.effect === "none" ? "refused" : "unknown";
  }

  /** Whether the document that a form has shown may have ended since, so that its key can have another. */
  #mayBeOutlived(key: string, opened: Sight | undefined): boolean {
    const { evidenceOf, timeline } = this.#desk;
    if (opened === undefined) return false;
    return (
      opened.expiresMs < timeline.nowMs + EXPIRY_SLACK_MS ||
      evidenceOf(key).writes.some(({ kind }) => kind === "delete")
    );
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

/** The ending of a save that was sent twice. */
function eitherOf<R>(one: Ending<R>, other: Ending<R>): Ending<R> {
  const { outcome } = other.outcome === "acknowledged" || one.outcome === "refused" ? other : one;
  return { outcome, result: other.result ?? one.result };
}

function callText<T>({ origin, through, repeat }: Delivery<T>, own: Server<T>, isUsed: boolean): string {
  const where = (server: Server<T>): string => (server === own ? "" : ` through the server of side ${server.side}`);
  const when = repeat?.afterMs === undefined ? "at once" : `after ${repeat.afterMs} ms`;
  const again = repeat === undefined ? "" : `, sent again ${when}${where(repeat.through)}`;
  const [[option, value]] = Object.entries(origin) as [[string, unknown]];
  return `put with ${isUsed ? "a used " : ""}${option}${value ? "" : ` ${String(value)}`}${where(through)}${again}`;
}

function msOf(ttl: number | undefined): number | undefined {
  return ttl === undefined ? undefined : ttl * 1_000 || Infinity;
}
