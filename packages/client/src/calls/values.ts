/**
 * Applies a bucket's codec and resolver, and turns their failures into errors of the client. The error of a resolver
 * carries the siblings, so that the program can recover them.
 */
import { copyOf } from "#platform";
import { namesOfPointer, pointerOf } from "@kvorum/core/client";
import type { Codec } from "../values/codecs/codec.js";
import type { Source } from "../values/codecs/edits/source.js";
import { schemaOf } from "../values/codecs/merge-aids.js";
import { givesOwnBytes } from "../values/codecs/own-bytes.js";
import { encodeWith, readWith } from "../values/codecs/rounded.js";
import { pathOf, SchemaIssues } from "../values/codecs/schema-issues.js";
import { ConflictError, KvorumError, reasonOf, ResolverError, ValidationError } from "../base/errors.js";
import { isBytes } from "../base/is-bytes.js";
import { historyOf, type Conflicted } from "../values/merging/conflicted.js";
import { recall } from "../values/merging/memory.js";
import { unlessPageEnds } from "../base/platform/page-end.js";
import { Undecided, type Resolver } from "../values/resolvers/resolver.js";
import { RawSibling, type Sibling } from "../base/results/read-result.js";
import type { Transport } from "../port/transport.js";
import { after } from "../base/waits/after.js";
import { inTime, type Deadline } from "../base/waits/deadline.js";
import type { BucketDefaults, BucketModel } from "../options/buckets.js";

/** A bucket as the program has opened it: all that is needed to encode its values and to send its requests. */
export interface Place<T> {
  readonly name: string;
  readonly transport: Transport;
  readonly codec: Codec<T>;
  readonly options?: BucketModel & BucketDefaults;
}

/**
 * Encodes a value for a write. `context` is the context or version of the read that the value comes from, if any. That
 * read may have rounded a stored number that has more digits than a JavaScript number can hold. By `context`, the codec
 * finds the stored digits, and either restores them or refuses to store the rounded number.
 * @throws ValidationError `bad-value` if the codec rejects the value; then nothing was written.
 */
export function encoded<T>(
  codec: Codec<T>,
  value: T,
  context: string | null | undefined,
): Uint8Array | Promise<Uint8Array> {
  try {
    const given = encodeWith(codec, value, readWith(context));
    if (givesOwnBytes(codec)) return given instanceof Promise ? given.catch(refuseValue) : given;
    return isThenable(given) ? Promise.resolve(given).then(copiedBytes).catch(refuseValue) : copiedBytes(given);
  } catch (error) {
    return refuseValue(error);
  }
}

/**
 * Like `encoded`, for a value that the program has made by editing the stored value `source`. With a schema, the parts
 * that the program has not changed normally stay as they are stored, so a default that the schema has only filled in on
 * reading is not written. Such defaults are written, however, at the paths of merge rules and indexes (`pointersOf`),
 * because the cluster needs those values and does not know the schema.
 */
export function encodedEdit<T>(
  place: Place<T>,
  value: T,
  context: string | null | undefined,
  deadline: Deadline,
  source: Source | undefined,
): Uint8Array | Promise<Uint8Array> {
  const schema = source && schemaOf(place.codec);
  if (source === undefined || schema === undefined) return inTime(encoded(place.codec, value, context), deadline);
  const { bytes, value: given, earlier, siblings, isLater = false } = source;
  const known = { bytes, value: given, earlier, siblings, isLater, pointers: pointersOf(place, deadline, context) };
  return inTime(
    refusing(() => schema.edit(value, known, readWith(context))),
    deadline,
  );
}

/**
 * Returns a function that fetches the paths which the bucket's merge rules and indexes refer to. If a value lacks a
 * field at such a path, a write must store the schema's default there, because the cluster merges and indexes values
 * without knowing the schema. The bucket's settings are requested each time and not cached, because another program may
 * have just added an index, and begun to rewrite the stored values for it.
 *
 * A web page that is being hidden or unloaded does not wait for the response, because it may never run again. It uses
 * the indexes in the program's options for the bucket. It takes the merge rules from the remembered read whose causal
 * context is `context`, or else from those options. If the token may not read the settings, there are no paths.
 */
export function pointersOf(
  { name, transport, options }: Place<unknown>,
  deadline: Deadline,
  context?: string | null,
): Source["pointers"] {
  return async () => {
    const asking = { timeoutMs: deadline.left("read"), signal: deadline.ends.signal };
    const config = await unlessPageEnds<BucketModel>(() =>
      transport.bucketConfig(name, asking).catch((error: unknown) => {
        if (error instanceof KvorumError && error.code === "forbidden") return {};
        throw error;
      }),
    );
    const { merge = {}, indexes = {} } = config ?? {
      ...options,
      merge: recall(context, "state")?.read.merging.merge ?? options?.merge,
    };
    const indexed = Object.values(indexes).flatMap(({ paths = [], words = [] }) => [...paths, ...words]);
    return [...Object.keys(merge), ...indexed].map((path) => namesOfPointer(path) ?? []);
  };
}

/**
 * Runs `call`, which checks or encodes a value with the schema, and converts what it throws into a ValidationError
 * `bad-value`. `call` may also send requests, such as for the bucket's settings, so a KvorumError other than a
 * ValidationError passes unchanged.
 */
export function refusing<R>(call: () => R | Promise<R>): R | Promise<R> {
  const refuse = (error: unknown): never => {
    if (error instanceof KvorumError && !(error instanceof ValidationError)) throw error;
    return refuseValue(error);
  };
  try {
    const given = call();
    return given instanceof Promise ? given.catch(refuse) : given;
  } catch (error) {
    return refuse(error);
  }
}

/**
 * Checks bytes that are about to be written by decoding them, and returns what a later read will get.
 * @throws ValidationError if the schema rejects them.
 */
export function accepted<T>(
  codec: Codec<T>,
  stored: { bytes: Uint8Array; contentType: string },
  deadline: Deadline,
  refuse: (cause: unknown) => never = refuseValue,
): T | Promise<T> {
  try {
    const given = codec.decode(stored.bytes, stored);
    return given instanceof Promise ? deadline.within("codec", given.catch(refuse)) : given;
  } catch (error) {
    return refuse(error);
  }
}

export function refuseValue(cause: unknown, advice = ""): never {
  const issues =
    cause instanceof SchemaIssues
      ? cause.issues.map((issue) => ({ path: pointerOf(pathOf(issue).map(String)), message: issue.message }))
      : undefined;
  throw new ValidationError("bad-value", `it was not written: ${reasonOf(cause)}${advice}`, { cause, issues });
}

/**
 * Checks that a codec's `encode` has returned bytes, and copies them, because the codec may reuse its buffer while the
 * write still needs them. The check is needed because a codec in plain JavaScript may return anything, such as a string
 * or undefined.
 */
function copiedBytes(given: unknown): Uint8Array {
  if (isBytes(given)) return copyOf(given);
  if (isByteList(given)) return Uint8Array.from(given);
  const kind = Object.prototype.toString.call(given).slice("[object ".length, -1);
  throw new TypeError(`the codec's encode must return a Uint8Array, such as Buffer.from(…), not ${kind}`);
}

/**
 * Whether `given` is a list of bytes other than a Uint8Array, such as an array of numbers or an Int8Array. A codec's
 * `encode` may return such a list, which is then converted instead of rejected.
 */
function isByteList(given: unknown): given is ArrayLike<number> {
  if (Array.isArray(given)) return given.every((each) => Number.isInteger(each) && each >= -128 && each <= 255);
  return ArrayBuffer.isView(given) && "BYTES_PER_ELEMENT" in given && given.BYTES_PER_ELEMENT === 1;
}

/**
 * Decodes one version with the codec.
 * @throws ValidationError `bad-value` if the codec fails. To see the stored bytes, read the bucket with the codec
 * `bytes()`.
 */
export function decoded<T>(
  codec: Codec<T>,
  raw: Pick<RawSibling, "value" | "received" | "contentType" | "dot">,
  context: string,
): T | Promise<T> {
  const { contentType } = raw;
  const refuse = (cause: unknown): never => {
    // Name the version in the message if its dot is known. Callers pass an empty `dot` if they have only the bytes of a
    // value, such as the result of an earlier update that is not written yet.
    const what = `${raw.dot === "" ? "the value" : `version ${raw.dot}`}, stored as ${contentType}, can't be read`;
    const error = new ValidationError("bad-value", `${what}: ${reasonOf(cause)}`, { cause });
    // Put the read's causal context on the error, because a read that fails returns none to the program. In a bucket
    // that keeps siblings, the program needs it for a put that replaces the version which cannot be decoded.
    throw raw instanceof RawSibling ? Object.assign(error, { context }) : error;
  };
  try {
    const decodedValue = codec.decode(codec.readsInPlace === true ? raw.received : raw.value, { contentType, context });
    return decodedValue instanceof Promise ? decodedValue.catch(refuse) : decodedValue;
  } catch (error) {
    return refuse(error);
  }
}

export function decodedSiblings<T>(
  codec: Codec<T>,
  raws: readonly RawSibling[],
  context: string,
): readonly Sibling<T>[] | Promise<readonly Sibling<T>[]> {
  const given = raws.map((raw) => decoded(codec, raw, context));
  const values = given.some((value) => value instanceof Promise) ? Promise.all(given) : (given as T[]);
  return after(values, (all) => raws.map((raw, place) => siblingOf(raw, all[place] as T)));
}

function siblingOf<T>({ dot, timestamp, expires, contentType, clock, origin }: RawSibling, value: T): Sibling<T> {
  const lasting = { value, dot, timestamp, contentType, clock, origin };
  return expires === undefined ? lasting : { ...lasting, expires };
}

/**
 * Merges several siblings into one value with `resolve`. A KvorumError that the resolver throws passes unchanged.
 * @throws ConflictError if the resolver leaves the choice to a person, ResolverError if it fails in another way. Both
 * carry the siblings.
 */
export function resolved<T>(resolve: Resolver<T>, read: Conflicted<T>): T {
  const { trouble } = read;
  const { siblings } = trouble;
  let value: T;
  try {
    // Pass a copy of the list, because a resolver may sort it in place. `siblings` itself, which the errors below
    // carry, then keeps the order of the read.
    value = resolve([...siblings], historyOf(siblings));
  } catch (error) {
    if (error instanceof Undecided) throw new ConflictError(error.message, trouble, read.unmerged);
    if (error instanceof KvorumError) throw error;
    const what = `the resolver failed on ${siblings.length} siblings, which are left unchanged`;
    throw new ResolverError(`${what}: ${reasonOf(error)}`, trouble, { cause: error });
  }
  if (value !== undefined && !isThenable(value)) return value;
  const gave = value === undefined ? "undefined" : "a promise";
  const what = `the resolver returned ${gave}: it must return the resolved value synchronously`;
  throw new ResolverError(what, trouble);
}

export function isThenable<T>(value: T | PromiseLike<T>): value is PromiseLike<T> {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}
