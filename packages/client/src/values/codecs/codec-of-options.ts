/**
 * Chooses the codec for the options that a program gives to `kv.documents`, `kv.bucket` or `kv.consistentBucket`
 * (I992).
 */
import { refuseUnlisted } from "../../base/unknown-options.js";
import { ValidationError } from "../../base/errors.js";
import type { Codec } from "./codec.js";
import { json } from "./codecs.js";
import type { JsonOptions } from "./options.js";
import { isSchema } from "./schema.js";

const NO_SCHEMA = {};
/**
 * Caches one JSON codec for each schema, for buckets without the options `bigint` and `migrate`. Programs often open a
 * bucket anew for each request, and concurrent updates of a key can be combined into one write more often if their
 * bucket objects have the same codec object.
 */
const codecs = new WeakMap<object, Codec<unknown>>();

/**
 * The codec for the options of `kv.documents`.
 * @throws ValidationError for options that documents do not support, such as `codec` or `resolve`. Ignoring them would
 * skip a validation, or merge values in another way than the program expects.
 */
export function documentCodec<T>(options: JsonOptions<T>): Codec<T> {
  const problem = problemOf(options);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return jsonCodecOf(options);
}

/**
 * The codec for the options of `kv.bucket` and `kv.consistentBucket`.
 * It is JSON unless they name another.
 * @throws ValidationError if the options have an invalid codec or schema, or have a codec together with `schema`,
 * `bigint` or `migrate`, which the codec would ignore.
 */
export function bucketCodec<T>(
  bucket: string,
  options: JsonOptions<T> & { readonly codec?: Codec<T> | undefined },
): Codec<T> {
  if (typeof options !== "object" || options === null || isSchema(options) || "decode" in options)
    throw new ValidationError("bad-parameter", `the bucket ${bucket} takes options, such as { schema } or { codec }`);
  const { codec, schema, bigint, migrate } = options;
  if (codec === undefined) return jsonCodecOf(options);
  if (isSchema(codec)) throw new ValidationError("bad-parameter", "codec is a schema: pass it as { schema }");
  if (typeof codec?.encode !== "function")
    throw new ValidationError(
      "bad-parameter",
      `the codec of the bucket ${bucket} is none: pass one such as text() or bytes(), or leave it out for JSON`,
    );
  refuseUnlisted(
    "a bucket with a codec",
    { schema, bigint, migrate },
    [],
    [],
    () => "; give it to the codec, as in json(schema, { bigint, migrate })",
  );
  return codec;
}

function jsonCodecOf<T>({ schema, bigint, migrate }: JsonOptions<T>): Codec<T> {
  if (schema !== undefined && !isSchema(schema))
    throw new ValidationError(
      "bad-parameter",
      "schema must be a Standard Schema, such as one from zod, valibot or arktype",
    );
  if (schema === undefined && migrate !== undefined)
    throw new ValidationError(
      "bad-parameter",
      "migrate runs only on values that a schema rejects: pass { schema } too",
    );
  const codec = schema === undefined ? json<T>({ bigint }) : json(schema, { bigint, migrate });
  if (bigint === true || migrate !== undefined) return codec;
  const name = schema ?? NO_SCHEMA;
  if (!codecs.has(name)) codecs.set(name, codec);
  return codecs.get(name) as Codec<T>;
}

function problemOf(options: unknown): string | undefined {
  if (typeof options !== "object" || options === null || isSchema(options))
    return "documents() takes a name and options, such as { schema, ttl }";
  const { codec, resolve, rules } = options as Record<string, unknown>;
  if (codec !== undefined) return "documents are JSON and take no codec: pass { schema }, or use kv.bucket";
  if ((resolve ?? rules) === undefined) return undefined;
  return "documents are merged by their bucket's rules: declare them with the option merge, or use kv.bucket";
}
