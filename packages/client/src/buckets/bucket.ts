/** A typed bucket: its codec converts values to bytes, and its resolver merges conflicting versions in the client (Dynamo §4.4). */
import { sharedLimits, type Trace } from "@kvorum/core";
import { lastExpiry } from "@kvorum/core/checks";
import type { Codec } from "../codecs/codec.js";
import { contextText } from "../context-text.js";
import { ValidationError } from "../errors.js";
import type {
  GetOptions as RawGetOptions,
  PutGroup,
  PutOptions as RawPutOptions,
  WriteResult,
} from "../request-options.js";
import type { RawSibling, ReadResult } from "../read-result.js";
import { lastWriteWins, type LwwAdvice } from "../resolvers/lww.js";
import { Undecided, type Resolver } from "../resolvers/resolver.js";
import { PacedTransport } from "../transports/paced.js";
import type { Transport } from "../transports/transport.js";
import { after } from "../waits/after.js";
import { Deadline } from "../waits/deadline.js";
import { NO_OPTIONS, readingOf, writingOf } from "./asked.js";
import { errorAt } from "./error-at.js";
import { foundSiblings, foundValue, type Resolved, type Siblings, type Written } from "./found.js";
import { chosenOf, contentTypeOf, keeping, sourcesOf } from "./kept.js";
import { taken } from "./known-options.js";
import { inLanes } from "./lanes.js";
import { conflictsOf, keysOf, type Conflict } from "./lists.js";
import { checkOptions } from "./option-check.js";
import type {
  BucketOptions,
  CallOptions,
  ExplainOptions,
  KeysOptions,
  ListOptions,
  PutOptions,
  ReadOptions,
  ResolveOptions,
  UpdateOptions,
  WriteOptions,
} from "./options.js";
import type { Draft, Send } from "./shared-write.js";
import { Turns, type Sharing, type Turn } from "./turns.js";
import { decoded, decodedSiblings, encoded, isThenable, resolved } from "./values.js";

/** The result for one key of `getMany`. */
export type GetOutcome<Found> =
  | { readonly key: string; readonly ok: true; readonly found: Found | undefined }
  | { readonly key: string; readonly ok: false; readonly error: unknown };

/** One key to write with `putMany`. */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /** As for `put`. */
  readonly context?: string | null | undefined;
  /** As for `put`. They replace those of the call. */
  readonly ttl?: number | undefined;
  readonly expires?: number | undefined;
}

/** The result for one entry of `putMany`. */
export type PutOutcome =
  | ({ readonly key: string; readonly ok: true } & Written)
  | { readonly key: string; readonly ok: false; readonly error: unknown };

/** A read after its resolver. */
interface Current<T> {
  readonly found: Resolved<T>;
  /** The versions that the value stems from. */
  readonly sources: readonly RawSibling[];
}

/** What an update goes on from: a read, or the value of the update before it. */
interface Base<T> extends Omit<Draft, "bytes"> {
  readonly value: T | undefined;
  readonly siblings: number;
}

/**
 * One queue for the whole process, not one for each client: a {@link Counter} counts under the name of the process, so two clients must
 * not update the same key at once.
 */
const turns = new Turns();
/** Fewer values gain nothing by sharing messages. */
const GROUP_MIN = 16;

/**
 * Create it with `kv.bucket(name, …)`, which sends nothing. `Found` is the type that reads return: {@link Resolved} if the bucket has a
 * resolver, otherwise {@link Siblings}.
 */
export class Bucket<T, Found extends Resolved<T> | Siblings<T> = Resolved<T>> {
  readonly #transport: Transport;
  readonly #options: BucketOptions<T>;
  readonly #codec: Codec<T>;
  readonly #resolve: Resolver<T> | undefined;
  readonly #closed: AbortSignal;
  readonly #lwwAdvice: LwwAdvice;
  /** Used by all reads without options of their own. */
  readonly #readingDefault: RawGetOptions;

  /** @internal */
  constructor(
    readonly name: string,
    transport: Transport,
    options: BucketOptions<T>,
    lwwAdvice: LwwAdvice,
  ) {
    checkOptions(options);
    this.#lwwAdvice = lwwAdvice;
    this.#transport = transport;
    this.#options = options;
    this.#codec = options.codec;
    this.#resolve = options.resolve;
    this.#closed = transport.closed;
    this.#readingDefault = readingOf(NO_OPTIONS, options);
  }

  /**
   * Reads a key. Returns undefined if it has no value.
   * @throws ConflictError if the key has several versions and the resolver leaves the choice to a person; also QuorumNotMetError,
   * TimeoutError, …
   */
  get(key: string, options: ResolveOptions<T> & { readonly resolve: Resolver<T> }): Promise<Resolved<T> | undefined>;
  get(key: string, options?: ResolveOptions<T>): Promise<Found | undefined>;
  async get(key: string, options: ResolveOptions<T> = NO_OPTIONS): Promise<Resolved<T> | Siblings<T> | undefined> {
    if (options !== NO_OPTIONS) options = taken("get", options);
    const deadline = this.#deadline(options);
    try {
      const read = await this.#transport.get(this.name, key, this.#reading(options));
      tell(options, read.trace);
      if (read.siblings.length === 0) return undefined;
      const resolve = options.resolve ?? this.#resolve;
      if (resolve === undefined) return await this.#siblingsOf(read, deadline);
      const given = this.#resolvedOf(key, read, resolve);
      const current = given instanceof Promise ? await deadline.within("codec", given) : given;
      const { found } = current;
      if (options.writeBack !== true || found.siblings === 1) return found;
      const { signal, sloppy } = options;
      const writing = { signal, sloppy, timeout: deadline.left("codec"), context: found.context };
      const { context } = await this.#writeBack(key, current, { ...writing, ...keeping(found.expires) }, deadline);
      return { ...found, context: contextText(context) };
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /** Returns all current versions without calling the resolver; undefined if the key has no value. */
  async getSiblings(key: string, options: ReadOptions = NO_OPTIONS): Promise<Siblings<T> | undefined> {
    if (options !== NO_OPTIONS) options = taken("getSiblings", options);
    const deadline = this.#deadline(options);
    try {
      const read = await this.#transport.get(this.name, key, this.#reading(options));
      tell(options, read.trace);
      return read.siblings.length === 0 ? undefined : await this.#siblingsOf(read, deadline);
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /**
   * Reads many keys. The result has one entry for each key, in the order of `keys`; a key that fails does not reject the whole call. The
   * number of parallel reads depends on the size of the values. `timeout` applies to each key, from the moment when its read is sent.
   */
  getMany(keys: Iterable<string>, options: ReadOptions = NO_OPTIONS): Promise<GetOutcome<Found>[]> {
    const paced = this.#paced();
    return inLanes([...keys], sharedLimits.clientBatchInFlightMax, async (key) => {
      try {
        return { key, ok: true, found: await paced.get(key, options) };
      } catch (error) {
        return { key, ok: false, error };
      }
    });
  }

  /**
   * Writes a value. It replaces the versions that `context` covers. Without a context it replaces this client's own earlier writes of the key, and nothing that
   * others wrote; with `context: null` nothing at all. To change a value that depends on the old one, use `update`.
   */
  async put(key: string, value: T, options: PutOptions = NO_OPTIONS): Promise<Written> {
    if (options !== NO_OPTIONS) options = taken("put", options);
    const deadline = this.#deadline(options);
    try {
      return writtenOf(options, await this.#write(key, value, options, deadline));
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /**
   * Writes many keys. The result has one entry for each, in the order of `entries`; an entry that fails does not reject the whole call.
   * Paced like {@link getMany}. Small values of new keys share their messages and flushes. Entries of a long list begin when there is room: await the
   * result before you write their keys again.
   */
  putMany(
    entries: Iterable<Entry<T>>,
    options: Omit<PutOptions, "context" | "idempotencyKey"> = {},
  ): Promise<PutOutcome[]> {
    const all = [...entries];
    // Two writes of one key must keep their order, which only single puts do.
    const paced = this.#paced({
      isWorthwhile: all.length >= GROUP_MIN && new Set(all.map(({ key }) => key)).size === all.length,
    });
    return inLanes(all, sharedLimits.clientBatchInFlightMax, async ({ key, value, context, ttl, expires }) => {
      try {
        return {
          key,
          ok: true,
          ...(await paced.put(key, value, {
            ...options,
            context,
            ...((ttl ?? expires) !== undefined && { ttl, expires }),
          })),
        };
      } catch (error) {
        return { key, ok: false, error };
      }
    });
  }

  /**
   * Deletes the versions that `context` covers; without a context, those that a quorum read sees now. A value that another client writes
   * at the same time remains. It also takes the options that a `put` had.
   */
  async delete(key: string, options: WriteOptions | PutOptions = NO_OPTIONS): Promise<Written> {
    if (options !== NO_OPTIONS) options = taken("delete", options);
    try {
      return writtenOf(options, await this.#transport.delete(this.name, key, this.#writing(options)));
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error);
    }
  }

  /**
   * Reads the key, resolves its siblings, calls `change` with the value (undefined if there is none), and writes the result with the
   * context of the read. Updates of the same key by this process run one after the other, and those that wait share one read and one write. The value keeps what is left of its expiry,
   * unless `ttl` is given. The result has `expires` if it was kept; the time that follows from a `ttl` is known to the next `get`. If `change` throws, the call rejects with that error and writes nothing. It rejects with a ConflictError if the
   * key has several versions and no resolver merges them.
   */
  async update(
    key: string,
    change: (current: T | undefined) => T | Promise<T>,
    options: UpdateOptions<T> = NO_OPTIONS,
  ): Promise<Resolved<T>> {
    if (options !== NO_OPTIONS) options = taken("update", options);
    const deadline = this.#deadline(options);
    try {
      checkOptions(options);
      const name = `${this.#transport.cluster}/${this.name}/${key}`;
      const update = (turn: Turn): Promise<Resolved<T>> => this.#updateNow(key, change, options, deadline, turn);
      return await turns.take(name, deadline, this.#sharing(options), update);
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /**
   * Sets how long the value stays from now on, in seconds (0: it never expires), and keeps the value itself. Several versions are merged as by `update`.
   * Returns undefined if the key has no value.
   */
  async touch(
    key: string,
    ttl: number,
    options: Omit<UpdateOptions<T>, "ttl"> = NO_OPTIONS,
  ): Promise<Written | undefined> {
    if (options !== NO_OPTIONS) options = taken("touch", options);
    const deadline = this.#deadline(options);
    try {
      checkOptions({ ...options, ttl });
      const turn = `${this.#transport.cluster}/${this.name}/${key}`;
      return await turns.take(turn, deadline, undefined, () => this.#touchNow(key, ttl, options, deadline));
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /**
   * Lists all keys of the bucket in the cluster, in no particular order. A key that exists during the whole listing appears exactly
   * once.
   */
  keys(options: KeysOptions = {}): AsyncGenerator<string, void, undefined> {
    return keysOf(this.#transport, this.name, { timeout: this.#options.timeout, ...options });
  }

  /** Lists the keys of this bucket that have several versions, which a person or a program should resolve. */
  conflicts(options: ListOptions = {}): AsyncGenerator<Conflict, void, undefined> {
    return conflictsOf(this.#transport, this.name, { timeout: this.#options.timeout, ...options });
  }

  async #updateNow(
    key: string,
    change: (current: T | undefined) => T | Promise<T>,
    options: UpdateOptions<T>,
    deadline: Deadline,
    turn: Turn,
  ): Promise<Resolved<T>> {
    const base = await (turn.draft ? this.#baseOf(turn.draft, deadline) : this.#readBase(key, options, deadline));
    const changed = change(base.value);
    const value = isThenable(changed) ? await deadline.within("change", changed) : changed;
    if (value === undefined) {
      throw new ValidationError("bad-value", "the update gave undefined: return the new value, or use delete");
    }
    // Throws if the change has used up the time.
    deadline.left("change");
    const { w, sloppy, ttl, explain } = options;
    const { context, contentType } = base;
    const given = encoded(this.#codec, value, context);
    const bytes = given instanceof Promise ? await deadline.within("codec", given) : given;
    const expiry = ttl === undefined ? base.expiry : { ttl };
    const send: Send = async (draft, replaced, { timeoutMs: timeout, signal }) => {
      const each = { timeout, signal, w, sloppy, explain, ttl: draft.expiry.ttl, expires: draft.expiry.expires };
      const text = replaced instanceof Uint8Array ? contextText(replaced) : replaced;
      const writing = writingOf({ context: text, ...each }, this.#options, draft.contentType);
      return this.#transport.put(this.name, key, draft.bytes, writing);
    };
    const { written, isLast } = await turn.write({ bytes, contentType, context, expiry }, deadline, send);
    tell(options, written.trace);
    // The write's context would let a later put of this caller replace updates that it has not seen.
    const seen = isLast || context === null ? contextText(written.context) : context;
    const expires = ttl === undefined ? base.expiry.expires : undefined;
    return foundValue({ value, context: seen, siblings: base.siblings }, expires, written.trace);
  }

  async #readBase(key: string, options: UpdateOptions<T>, deadline: Deadline): Promise<Base<T>> {
    const { read, current } = await this.#readNow(key, options, deadline);
    return {
      value: current?.found.value,
      siblings: Math.max(1, read.siblings.length),
      contentType: contentTypeOf(this.#codec, current?.sources ?? []),
      context: read.contextText || null,
      expiry: current === undefined ? {} : keeping(current.found.expires),
    };
  }

  /** Decodes the draft, so that a `change` that modifies its argument and then throws spoils no other update. */
  async #baseOf({ bytes, contentType, context, expiry }: Draft, deadline: Deadline): Promise<Base<T>> {
    const copy = new Uint8Array(bytes);
    const version = { value: copy, received: copy, contentType, dot: "of the update before" };
    const given = decoded(this.#codec, version, context ?? "");
    const value = given instanceof Promise ? await deadline.within("codec", given) : given;
    return { value, siblings: 1, contentType: contentTypeOf(this.#codec, [version]), context, expiry };
  }

  /** A traced update shows its own requests, so it shares none. */
  #sharing({ r, w, sloppy, explain = false }: UpdateOptions<T>): Sharing | undefined {
    const own = this.#options;
    const quorums = `${r ?? own.r} ${w ?? own.w} ${sloppy ?? own.sloppy}`;
    return explain === false ? { transport: this.#transport, quorums } : undefined;
  }

  async #touchNow(
    key: string,
    ttl: number,
    options: UpdateOptions<T>,
    deadline: Deadline,
  ): Promise<Written | undefined> {
    const { read, current } = await this.#readNow(key, options, deadline);
    if (current === undefined) return undefined;
    const { w, sloppy, signal, explain } = options;
    const context = read.contextText;
    const writing = { timeout: deadline.left("codec"), signal, w, sloppy, context, explain, ttl };
    return writtenOf(options, await this.#writeBack(key, current, writing, deadline));
  }

  /** Writes the value of a read again. The only version, or one that the resolver chose, keeps its bytes. */
  async #writeBack(
    key: string,
    { found, sources }: Current<T>,
    options: PutOptions,
    deadline: Deadline,
  ): Promise<WriteResult> {
    const kept =
      found.siblings === 1 ? sources[0] : await deadline.within("codec", chosenOf(this.#codec, found, sources));
    if (kept === undefined)
      return this.#write(key, found.value, options, deadline, contentTypeOf(this.#codec, sources));
    return this.#transport.put(this.name, key, kept.value, {
      ...this.#writing(options),
      contentType: kept.contentType,
    });
  }

  /** The read of an update. `current` is undefined if the key has no value. */
  async #readNow(
    key: string,
    options: UpdateOptions<T>,
    deadline: Deadline,
  ): Promise<{ readonly read: ReadResult; readonly current: Current<T> | undefined }> {
    const reading = this.#reading({ ...options, explain: false, timeout: deadline.left("turn") });
    const read = await this.#transport.get(this.name, key, reading);
    if (read.siblings.length === 0) return { read, current: undefined };
    const given = this.#resolvedOf(key, read, options.resolve ?? this.#resolve ?? unresolvable);
    return { read, current: given instanceof Promise ? await deadline.within("codec", given) : given };
  }

  /** Not `async`, because that would create one more promise for each write. */
  #write(
    key: string,
    value: T,
    options: PutOptions,
    deadline: Deadline,
    contentType = this.#codec.contentType,
  ): Promise<WriteResult> {
    const given = encoded(this.#codec, value, options.context);
    const writing = writingOf(options, this.#options, contentType);
    if (!(given instanceof Promise)) return this.#transport.put(this.name, key, given, writing);
    return deadline.within("codec", given).then((bytes) => {
      return this.#transport.put(this.name, key, bytes, { ...writing, timeoutMs: deadline.left("codec") });
    });
  }

  /** Synchronous if the codec decodes synchronously, as nearly all do. */
  #resolvedOf(key: string, read: ReadResult, resolve: Resolver<T>): Current<T> | Promise<Current<T>> {
    const [first] = read.siblings;
    const context = read.contextText;
    if (resolve === lastWriteWins) this.#lwwAdvice.check(this.name);
    if (first !== undefined && read.siblings.length === 1) {
      return after(decoded(this.#codec, first, context), (value) => ({
        found: foundValue({ value, context, siblings: 1 }, first.expires, read.trace),
        sources: read.siblings,
      }));
    }
    return after(decodedSiblings(this.#codec, read.siblings, context), (siblings) => {
      const value = resolved(resolve, { bucket: this.name, key, siblings, context });
      const dots = new Set(sourcesOf(value, siblings, resolve).map(({ dot }) => dot));
      const sources = read.siblings.filter(({ dot }) => dots.has(dot));
      return {
        found: foundValue({ value, context, siblings: siblings.length }, lastExpiry(sources), read.trace),
        sources,
      };
    });
  }

  async #siblingsOf(read: ReadResult, deadline: Deadline): Promise<Siblings<T>> {
    const given = decodedSiblings(this.#codec, read.siblings, read.contextText);
    const siblings = given instanceof Promise ? await deadline.within("codec", given) : given;
    return foundSiblings(siblings, read.contextText, read.trace);
  }

  /** The same bucket over a transport that limits how many calls of one batch run at once. */
  #paced(group?: PutGroup): Bucket<T, Found> {
    return new Bucket<T, Found>(this.name, new PacedTransport(this.#transport, group), this.#options, this.#lwwAdvice);
  }

  #deadline({ timeout, signal }: CallOptions): Deadline {
    return new Deadline(timeout ?? this.#options.timeout ?? sharedLimits.requestTimeoutMs, {
      signal,
      closed: this.#closed,
    });
  }

  #reading(each: ReadOptions): RawGetOptions {
    return each === NO_OPTIONS ? this.#readingDefault : readingOf(each, this.#options);
  }

  #writing(each: PutOptions): RawPutOptions {
    return writingOf(each, this.#options, this.#codec.contentType);
  }
}

/** Passes the trace of an explained call to the function that asked for it. */
function tell({ explain }: ExplainOptions, trace: Trace | undefined): void {
  if (trace !== undefined && typeof explain === "function") explain(trace);
}

function writtenOf(options: ExplainOptions, { context, siblings, trace }: WriteResult): Written {
  tell(options, trace);
  const written = { context: contextText(context), siblings };
  return trace === undefined ? written : { ...written, trace };
}

/** The resolver of an update in a bucket that has none: it fails, because `change` needs a single value. */
function unresolvable<T>(): T {
  throw new Undecided("several versions stand and there is no resolver: give the bucket or this update a `resolve`");
}
