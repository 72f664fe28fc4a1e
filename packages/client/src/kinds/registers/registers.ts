/**
 * The building blocks of a strongly consistent bucket's calls: reading and writing its registers, and converting values
 * with its codec.
 */
import { versionOfTag, type Operation, type OperationResult, type Trace } from "@kvorum/core/client";
import { readingOf, writingOf, type Urgency } from "../../options/asked.js";
import { msOf, secondsOf } from "../../base/durations.js";
import { at } from "../../base/error-at.js";
import { foundValue, tell } from "../../calls/found.js";
import { copyOfOptions, taken } from "../../options/known-options.js";
import { checkOptions } from "../../options/option-check.js";
import type { CallOptions } from "../../options/buckets.js";
import { encodedAfter, rememberSource } from "../../calls/sources.js";
import type { ValueSource } from "../../calls/value-lists.js";
import { decoded, encodedEdit } from "../../calls/values.js";
import type { Codec } from "../../values/codecs/codec.js";
import type { Source } from "../../values/codecs/edits/source.js";
import { schemaOf } from "../../values/codecs/merge-aids.js";
import { ConditionFailedError, KvorumError, noValueError, ValidationError } from "../../base/errors.js";
import { clusterKeyOf, hasSort, type ItemKey, type Key } from "../../base/key.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { PutOptions as RawPutOptions, WriteResult } from "../../port/request-options.js";
import type { Transport } from "../../port/transport.js";
import type { Expiry, Held } from "../../calls/updating/target.js";
import { after } from "../../base/waits/after.js";
import { Deadline } from "../../base/waits/deadline.js";
import type { CallName } from "../../options/calls.js";
import type { ConsistentKinds } from "./kinds.js";
import type {
  ConsistentBucketOptions,
  ConsistentPatchOptions,
  ConsistentPutOptions,
  ConsistentReadOptions,
  Versioned,
  VersionWritten,
} from "../../options/consistent.js";

export type { Expiry, Held };

export class Registers<T> {
  readonly codec: Codec<T>;
  readonly hasSchema: boolean;
  readonly needsOutput = true;

  constructor(
    readonly name: string,
    readonly transport: Transport,
    readonly options: ConsistentBucketOptions<T> & Urgency,
    readonly kinds: ConsistentKinds,
  ) {
    this.codec = options.codec;
    this.hasSchema = schemaOf(this.codec) !== undefined;
  }

  deadline({ timeout, signal }: CallOptions): Deadline {
    const timeoutMs = msOf(timeout ?? this.options.timeout) ?? this.transport.defaultTimeoutMs;
    return new Deadline(timeoutMs, { signal, closed: this.transport.closed });
  }

  /**
   * Whether the bucket must be created as an ordered one, which supports sort keys, if a call for this key is the one
   * that creates it.
   */
  wantsOrder(key: Key): boolean {
    return this.options.ordered === true || hasSort(key);
  }

  /**
   * Prepares a call that lists or counts keys, and returns a checked copy of its options, with the bucket's timeout as
   * the default. At the client's first use of the bucket, it makes the bucket strongly consistent. For `keys` and
   * `entries`, it checks each later time that the bucket still is, but does not create it again if it has been deleted.
   */
  async listing<O extends CallOptions>(
    call: "keys" | Extract<CallName, `consistent ${string}`>,
    options: O,
    isOrdered = this.options.ordered === true,
  ): Promise<O> {
    options = copyOfOptions(call, options);
    checkOptions(taken(call, options));
    // `keys` and `entries` must read the bucket's settings each time, because members would also serve them if the
    // bucket had been deleted and refilled as an eventually consistent one. The other calls need not: after a deletion,
    // members reject a range because the bucket is no longer ordered, and a find because its index is gone.
    const check = call === "keys" || call === "consistent entries" ? "confirmUnlessDeleted" : "ensureOnce";
    await at(this.name, this.kinds[check](this.name, isOrdered, this.deadline(options)));
    return { ...options, timeout: options.timeout ?? this.options.timeout };
  }

  sourceFor(options: CallOptions): ValueSource<Versioned<T>> {
    const { name: bucket, transport } = this;
    return {
      bucket,
      transport,
      consistent: true,
      reading: (key, send) => this.kinds.reading(bucket, key, true, this.deadline(options), send),
      foundOf: (key, read) => this.foundOf(read, this.deadline(options), key),
    };
  }

  /** Decodes a read into the result that `get` returns, or undefined if the key has no value. */
  foundOf(read: ReadResult, deadline: Deadline, key?: Key): Versioned<T> | Promise<Versioned<T>> | undefined {
    const held = heldIn(read);
    return (
      held &&
      after(this.decoded(held, deadline), (value) => {
        if (this.hasSchema && key !== undefined)
          rememberSource(this.codec, `${held.version} ${clusterKeyOf(this, key)}`, held.bytes, value);
        return versioned(value, held, read.trace);
      })
    );
  }

  /**
   * Reads a register. An ordinary read resolves with undefined if the bucket has been deleted.
   *
   * `lostForMs` is set only for the read of an update. It is 0 in the first attempt, and once a concurrent write has
   * made an attempt fail, it is the milliseconds since the update began. Under contention, one member queues the key's
   * updates, and uses this time to let the oldest go first. Such a read may wait in that queue, so it is not also sent
   * to a second node (the option `hedge`). Because a write will follow, it creates a deleted bucket again.
   */
  read(
    key: Key,
    { signal, hedge, explain }: ConsistentReadOptions,
    deadline: Deadline,
    lostForMs?: number,
  ): Promise<ReadResult | undefined> {
    const send = (): Promise<ReadResult> => {
      const reading = readingOf({ signal, hedge, explain, timeout: deadline.left("read") }, this.options, true);
      return this.transport.get(
        this.name,
        key,
        lostForMs === undefined ? reading : { ...reading, hedgeMs: undefined, lostForMs, isNextStep: lostForMs > 0 },
      );
    };
    return lostForMs === undefined
      ? this.kinds.reading(this.name, typeof key === "object" ? key?.key : key, this.wantsOrder(key), deadline, send)
      : this.kinds.using(this.name, this.wantsOrder(key), deadline, send);
  }

  /**
   * Writes `bytes` to a register, or with `options.patch` applies them to it as a patch. If `bytes` is undefined, it
   * deletes the register.
   */
  write(
    key: Key,
    bytes: Uint8Array | undefined,
    contentType: string,
    options: ConsistentPutOptions &
      ConsistentPatchOptions &
      Pick<RawPutOptions, "patch" | "keepsValue" | "isNextStep" | "purge">,
    deadline: Deadline,
  ): Promise<WriteResult> {
    const { signal, explain, idempotencyKey, ifAbsent, ttl, expires, purge, patch, keepsValue, isNextStep } = options;
    const needsValue = options.ifExists === true && (options.ifVersion ?? "*") === "*";
    const ifVersion = needsValue ? "*" : options.ifVersion;
    if (ifVersion !== undefined && ifAbsent === true)
      throw new ValidationError("bad-parameter", "ifVersion and ifAbsent cannot be combined: pass only one");
    return this.kinds.using(this.name, this.wantsOrder(key), deadline, () => {
      const each = { signal, explain, idempotencyKey, ifAbsent, ttl, expires, purge, timeout: deadline.left("write") };
      const writing = writingOf(each, this.options, contentType, { ifVersion, patch, keepsValue, isNextStep });
      const { name, transport } = this;
      const sent =
        bytes === undefined ? transport.delete(name, key, writing) : transport.put(name, key, bytes, writing);
      return ifVersion === undefined && ifAbsent !== true
        ? sent
        : sent.catch((error) => refuseCondition(error, needsValue));
    });
  }

  /** Builds the operation for a put inside a transaction. */
  putOperation(item: ItemKey, value: Uint8Array, contentType: string, { ttl, expires }: Expiry): Operation {
    const ttlSeconds = expires === undefined ? secondsOf(ttl ?? this.options.ttl) : undefined;
    return { op: "put", bucket: this.name, ...item, value, contentType, ttlSeconds, expiresAtMs: expires };
  }

  /**
   * Encodes a value for a write. If the value is an edit of a stored one, `version` is that one's version, and `source`
   * has its stored bytes. With a schema, the parts that the program has not changed then stay as they are stored.
   */
  encoded(
    value: T,
    version: string | undefined,
    deadline: Deadline,
    source?: Source,
  ): Uint8Array | Promise<Uint8Array> {
    return encodedEdit(this, value, version, deadline, source);
  }

  /**
   * Encodes the value of a `put`. With a schema, a put that has `ifVersion` is encoded as an edit of that version, so
   * the stored parts that the program has not changed are kept.
   */
  encodedForPut(
    key: Key,
    value: T,
    { ifVersion, signal }: ConsistentPutOptions,
    deadline: Deadline,
  ): Uint8Array | Promise<Uint8Array> {
    if (!this.hasSchema || !ifVersion || ifVersion === "*") return this.encoded(value, ifVersion, deadline);
    const read = (): Promise<ReadResult | undefined> => this.read(key, { signal }, deadline);
    return encodedAfter(
      this,
      value,
      { context: versionOfTag(ifVersion), key: clusterKeyOf(this, key), read },
      deadline,
    );
  }

  /**
   * Decodes a stored value. The codec gets a copy of the bytes, because the client may use them again, and the codec
   * might modify them or hand them to the program. No copy is made if it promises to do neither (`readsInPlace`).
   */
  decoded({ bytes, contentType, version }: Held, deadline: Deadline): T | Promise<T> {
    const value = this.codec.readsInPlace === true ? bytes : new Uint8Array(bytes);
    const given = decoded(this.codec, { value, received: value, contentType, dot: version }, version);
    return given instanceof Promise ? deadline.within("codec", given) : given;
  }
}

/**
 * Converts a node's error for a failed condition into a ConditionFailedError, or into `not-found` if the condition was
 * `ifExists` (`needsValue`). The new error has the `effect` "none" even after retries, because the proposer checks that
 * no earlier attempt was applied before it rejects a write.
 */
function refuseCondition(error: unknown, needsValue: boolean): never {
  const hasFailed = error instanceof KvorumError && (error.code === "condition-failed" || error.code === "exists");
  if (!hasFailed) throw error;
  throw needsValue ? noValueError(error.trace) : new ConditionFailedError(error.message, { trace: error.trace });
}

/** Extracts a register's value from a read. Returns undefined if the key has no value. */
export function heldIn({ siblings: [only], version = "" }: ReadResult): Held | undefined {
  return only && { bytes: only.received, contentType: only.contentType, version, expires: only.expires };
}

/**
 * Returns the encoded value, with its content type, version and expiry, that a transaction's read has found or its put
 * will write. Returns undefined if there is no value, such as when the key is missing or the operation is a delete.
 */
export function heldFrom({ value, contentType = "", version = "", expiresAtMs }: OperationResult = {}):
  | Held
  | undefined {
  return value && { bytes: value, contentType, version, expires: expiresAtMs };
}

/** Builds the result that the program gets for a value. `expires` and `trace` are left out if they are not set. */
export function versioned<T>(
  value: T,
  { version, expires }: Omit<Held, "bytes" | "contentType">,
  trace?: Trace,
): Versioned<T> {
  return foundValue({ value, version }, expires, trace);
}

export function versionWritten(options: ConsistentReadOptions, { version = "", trace }: WriteResult): VersionWritten {
  tell(options, trace);
  return trace === undefined ? { version } : { version, trace };
}
