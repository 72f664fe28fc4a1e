/** A bucket's JSON Schema as a setting. Its keywords are checked where it is set, by `Primitives.schemas`. */
import { nestingProblem } from "../../base/json-text.js";
import { sharedLimits } from "../../base/limits.js";

export type JsonSchema = Readonly<Record<string, unknown>>;

const texts = /* @__PURE__ */ new WeakMap<JsonSchema, string>();

/** The schema as compact JSON in ASCII, which can be cut anywhere. */
export function schemaText(schema: JsonSchema): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const text = texts.get(schema) ?? JSON.stringify(schema).replaceAll(/[^ -~]/g, escape);
  texts.set(schema, text);
  return text;
}

/** Undefined for a text that is no schema, such as the empty one. */
export function schemaIn(text: string): JsonSchema | undefined {
  try {
    return text.startsWith("{") ? (JSON.parse(text) as JsonSchema) : undefined;
  } catch {
    return undefined;
  }
}

export function schemaProblem(schema: unknown): string | undefined {
  if (Object.prototype.toString.call(schema) !== "[object Object]")
    return 'schema is a JSON Schema, such as {"type":"object"}, or null';
  const text = JSON.stringify(schema);
  const { schemaBytesMax } = sharedLimits;
  const bytes = schemaText(JSON.parse(text) as JsonSchema).length;
  if (bytes > schemaBytesMax) return `the schema has ${bytes} bytes, and the limit is ${schemaBytesMax}`;
  const tooDeep = nestingProblem(text);
  return tooDeep && `the schema ${tooDeep}`;
}
