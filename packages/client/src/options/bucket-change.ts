/** Declares the argument of `kv.configure`, a change of a bucket's settings, and converts it into a request. */
import {
  bucketEditProblem,
  type BucketConfig,
  type BucketEdit,
  type MergeRule,
  type JsonSchema,
  changeNames,
  exactNumber,
  parseWithDigits,
} from "@kvorum/core/client";
import type { StandardJSONSchemaV1 } from "@standard-schema/spec";
import { reasonOf, ValidationError } from "../base/errors.js";
import { secondsOf, type Duration } from "../base/durations.js";

/** The settings that `configure` changes. Those that are left out remain unchanged. */
export type BucketChange = Omit<BucketEdit, "ttl" | "merge" | "indexes" | "parts" | "schema"> & {
  /**
   * A JSON Schema, or a schema object that can give one, such as Zod's. The nodes reject a client's write that adds a
   * violation of it, but a merge of valid writes can still violate it. `null` removes it.
   */
  readonly schema?: JsonSchema | StandardJSONSchemaV1 | null | undefined;
  /**
   * The default time to live of values, in seconds or as a text such as `"1h"`. With 0, `"none"` or null, values never
   * expire.
   */
  readonly ttl?: Duration | null;
  /**
   * Sets the merge rules of these paths, and keeps those of other paths. `null` for a path removes its rule, and
   * `merge: null` removes all rules.
   */
  readonly merge?: Readonly<Record<string, MergeRule | null>> | null | undefined;
  /**
   * Sets the indexes of these names, and keeps the others. `null` for a name removes its index, and `indexes: null`
   * removes all indexes. Setting an index to the definition that it already has does not rebuild it.
   */
  readonly indexes?: Readonly<Record<string, NonNullable<BucketConfig["indexes"]>[string] | null>> | null | undefined;
};

/**
 * Converts the argument of `configure` into a request that changes only the merge rules and indexes that the argument
 * names, and keeps the bucket's others (I1736). The result is a deep copy, because a retry reads the request again, and
 * by then the program may have modified its object for the next bucket. Invalid settings are passed on as they are, so
 * that the transport rejects them.
 */
export function editOf(change: BucketChange): BucketEdit & { readonly n?: unknown } {
  if (typeof change !== "object" || change === null) return change;
  const edit: Record<string, unknown> = {};
  const parts: Record<string, unknown> = {};
  for (const name of changeNames) {
    const value = change[name as keyof BucketChange];
    const isParted = (name === "merge" || name === "indexes") && value !== null;
    if (value !== undefined) (isParted ? parts : edit)[name] = value;
  }
  if (typeof edit["ttl"] === "string") edit["ttl"] = secondsOf(edit["ttl"]);
  if (change.schema) edit["schema"] = asJson(jsonSchemaOf(change.schema));
  if (Object.keys(parts).length > 0) edit["parts"] = { mode: "set", ...parts };
  return bucketEditProblem(edit) === undefined ? (parseWithDigits(JSON.stringify(edit)) as BucketEdit) : edit;
}

/** Copies a JSON Schema as it is sent. It may have bigints, and TypeBox puts a `RegExp` into `pattern` as it is. */
function asJson(schema: unknown): unknown {
  const replace = (_name: string, value: unknown): unknown => {
    if (typeof value === "bigint") return exactNumber(String(value));
    if (!(value instanceof RegExp)) return value;
    if (/[imsy]/.test(value.flags)) throw new Error(`${String(value)} has flags, and JSON Schema has none`);
    return value.source;
  };
  try {
    return typeof schema === "object" ? parseWithDigits(JSON.stringify(schema, replace)) : schema;
  } catch (cause) {
    throw new ValidationError("bad-parameter", `the schema is not JSON: ${reasonOf(cause)}`, { cause });
  }
}

/**
 * Converts a schema object, such as Zod's, to a JSON Schema, and returns a JSON Schema as it is. It asks for the
 * schema's input type, because that describes what is stored: a field with a default may be missing there.
 */
export function jsonSchemaOf(schema: JsonSchema | StandardJSONSchemaV1): unknown {
  const standard = (schema as Partial<StandardJSONSchemaV1>)["~standard"];
  // A JSON Schema that Zod has generated has a hidden `~standard` property too. Recognize it by `$schema`, and use it
  // as it is, because the program may have edited it since.
  if (standard === undefined || "$schema" in schema) return schema;
  try {
    if (standard.vendor === "valibot" && standard.jsonSchema === undefined)
      throw new Error("pass toJsonSchema(schema), from the package @valibot/to-json-schema");
    if (standard.jsonSchema === undefined) throw new Error("its library has no Standard JSON Schema");
    return standard.jsonSchema.input({ target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } });
  } catch (cause) {
    const message = `this schema gives no JSON Schema, so convert it yourself: ${reasonOf(cause)}`;
    throw new ValidationError("bad-parameter", message, { cause });
  }
}
