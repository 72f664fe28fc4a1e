/** The steps of which a consistent bucket's calls consist: requests for its registers, and values through its codec. */
import { versionOfTag, type Operation, type OperationResult, type Trace } from "@kvorum/core/client";
import { readingOf, writingOf, type Urgency } from "../buckets/asked.js";
import { msOf, secondsOf } from "../buckets/durations.js";
import { at } from "../buckets/error-at.js";
import { foundValue, tell } from "../buckets/found.js";
import { copyOfOptions, taken } from "../buckets/known-options.js";
import { checkOptions } from "../buckets/option-check.js";
import type { CallOptions } from "../buckets/options.js";
import { encodedAfter, rememberSource } from "../buckets/sources.js";
import type { ValueSource } from "../buckets/value-lists.js";
import { decoded, encodedEdit } from "../buckets/values.js";
import type { Codec } from "../codecs/codec.js";
import type { Source } from "../codecs/edits/source.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { ConditionFailedError, KvorumError, noValueError, ValidationError } from "../errors.js";
import { clusterKeyOf, hasSort, type ItemKey, type Key } from "../base/key.js";
import type { ReadResult } from "../results/read-result.js";
import type { PutOptions as RawPutOptions, WriteResult } from "../connection/request-options.js";
import type { Transport } from "../transports/transport.js";
import type { Expiry, Held } from "../updating/target.js";
import { after } from "../waits/after.js";
import { Deadline } from "../waits/deadline.js";
import type { ConsistentKinds } from "./kinds.js";
import type {
  ConsistentBucketOptions,
  ConsistentPatchOptions,
  ConsistentPutOptions,
  ConsistentReadOptions,
  Versioned,
  VersionWritten,
} from "./options.js";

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

  /** Whether the bucket shall be ordered, if a call for this key creates it. */
  wantsOrder(key: Key): boolean {
    return this.options.ordered === true || hasSort(key);
  }

  /** Checks the options of a list, waits until the bucket is consistent, and returns them with the bucket's timeout. */
  async listing<O extends CallOptions>(
    call: "keys" | "consistent entries" | "consistent range" | "consistent find",
    options: O,
    isOrdered = this.options.ordered === true,
  ): Promise<O> {
    options = copyOfOptions(call, options);
    checkOptions(taken(call, options));
    // The members check the kind of a range themselves, and a deleted bucket has no index.
    const check = call === "consistent range" || call === "consistent find" ? "ensureOnce" : "confirmUnlessDeleted";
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

  /** What `get` gives for a read. */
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

  /** Undefined if the bucket was deleted. `lostForMs`: only for the read of an update. That waits for its turn at one member, so it is not hedged. */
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

  /** Deletes the key if `bytes` is undefined. */
  write(
    key: Key,
    bytes: Uint8Array | undefined,
    contentType: string,
    options: ConsistentPutOptions & ConsistentPatchOptions & Pick<RawPutOptions, "patch" | "keepsValue" | "isNextStep">,
    deadline: Deadline,
  ): Promise<WriteResult> {
    const { signal, explain, idempotencyKey, ifAbsent, ttl, expires, patch, keepsValue, isNextStep } = options;
    const needsValue = options.ifExists === true && (options.ifVersion ?? "*") === "*";
    const ifVersion = needsValue ? "*" : options.ifVersion;
    if (ifVersion !== undefined && ifAbsent === true)
      throw new ValidationError("bad-parameter", "ifVersion and ifAbsent cannot be combined: pass only one");
    return this.kinds.using(this.name, this.wantsOrder(key), deadline, () => {
      const each = { signal, explain, idempotencyKey, ifAbsent, ttl, expires, timeout: deadline.left("write") };
      const writing = writingOf(each, this.options, contentType, { ifVersion, patch, keepsValue, isNextStep });
      const { name, transport } = this;
      const sent =
        bytes === undefined ? transport.delete(name, key, writing) : transport.put(name, key, bytes, writing);
      return ifVersion === undefined && ifAbsent !== true
        ? sent
        : sent.catch((error) => refuseCondition(error, needsValue));
    });
  }

  /** A put as a step of a transaction. */
  putOperation(item: ItemKey, value: Uint8Array, contentType: string, { ttl, expires }: Expiry): Operation {
    const ttlSeconds = expires === undefined ? secondsOf(ttl ?? this.options.ttl) : undefined;
    return { op: "put", bucket: this.name, ...item, value, contentType, ttlSeconds, expiresAtMs: expires };
  }

  /** `version`: that of the value which this one was made from. */
  encoded(
    value: T,
    version: string | undefined,
    deadline: Deadline,
    source?: Source,
  ): Uint8Array | Promise<Uint8Array> {
    return encodedEdit(this, value, version, deadline, source);
  }

  /** A put that names a version is an edit of it. */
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

  /** The codec gets a copy if it may keep the bytes. */
  decoded({ bytes, contentType, version }: Held, deadline: Deadline): T | Promise<T> {
    const value = this.codec.readsInPlace === true ? bytes : new Uint8Array(bytes);
    const given = decoded(this.codec, { value, received: value, contentType, dot: version }, version);
    return given instanceof Promise ? deadline.within("codec", given) : given;
  }
}

/** The proposer looks for earlier attempts before it refuses a write, so none of them has taken effect. */
function refuseCondition(error: unknown, needsValue: boolean): never {
  const hasFailed = error instanceof KvorumError && (error.code === "condition-failed" || error.code === "exists");
  if (!hasFailed) throw error;
  throw needsValue ? noValueError(error.trace) : new ConditionFailedError(error.message, { trace: error.trace });
}

/** Undefined if the key has no value. */
export function heldIn({ siblings: [only], version = "" }: ReadResult): Held | undefined {
  return only && { bytes: only.received, contentType: only.contentType, version, expires: only.expires };
}

/** The same for a step of a transaction. */
export function heldFrom({ value, contentType = "", version = "", expiresAtMs }: OperationResult = {}):
  | Held
  | undefined {
  return value && { bytes: value, contentType, version, expires: expiresAtMs };
}

/** Fields that are not set are left out. */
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
