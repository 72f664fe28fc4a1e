/** A typed bucket: its codec converts values to bytes, and its resolver merges conflicting versions in the client (Dynamo §4.4). */
import { sharedLimits } from "@kvorum/core";
import { contextText } from "../context-text.js";
import type { PutGroup } from "../request-options.js";
import type { LwwAdvice } from "../resolvers/lww.js";
import type { Resolver } from "../resolvers/resolver.js";
import { PacedTransport } from "../transports/paced.js";
import type { Transport } from "../transports/transport.js";
import { Deadline } from "../waits/deadline.js";
import { NO_OPTIONS } from "./asked.js";
import { errorAt } from "./error-at.js";
import { tell, writtenOf, type Resolved, type Siblings, type Written } from "./found.js";
import { keeping } from "./kept.js";
import { taken } from "./known-options.js";
import { inLanes } from "./lanes.js";
import { conflictsOf, keysOf, type Conflict } from "./lists.js";
import { checkOptions } from "./option-check.js";
import type {
  BucketOptions,
  CallOptions,
  KeysOptions,
  ListOptions,
  PatchOptions,
  PutOptions,
  ReadOptions,
  ResolveOptions,
  UpdateOptions,
  WriteOptions,
} from "./options.js";
import { patched, type MergePatch, type Operations } from "./patch.js";
import { Updates } from "./updates.js";
import { Versions } from "./versions.js";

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

/** Fewer values gain nothing by sharing messages. */
const GROUP_MIN = 16;

/**
 * Create it with `kv.bucket(name, …)`, which sends nothing. `Found` is the type that reads return: {@link Resolved} if the bucket has a
 * resolver, otherwise {@link Siblings}.
 */
export class Bucket<T, Found extends Resolved<T> | Siblings<T> = Resolved<T>> {
  readonly #transport: Transport;
  readonly #options: BucketOptions<T>;
  readonly #closed: AbortSignal;
  readonly #versions: Versions<T>;
  readonly #updates: Updates<T>;

  /** @internal */
  constructor(
    readonly name: string,
    transport: Transport,
    options: BucketOptions<T>,
    lwwAdvice: LwwAdvice,
  ) {
    checkOptions(options);
    this.#transport = transport;
    this.#options = options;
    this.#closed = transport.closed;
    this.#versions = new Versions(name, transport, options, lwwAdvice);
    this.#updates = new Updates(this.#versions);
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
      const read = await this.#versions.read(key, options);
      tell(options, read.trace);
      const resolve = options.resolve ?? this.#options.resolve;
      const basis = this.#versions.basisOf(read, resolve);
      this.#versions.remember(basis);
      if (resolve === undefined) return await this.#versions.siblingsOf(key, read, deadline);
      const given = this.#versions.resolvedOf(key, read, resolve);
      const current = given instanceof Promise ? await deadline.within("codec", given) : given;
      if (current === undefined || options.writeBack !== true || read.siblings.length === 1) return current?.found;
      const writing = { signal: options.signal, sloppy: options.sloppy, ...keeping(current.found.expires) };
      const { context } = await this.#versions.writeBack(key, basis, current, writing, deadline);
      return { ...current.found, context: contextText(context) };
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /** Returns all current versions without calling the resolver; undefined if the key has no value. */
  async getSiblings(key: string, options: ReadOptions = NO_OPTIONS): Promise<Siblings<T> | undefined> {
    if (options !== NO_OPTIONS) options = taken("getSiblings", options);
    const deadline = this.#deadline(options);
    try {
      const read = await this.#versions.read(key, options);
      tell(options, read.trace);
      this.#versions.remember(this.#versions.basisOf(read));
      return await this.#versions.siblingsOf(key, read, deadline);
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
      return writtenOf(options, await this.#versions.write(key, value, options, deadline));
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
    return inLanes(all, sharedLimits.clientBatchInFlightMax, async (entry) => {
      const { key, value, context, ttl, expires } = entry;
      try {
        return {
          key,
          ok: true,
          ...(await paced.put(key, value, {
            ...options,
            context,
            // So that `put` refuses it.
            ...("ifVersion" in entry && { ifVersion: entry.ifVersion }),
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
      return writtenOf(options, await this.#transport.delete(this.name, key, this.#versions.writing(options)));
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
      return await this.#updates.update(key, change, options, deadline);
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /**
   * Changes a JSON value in one request, and returns the new one. An owner of the key merges its siblings by the bucket's rules, and applies the patch once,
   * also if it is sent again. A missing key counts as `{}`. The patch is `{ increment, add, remove }`, or else the fields to set.
   * A schema checks the new value only when it has been written.
   * @throws ConflictError if the siblings cannot be merged, ValidationError if the patch does not fit the rules or the value.
   */
  async patch(
    key: string,
    patch: Operations | MergePatch<T>,
    options: PatchOptions = NO_OPTIONS,
  ): Promise<Resolved<T>> {
    if (options !== NO_OPTIONS) options = taken("patch", options);
    const deadline = this.#deadline(options);
    try {
      checkOptions(options);
      return await patched(this.#versions, key, patch, options, deadline);
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline.timeoutMs);
    }
  }

  /**
   * Sets how long the value stays from now on, in seconds (0: it never expires), and keeps the value itself. Several versions are merged as by `update`.
   * A delete at the same time wins over it. Returns undefined if the key has no value.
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
      return await this.#updates.touch(key, ttl, options, deadline);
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

  /** The same bucket over a transport that limits how many calls of one batch run at once. */
  #paced(group?: PutGroup): Bucket<T, Found> {
    return new Bucket<T, Found>(
      this.name,
      new PacedTransport(this.#transport, group),
      this.#options,
      this.#versions.lwwAdvice,
    );
  }

  #deadline({ timeout, signal }: CallOptions): Deadline {
    return new Deadline(timeout ?? this.#options.timeout ?? sharedLimits.requestTimeoutMs, {
      signal,
      closed: this.#closed,
    });
  }
}
