/**
 * One run of a transaction's function. It notes the version of each key that it reads, and keeps the writes for the commit. Each request for
 * further keys also checks those that were read before, so the function never sees values of different moments (SPEC, I379).
 */
import { keyNamesProblem, sharedLimits, valueBytesOf } from "@kvorum/core/client";
import type { Operation, OperationResult, Transacted } from "@kvorum/core/client";
import { nextTurn } from "#platform";
import { secondsOf } from "../buckets/durations.js";
import { errorAt } from "../buckets/error-at.js";
import { contentTypeOf, keeping } from "../buckets/kept.js";
import { taken } from "../buckets/known-options.js";
import type { Source } from "../codecs/edits/source.js";
import { expiryOf } from "../connection/commands.js";
import type { ConsistentItems } from "../consistent/collection.js";
import type { Declaration } from "../buckets/declaration.js";
import type { ConsistentBucket } from "../consistent/consistent-bucket.js";
import { heldFrom, type Expiry, type Registers } from "../consistent/registers.js";
import { KvorumError, ValidationError, type Wait } from "../errors.js";
import { itemKeyOf, itemOf, nameOf as nameOfKey, shownKey, type Key } from "../base/key.js";
import { DeclaringTransport } from "../transports/declaring.js";
import type { Deadline } from "../waits/deadline.js";
import type { Transaction, TransactionPutOptions } from "./transaction.js";

export type Names = Pick<Operation, "bucket" | "key" | "sort">;
type Place<T> = ConsistentBucket<T> | ConsistentItems<T>;
/** A key, and what a read has found. */
type Found = Names & OperationResult;

/** What a value hands on to the one that replaces it. */
interface Kept {
  readonly contentType: string;
  readonly expiry: Expiry;
}

export type Send = (operations: readonly Operation[]) => Promise<Transacted>;

export interface RunOptions {
  readonly deadline: Deadline;
  /** Identifies the client: each of its buckets has this signal. */
  readonly closed: AbortSignal;
  readonly send: Send;
  /** The run adds the buckets that shall be ordered if it creates them. */
  readonly ordered: Set<string>;
  /** The run adds those of its buckets. */
  readonly declarations: Set<Declaration>;
}

const ENDED = "the transaction has ended; await all that uses `tx` inside its function";

function nameOf(names: Names): string {
  return nameOfKey(names.bucket, names);
}

function namesIn({ bucket, key, sort }: Names): Names {
  return sort === undefined ? { bucket, key } : { bucket, key, sort };
}

export class Run implements Transaction {
  /** The name of a key that another client has changed since this run has read it. */
  contested: string | undefined;
  readonly #options: RunOptions;
  /** Each key that the function has named. */
  readonly named = new Map<string, Names>();
  /** The items with the empty sort key that the function has also named by their key alone. Both share one entry. */
  readonly #twiceNamed = new Map<string, Names>();
  readonly #reads = new Map<string, Found>();
  readonly #writes = new Map<string, Promise<Operation>>();
  /** What the last write of each key has given it; undefined after a delete. */
  readonly #given = new Map<string, Kept | undefined>();
  /** What the function has last got of each key. A put is an edit of that. */
  readonly #sources = new Map<string, Source>();
  /** Read at the same moment as `#reads`, but not asked for yet. */
  readonly #spare = new Map<string, Found>();
  /** Each key that the function has tried to read. */
  readonly #asked = new Map<string, Names>();
  /** The keys for the next request. */
  readonly #wanted = new Map<string, Names>();
  /** Requests are sent one after the other, because each checks what the earlier ones have found. */
  #reading: Promise<void> = Promise.resolve();
  /** The calls of `get` that have not settled. */
  readonly #getting = new Set<Promise<unknown>>();
  #isFetching = false;
  #hasReturned = false;
  #hasEnded = false;
  #isUsedLate = false;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  /** Whether one request is likely to hold all that this run has asked for. */
  get canBePreloaded(): boolean {
    return this.#asked.size > 0 && valueBytesOf([...this.#reads.values()]) <= sharedLimits.transactionBytesMax / 2;
  }

  /** Reads at one moment what an outdated run has asked for. So a function that reads key after key is not outdated at the same place again. */
  async preload(earlier: Run, send: Send): Promise<void> {
    if (!earlier.canBePreloaded) return;
    const keys = [...earlier.#asked.values()];
    try {
      const { results } = await send(keys.map((each) => ({ op: "get", ...namesIn(each) })));
      for (const [at, each] of keys.entries()) this.#spare.set(nameOf(each), { ...namesIn(each), ...results[at] });
    } catch (error) {
      // The earlier run has not seen the sizes of all these values. The function may spread them over several requests.
      if (!(error instanceof KvorumError && error.code === "too-large")) throw error;
    }
  }

  get<T>(place: Place<T>, key: Key, options: object = {}): Promise<T | undefined> {
    const getting = this.#get(place, key, options);
    const forget = (): boolean => this.#getting.delete(getting);
    // Reads fail together, and the function stops at the first that it awaits. The others must not end the process as unhandled rejections.
    getting.then(forget, forget);
    this.#getting.add(getting);
    return getting;
  }

  async #get<T>(place: Place<T>, key: Key, options: object): Promise<T | undefined> {
    taken("tx.get", options);
    const { registers, names } = this.#name(place, key);
    const held = heldFrom(await (this.#writes.get(nameOf(names)) ?? this.#read(names)));
    if (held === undefined) return undefined;
    const value = await coded(names, () => registers.decoded(held, this.#options.deadline));
    this.#sources.set(nameOf(names), { bytes: held.bytes, value });
    return value;
  }

  put<T>(place: Place<T>, key: Key, value: T, options: TransactionPutOptions = {}): void {
    const { registers, names } = this.#name(place, key);
    const { ttl, expires } = taken("tx.put", options);
    // A wrong expiry is refused here, where the program has given it, and not at the commit.
    expiryOf({ ttl: secondsOf(ttl), expires });
    const name = nameOf(names);
    // As in `update`, a value that the run has read or written keeps its content type and its expiry.
    const held = heldFrom(this.#reads.get(name));
    const kept = this.#given.has(name) ? this.#given.get(name) : held && { ...held, expiry: keeping(held.expires) };
    const contentType = contentTypeOf(registers.codec, kept === undefined ? [] : [kept]);
    const expiry = (ttl ?? expires) === undefined && kept !== undefined ? kept.expiry : { ttl, expires };
    const bytes = coded(names, () =>
      registers.encoded(value, held?.version, this.#options.deadline, this.#sources.get(name)),
    );
    const write = Promise.resolve(bytes).then((each) => registers.putOperation(names, each, contentType, expiry));
    // An error of the codec is thrown by `operations`.
    write.catch(() => {});
    this.#writes.set(name, write);
    this.#given.set(name, { contentType, expiry });
  }

  delete<T>(place: Place<T>, key: Key, options: object = {}): void {
    taken("tx.delete", options);
    const { names } = this.#name(place, key);
    this.#writes.set(nameOf(names), Promise.resolve({ op: "delete", ...names }));
    this.#given.set(nameOf(names), undefined);
    this.#sources.delete(nameOf(names));
  }

  /** A function that waits for the cluster is not to blame for a timeout. */
  get waitsFor(): Wait {
    return this.#isFetching ? "read" : "change";
  }

  /** Whether the client must call the function again. */
  get isOutdated(): boolean {
    return this.contested !== undefined;
  }

  /** Sends operations whose conditions are this run's reads, and notes if one fails. */
  async sendChecked(operations: readonly Operation[], send: Send): Promise<Transacted["results"]> {
    const { failed, results } = await send(operations);
    // The least, so that clients agree on it in whichever order they name their keys.
    this.contested ??= failed.map((at) => nameOf(operations[at] as Operation)).toSorted()[0];
    return results;
  }

  get namesRead(): string[] {
    return [...this.#reads.keys()];
  }

  get namesWritten(): string[] {
    return [...this.#writes.keys()];
  }

  end(): void {
    this.#hasEnded = true;
  }

  /**
   * Ends a run whose function has returned. Calls that follow a read which it has not awaited fail the run. They do not throw themselves: the program
   * has dropped their promise, so that would end the process.
   */
  async finish(): Promise<void> {
    this.#hasReturned = true;
    do {
      await Promise.all(this.#getting);
      await new Promise<void>(nextTurn);
    } while (this.#getting.size > 0);
    this.end();
    if (this.#isUsedLate) refuse(ENDED);
    // Their sort key may be in no other request, and a bucket that is not ordered must refuse it (SPEC, I436).
    if (this.#twiceNamed.size > 0) await this.#options.send([...this.#twiceNamed.values()].map(checkOf));
  }

  /** The commit: the writes, on the condition that all keys that were read are unchanged. Empty if there are no writes. */
  async operations(): Promise<Operation[]> {
    if (this.#writes.size === 0) return [];
    const writes = await Promise.all(this.#writes.values());
    const checks = [...this.#reads.values()].filter((found) => !this.#writes.has(nameOf(found))).map(checkOf);
    const guarded = writes.map((write) => {
      const found = this.#reads.get(nameOf(write));
      return found === undefined ? write : { ...checkOf(found), ...write };
    });
    return [...guarded, ...checks];
  }

  #name<T>(place: Place<T>, key: Key): { registers: Registers<T>; names: Names } {
    const registers = (place as Partial<ConsistentBucket<T>> | undefined)?.registers;
    if (registers?.transport.closed !== this.#options.closed)
      throw new ValidationError(
        "bad-parameter",
        "a transaction accepts only buckets from the same client's consistentBucket()",
      );
    if (this.#hasEnded) refuse(ENDED);
    this.#isUsedLate = this.#hasReturned;
    const item = "key" in place ? itemOf(place.key, key as string) : itemKeyOf(key);
    const names = { bucket: registers.name, ...item };
    refuse(keyNamesProblem(names));
    if (registers.wantsOrder(item)) this.#options.ordered.add(names.bucket);
    if (registers.transport instanceof DeclaringTransport)
      this.#options.declarations.add(registers.transport.declaration);
    const { transactionKeysMax } = sharedLimits;
    if (this.named.size === transactionKeysMax && !this.named.has(nameOf(names)))
      refuse(`a transaction has at most ${transactionKeysMax} keys, and ${shownKey(names.bucket, item)} is one more`);
    if ((this.named.get(nameOf(names)) ?? names).sort !== names.sort)
      this.#twiceNamed.set(nameOf(names), { ...names, sort: "" });
    this.named.set(nameOf(names), names);
    return { registers, names };
  }

  async #read(names: Names): Promise<Found> {
    const name = nameOf(names);
    this.#asked.set(name, names);
    const known = this.#reads.get(name) ?? this.#spare.get(name);
    if (known !== undefined) {
      this.#reads.set(name, known);
      return known;
    }
    const fetch = (): Promise<void> => this.#fetch();
    // A failed request fails the reads that wait for it, but not those that the function begins later.
    if (this.#wanted.size === 0) this.#reading = this.#reading.then(fetch, fetch);
    this.#wanted.set(name, names);
    await this.#reading.catch((error: unknown) => {
      // The function may catch the error. The next run's preload could not.
      if (!this.isOutdated) this.#asked.delete(name);
      throw error;
    });
    return this.#reads.get(name) as Found;
  }

  async #fetch(): Promise<void> {
    const wanted = [...this.#wanted.values()].filter((names) => !this.#reads.has(nameOf(names)));
    this.#wanted.clear();
    if (wanted.length === 0) return;
    // The answer shows a later moment, at which these may have changed.
    this.#spare.clear();
    const gets = wanted.map((names): Operation => ({ op: "get", ...names }));
    const sent = this.sendChecked([...gets, ...[...this.#reads.values()].map(checkOf)], this.#options.send);
    this.#isFetching = true;
    const results = await sent.finally(() => (this.#isFetching = false));
    if (this.isOutdated)
      throw new KvorumError("transaction-conflict", "a key has changed since it was read, so the function runs again");
    for (const [at, names] of wanted.entries()) this.#reads.set(nameOf(names), { ...names, ...results[at] });
  }
}

/** A codec's error does not say which of the transaction's keys it is about. */
function coded<T>(names: Names, code: () => T | Promise<T>): T | Promise<T> {
  const locate = (error: unknown): never => {
    throw error instanceof ValidationError ? errorAt(shownKey(names.bucket, names), error) : error;
  };
  try {
    const given = code();
    return given instanceof Promise ? given.catch(locate) : given;
  } catch (error) {
    return locate(error);
  }
}

function checkOf(found: Found): Operation {
  const { version } = found;
  return { op: "check", ...namesIn(found), ...(version === undefined ? { ifAbsent: true } : { ifVersion: version }) };
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
}
