/** A bucket's JSON Schema as a setting. Its keywords are checked where it is set, by `Primitives.schemas`. */
import { isExact, mayRound, nestingProblem, numbersOf } from "../../base/json-text.js";
import { sharedLimits } from "../../base/limits.js";

/** A number that a double would round is an object of `JSON.rawJSON` in it, which `JSON.stringify` prints exactly. */
export type JsonSchema = Readonly<Record<string, unknown>>;

const texts = /* @__PURE__ */ new WeakMap<JsonSchema, string>();

/** The schema as compact JSON in ASCII, which can be cut anywhere. */
export function schemaText(schema: JsonSchema): string {
  const text = texts.get(schema) ?? inAscii(JSON.stringify(schema));
  texts.set(schema, text);
  return text;
}

function inAscii(json: string): string {
  return json.replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** A number for a schema, with all its digits. An older browser, which lacks `JSON.rawJSON`, rounds it. */
export function exactNumber(digits: string): unknown {
  const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown };
  return isExact(digits) || rawJSON === undefined ? Number(digits) : rawJSON(digits);
}

/** Parses JSON that is a schema or contains one. */
export function parseWithDigits(text: string): unknown {
  const revive = (_name: string, value: unknown, context?: { source?: string }): unknown =>
    typeof value === "number" && context?.source !== undefined ? exactNumber(context.source) : value;
  return JSON.parse(text, mayRound(text) ? revive : undefined);
}

/** Gives the schema among `settings`, which were parsed from `text`, the digits that `JSON.parse` has rounded. */
export function withSchemaDigits<Settings>(settings: Settings, text: string): Settings {
  if (!(settings as { schema?: unknown } | null)?.schema || !mayRound(text)) return settings;
  return { ...settings, schema: (parseWithDigits(text) as { schema: unknown }).schema };
}

/**
 * Release 0.7 rounded a schema's numbers to doubles before it stored them, and rounded those of values too. Compared
 * exactly, a rounded `const` or `enum` would match no value any more. So a stored schema with integers beyond 2^53 ends
 * with a space if its digits are exact. Without that space, the validator gets it with this prefix, and rounds values.
 */
export const ROUNDED_SCHEMA = /^~/;
const roundedTexts = /* @__PURE__ */ new WeakMap<JsonSchema, string>();

const hasLargeInteger = (text: string): boolean =>
  numbersOf(text).some((number) => Math.abs(Number(number)) > Number.MAX_SAFE_INTEGER);

export function storedText(schema: JsonSchema): string {
  const text = schemaText(schema);
  return hasLargeInteger(text) && !roundedTexts.has(schema) ? `${text} ` : text;
}

/** The schema as the validator gets it. */
export function enforcedText(schema: JsonSchema): string {
  return roundedTexts.get(schema) ?? schemaText(schema);
}

/** Reads a {@link storedText}. Undefined for a text that is no schema, such as the empty one. */
export function schemaIn(text: string): JsonSchema | undefined {
  try {
    if (!text.startsWith("{")) return undefined;
    const schema = parseWithDigits(text) as JsonSchema;
    if (!text.endsWith(" ") && hasLargeInteger(text)) roundedTexts.set(schema, `~${text}`);
    return schema;
  } catch {
    return undefined;
  }
}

export function schemaProblem(schema: unknown): string | undefined {
  if (Object.prototype.toString.call(schema) !== "[object Object]")
    return 'schema is a JSON Schema, such as {"type":"object"}, or null';
  const text = JSON.stringify(schema);
  const { schemaBytesMax, numberCharsMax } = sharedLimits;
  const bytes = inAscii(text).length;
  if (bytes > schemaBytesMax) return `the schema has ${bytes} bytes, and the limit is ${schemaBytesMax}`;
  if (numbersOf(text).some(({ length }) => length > numberCharsMax))
    return `the schema has a number with more than ${numberCharsMax} digits`;
  const tooDeep = nestingProblem(text);
  return tooDeep && `the schema ${tooDeep}`;
}
