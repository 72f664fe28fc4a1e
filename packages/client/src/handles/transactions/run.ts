/**
 * One run of a transaction's function. It records the version of each key that the function reads, and buffers the
 * writes until the commit. Each request for further keys also checks that the earlier reads are still current, so the
 * function always sees a consistent snapshot (I379). If they are not, the run is *outdated*, and the function
 * must run again.
 */
import { keyNamesProblem, sharedLimits, valueBytesOf } from "@kvorum/core/client";
import type { Operation, OperationResult, Transacted } from "@kvorum/core/client";
import { nextTurn } from "#platform";
import { secondsOf } from "../../base/durations.js";
import { errorAt } from "../../base/error-at.js";
import { contentTypeOf, keeping } from "../../options/kept.js";
import { taken } from "../../options/known-options.js";
import type { Source } from "../../values/codecs/edits/source.js";
import { expiryOf } from "../../port/commands.js";
import type { ConsistentItems } from "../consistent-collection.js";
import type { Declaration } from "../../transports/declaration.js";
import type { ConsistentBucket } from "../consistent-bucket.js";
import { heldFrom, type Expiry, type Registers } from "../../kinds/registers/registers.js";
import { KvorumError, ValidationError, type Wait } from "../../base/errors.js";
import { itemKeyOf, itemOf, nameOf as nameOfKey, shownKey, type Key } from "../../base/key.js";
import { DeclaringTransport } from "../../transports/declaring.js";
import type { Deadline } from "../../base/waits/deadline.js";
import type { Transaction, TransactionPutOptions } from "./transaction.js";

export type Names = Pick<Operation, "bucket" | "key" | "sort">;
type Place<T> = ConsistentBucket<T> | ConsistentItems<T>;
/**
 * A key, with the value and version that a transaction's read has found for it. Both are missing if it has no value.
 */
type Found = Names & OperationResult;

/**
 * The properties that a value which a transaction puts inherits from the value that it replaces, if the transaction has
 * read or written that one. A `ttl` or `expires` in the put overrides the expiry, and the content type is inherited
 * only if the codec can write it.
 */
interface Kept {
  readonly contentType: string;
  readonly expiry: Expiry;
}

export type Send = (operations: readonly Operation[]) => Promise<Transacted>;

export interface RunOptions {
  readonly deadline: Deadline;
  /**
   * The `closed` signal of the client that runs the transaction. It serves as that client's identity: a bucket is
   * accepted only if its transport has the same signal.
   */
  readonly closed: AbortSignal;
  readonly send: Send;
  /**
   * The names of the buckets that must support sort keys (be *ordered*), because they were opened with the option
   * `ordered`, or because the transaction's function has used a sort key in them. A name is added when the function
   * uses such a bucket. If the transaction has to make one of these buckets strongly consistent, as at its first use,
   * it makes it ordered too.
   */
  readonly ordered: Set<string>;
  /**
   * The secondary indexes that the program has declared (with the option `indexes`) for the buckets that the
   * transaction's function uses. An entry is added when the function uses such a bucket. If that is the bucket's first
   * use, the transaction's request is sent only after the client has tried to add the declared indexes that the bucket
   * lacks.
   */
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
  /**
   * The name of a key that another write has changed after this run of the transaction's function read it. If it is
   * set, the function must run again.
   */
  contested: string | undefined;
  readonly #options: RunOptions;
  /**
   * Every key that the transaction's function has read, written or deleted, by a text that combines its bucket, key and
   * sort key. These keys count toward the limit on a transaction's keys, and decide behind which of the client's other
   * transactions this one queues.
   */
  readonly named = new Map<string, Names>();
  /**
   * The items that the transaction's function has addressed both by the key alone and with the empty sort key. Both
   * forms mean the same item, and share one entry in `#reads` and `#writes`, so it is possible that no request contains
   * the sort key. But a bucket that is not ordered must reject any sort key, so `finish` sends the empty sort key in an
   * extra request, which fails in such a bucket.
   */
  readonly #twiceNamed = new Map<string, Names>();
  readonly #reads = new Map<string, Found>();
  readonly #writes = new Map<string, Promise<Operation>>();
  /**
   * The content type and expiry from the last write of each key by the transaction's function. A further put of the key
   * inherits the expiry unless it sets one itself, and the content type if its codec can write that type. The entry is
   * undefined after a delete.
   */
  readonly #given = new Map<string, Kept | undefined>();
  /**
   * The value that `get` has last returned for each key. With a schema, a put of that key is encoded as an edit of this
   * value, so that the stored parts which the program has not changed are kept.
   */
  readonly #sources = new Map<string, Source>();
  /**
   * The keys that were read in advance (`preload`), because the previous, failed run of the transaction's function read
   * them. An entry is copied to `#reads`, the keys that must be unchanged for the commit to succeed, only when the
   * function asks for its key. The map is cleared before a further request reads a later snapshot.
   */
  readonly #spare = new Map<string, Found>();
  /**
   * Each key that the transaction's function has asked to read from the cluster, except those whose read failed for
   * another reason than a concurrent change. If the function must run again, `preload` reads them all in one request,
   * unless their values are too large for that.
   */
  readonly #asked = new Map<string, Names>();
  /** The keys for which the transaction's function has called `get`, and which the next request will read together. */
  readonly #wanted = new Map<string, Names>();
  /**
   * The transaction's latest request that reads keys. These requests are sent one after the other, because each has the
   * condition that the keys which the earlier ones have read are unchanged. That makes all reads show one snapshot.
   */
  #reading: Promise<void> = Promise.resolve();
  /**
   * The calls of `get` that have not settled. If the transaction's function returns without awaiting one, code that is
   * chained to it could still call `tx.put`, too late for the commit. So `finish` waits for these calls, and rejects
   * the transaction after such a late use.
   */
  readonly #getting = new Set<Promise<unknown>>();
  #isFetching = false;
  #hasReturned = false;
  #hasEnded = false;
  #isUsedLate = false;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  /**
   * Whether the next run of the transaction's function can probably fetch the keys of this run in advance, in one
   * request (`preload`). It can if this run has asked for any key, and the values that it has received take at most
   * half of a transaction's size limit.
   */
  get canBePreloaded(): boolean {
    return this.#asked.size > 0 && valueBytesOf([...this.#reads.values()]) <= sharedLimits.transactionBytesMax / 2;
  }

  /**
   * Prepares a repeated run of the transaction's function, by reading in one request all keys that the `earlier` run
   * asked for. A function that reads the same keys one after another then needs no further requests, so a concurrent
   * write cannot make it fail between two reads. Nothing is read if the values are too large for one request.
   */
  async preload(earlier: Run, send: Send): Promise<void> {
    if (!earlier.canBePreloaded) return;
    const keys = [...earlier.#asked.values()];
    try {
      const { results } = await send(keys.map((each) => ({ op: "get", ...namesIn(each) })));
      for (const [at, each] of keys.entries()) this.#spare.set(nameOf(each), { ...namesIn(each), ...results[at] });
    } catch (error) {
      // If the values are too large for one request, skip the preloading, and let the function read them in several
      // requests. `canBePreloaded` could not foresee that if the earlier run had not received all of the values, or if
      // they have grown since.
      if (!(error instanceof KvorumError && error.code === "too-large")) throw error;
    }
  }

  get<T>(place: Place<T>, key: Key, options: object = {}): Promise<T | undefined> {
    const getting = this.#get(place, key, options);
    const forget = (): boolean => this.#getting.delete(getting);
    // Concurrent reads fail together, but the transaction's function stops at the first one that it awaits. So attach a
    // rejection handler to each read here, or the others would end the process as unhandled rejections.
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
    // Validate the expiry now, so that the error is thrown by the program's `put`, and not by the commit.
    expiryOf({ ttl: secondsOf(ttl), expires });
    const name = nameOf(names);
    // As in `update`, a key whose current value this run of the transaction's function has read or written keeps its
    // expiry, unless the put sets one. It also keeps its content type, if the codec can write that type.
    const held = heldFrom(this.#reads.get(name));
    const kept = this.#given.has(name) ? this.#given.get(name) : held && { ...held, expiry: keeping(held.expires) };
    const contentType = contentTypeOf(registers.codec, kept === undefined ? [] : [kept]);
    const expiry = (ttl ?? expires) === undefined && kept !== undefined ? kept.expiry : { ttl, expires };
    const bytes = coded(names, () =>
      registers.encoded(value, held?.version, this.#options.deadline, this.#sources.get(name)),
    );
    const write = Promise.resolve(bytes).then((each) => registers.putOperation(names, each, contentType, expiry));
    // Avoid an unhandled rejection if the codec fails. `operations` awaits this promise, and throws the error then.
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

  /**
   * What the transaction is waiting for right now, which the error names if it times out: `read` while a read from the
   * cluster is pending, and otherwise `change`, which stands for the program's function.
   */
  get waitsFor(): Wait {
    return this.#isFetching ? "read" : "change";
  }

  /**
   * Whether a request has found that a key has changed since the transaction's function read it, so that the function
   * must run again.
   */
  get isOutdated(): boolean {
    return this.contested !== undefined;
  }

  /**
   * Sends operations of which some have the condition that a key is unchanged since this run read it. If a condition
   * fails, it sets `contested`, so that the transaction's function runs again.
   */
  async sendChecked(operations: readonly Operation[], send: Send): Promise<Transacted["results"]> {
    const { failed, results } = await send(operations);
    // If several keys have changed, take the one whose name sorts first, so that competing clients choose the same key,
    // in whichever order they use the keys. The next run may reserve its keys, which makes other writers wait for its
    // commit, for up to a second. A hash of `contested` selects the member that grants this reservation, so the
    // competing clients all ask the same member, which lets them go one after another.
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
   * Called when the transaction's function has returned. It waits for the reads that the function has not awaited, and
   * then ends this run. Code that is chained to such a read may still call `tx.put` or another method meanwhile. That
   * is a mistake of the program, for which this method throws. The late call does not throw itself, because the
   * program does not await that code, and an unhandled rejection would end the process.
   */
  async finish(): Promise<void> {
    this.#hasReturned = true;
    do {
      await Promise.all(this.#getting);
      await new Promise<void>(nextTurn);
    } while (this.#getting.size > 0);
    this.end();
    if (this.#isUsedLate) refuse(ENDED);
    // The function may have addressed an item both by its key alone and with the empty sort key. Both mean the same
    // item, so it is possible that no request has contained the sort key. But a bucket that is not ordered must reject
    // any sort key (I436), so send a check of the item with the empty sort key, which fails in such a bucket.
    if (this.#twiceNamed.size > 0) await this.#options.send([...this.#twiceNamed.values()].map(checkOf));
  }

  /**
   * Returns the operations of the commit: the writes, on the condition that all keys that were read are unchanged. The
   * list is empty if there are no writes.
   */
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
    if (registers === undefined) throw new ValidationError("bad-parameter", notConsistent(place));
    if (registers.transport.closed !== this.#options.closed)
      refuse(`the bucket ${registers.name} was opened by another client: a transaction takes only its own client's`);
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
    // The first key that is wanted schedules a request, which follows the previous one and reads all keys that are
    // wanted by then. It is sent even if the previous one has failed, so that this failure does not spread to later
    // reads.
    if (this.#wanted.size === 0) this.#reading = this.#reading.then(fetch, fetch);
    this.#wanted.set(name, names);
    await this.#reading.catch((error: unknown) => {
      // Do not preload this key in the next run. The function may catch this error, but the same error in `preload`
      // would fail the whole transaction.
      if (!this.isOutdated) this.#asked.delete(name);
      throw error;
    });
    return this.#reads.get(name) as Found;
  }

  async #fetch(): Promise<void> {
    const wanted = [...this.#wanted.values()].filter((names) => !this.#reads.has(nameOf(names)));
    this.#wanted.clear();
    if (wanted.length === 0) return;
    // Discard the preloaded values that the function has not used. This request reads a later snapshot, in which they
    // may have changed.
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

/**
 * Runs `code`, a call of the codec, and adds the key's name to its ValidationError. The error would otherwise not say
 * which of the transaction's keys it is about.
 */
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

/** The message for a first argument of `tx.get`, `tx.put` or `tx.delete` that is no strongly consistent bucket. */
function notConsistent(place: unknown): string {
  if (typeof place !== "object" || place === null || !("get" in place))
    return "a transaction takes what kv.consistentBucket() returns, and then the key, as in tx.get(stock, key)";
  return (
    "kv.documents() and kv.bucket() are eventually consistent, and have no transactions: keep this data in a " +
    "kv.consistentBucket(), or change one key with update"
  );
}

function checkOf(found: Found): Operation {
  const { version } = found;
  return { op: "check", ...namesIn(found), ...(version === undefined ? { ifAbsent: true } : { ifVersion: version }) };
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
}
