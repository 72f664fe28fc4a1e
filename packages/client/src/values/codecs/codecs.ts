/** The codecs of this client: json, text, bytes and msgpack. json and msgpack accept a schema. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { utf8 } from "#platform";
import { refuseUnlisted } from "../../base/unknown-options.js";
import { isBytes } from "../../base/is-bytes.js";
import type { Codec, InputOf } from "./codec.js";
import { jsonCodec } from "./json-codec.js";
import { msgpackCodec } from "./msgpack-codec.js";
import type { NumberOptions, SchemaOptions } from "./options.js";
import { withOwnBytes } from "./own-bytes.js";
import { isSchema, withSchema } from "./schema.js";
import { strictText } from "./utf8.js";

/**
 * Matches one half of a UTF-16 surrogate pair that lacks its other half. UTF-8 cannot encode such a character, and
 * `TextEncoder` would silently replace it and so change the value.
 */
const LONE_SURROGATE = /\p{Surrogate}/u;

type Options = SchemaOptions & NumberOptions;

/**
 * A codec that stores values as JSON.
 *
 * With a schema, values are validated when they are written and when they are read. `T` is then the schema's output
 * type, which the schema must also accept as input, and writes accept its input type too. Without a schema, the client
 * does not check that values have the type `T`.
 *
 * A write rejects values that JSON would change, such as a Map or NaN. It also rejects a Date, unless there is a schema
 * that reads it back as one. An integer that a JavaScript number would round, such as an ID of 19
 * digits, is read as a bigint.
 */
export function json<T>(options?: NumberOptions): Codec<T>;
export function json<In, Out extends In>(
  schema: StandardSchemaV1<In, Out>,
  options?: SchemaOptions & NumberOptions,
): Codec<Out, InputOf<In, Out>>;
export function json(first?: unknown, options?: Options): Codec<unknown> {
  return withOwnBytes(shaped(jsonCodec, first, options));
}

/**
 * A codec that stores values as MessagePack, which also preserves bytes, dates and NaN. A write rejects values that
 * MessagePack would change, such as a Map. A schema and the type `T` work as for {@link json}. A stored integer beyond
 * the safe range is always read as a bigint, and the option `bigint` allows writing smaller bigints too.
 */
export function msgpack<T>(options?: NumberOptions): Codec<T>;
export function msgpack<In, Out extends In>(
  schema: StandardSchemaV1<In, Out>,
  options?: SchemaOptions & NumberOptions,
): Codec<Out, InputOf<In, Out>>;
export function msgpack(first?: unknown, options?: Options): Codec<unknown> {
  return withOwnBytes(shaped(msgpackCodec, first, options));
}

/** Strings as UTF-8. Reading bytes that are not valid UTF-8 fails. */
export function text(): Codec<string> {
  return withOwnBytes({
    contentType: "text/plain; charset=utf-8",
    readsInPlace: true,
    writes: (contentType) => /^text\//i.test(contentType),
    encode(value) {
      if (typeof value === "string" && !LONE_SURROGATE.test(value)) return utf8(value);
      throw new TypeError(typeof value === "string" ? "it is not well-formed Unicode" : "it is not a string");
    },
    decode: (bytes) => strictText.decode(bytes),
  });
}

/** A codec that stores bytes without conversion. A write copies them, so the program may reuse its array. */
export function bytes(contentType?: string): Codec<Uint8Array> {
  return withOwnBytes({
    contentType: contentType ?? "application/octet-stream",
    writes: contentType === undefined ? () => true : undefined,
    encode(value) {
      if (isBytes(value)) return new Uint8Array(value);
      throw new TypeError("it is not a Uint8Array");
    },
    decode: (stored) => stored,
  });
}

/**
 * Whether the first argument of `json()` or `msgpack()` looks like the codec's options. The caller rejects any other
 * object that is not a Standard Schema, because it may be a schema of an unsupported kind, and ignoring that would
 * store values without validation.
 */
function isOptions(first: unknown): first is NumberOptions {
  if (typeof first !== "object" || first === null) return false;
  const kinds = Object.values(first).map((each) => typeof each);
  return "bigint" in first || (kinds.length > 0 && kinds.every((kind) => kind === "boolean" || kind === "number"));
}

function shaped(codecOf: typeof jsonCodec, first: unknown, given?: Options): Codec<unknown> {
  const options = given ?? {};
  refuseUnlisted("the codec", options, ["bigint", "migrate"]);
  if (isSchema(first)) return withSchema(codecOf(true, options.bigint === true), first, options);
  if (first === undefined) return codecOf(false, options.bigint === true);
  if (isOptions(first)) {
    refuseUnlisted("the codec", first, ["bigint"]);
    return codecOf(false, first.bigint === true);
  }
  throw new TypeError(
    "the first argument must be a Standard Schema (such as one from zod, valibot or arktype), { bigint: true " +
      "}, or omitted",
  );
}
