/** The codec that follows from the options of `kv.documents`. */
import type { Codec } from "../codecs/codec.js";
import { json } from "../codecs/codecs.js";
import { isSchema } from "../codecs/schema.js";
import { ValidationError } from "../errors.js";
import type { DocumentsOptions } from "./options.js";

const NO_SCHEMA = {};
/** By schema. Programs call `kv.documents` for each request, and their updates share more writes if they have one codec. */
const codecs = new WeakMap<object, Codec<unknown>>();

/** @throws ValidationError for options that would leave values unchecked, or merged in another way, if they were ignored. */
export function documentCodec<T>(options: DocumentsOptions<T>): Codec<T> {
  const problem = problemOf(options);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  const { schema, bigint, migrate } = options;
  const codec = schema === undefined ? json<T>({ bigint }) : json(schema, { bigint, migrate });
  if (bigint === true || migrate !== undefined) return codec;
  const name = schema ?? NO_SCHEMA;
  if (!codecs.has(name)) codecs.set(name, codec);
  return codecs.get(name) as Codec<T>;
}

function problemOf(options: unknown): string | undefined {
  if (typeof options !== "object" || options === null || isSchema(options))
    return "documents() takes a name and options, such as { schema, ttl }";
  const { schema, codec, resolve, merge, rules } = options as Record<string, unknown>;
  if (schema !== undefined && !isSchema(schema))
    return "schema is a Standard Schema, as zod, valibot and arktype make them";
  if (codec !== undefined) return "documents are JSON and take no codec: pass { schema }, or use kv.bucket";
  if ((resolve ?? merge ?? rules) === undefined) return undefined;
  return "documents are merged by their bucket's rules: set them with kv.configure(name, { merge }), or use kv.bucket";
}
