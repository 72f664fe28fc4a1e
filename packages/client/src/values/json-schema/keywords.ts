/**
 * The JSON Schema keywords that a bucket's schema may have. A schema with any other keyword is rejected with an error
 * that names it, so that no requirement is silently ignored. Only three kinds are dropped: annotations such as `title`,
 * a top-level `$id`, and keywords that a `pattern` next to them is taken to enforce.
 */
import { FORMAT_NAMES } from "./formats.js";
import { Pattern } from "./pattern.js";

type Schema = Record<string, unknown>;

/**
 * A JSON Schema keyword of Kvorum's own, which is added to each subschema before the validator gets it. Its value
 * estimates the work of checking that subschema, without the subschemas in it, so that the validator can stop a check
 * that costs too much.
 */
export const COST = "kvorumCost";

/**
 * The JSON Schema keywords that only describe a value and require nothing of it, so the validator does not get them.
 * `discriminator` is among them because the `oneOf` next to it already enforces the same.
 */
const ANNOTATIONS = new Set(
  "title description default examples example deprecated readOnly writeOnly discriminator id $comment $schema".split(
    " ",
  ),
);
const PLAIN = new Set(
  (
    "type enum const minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength minItems maxItems " +
    "uniqueItems minContains maxContains minProperties maxProperties required dependentRequired pattern format $ref"
  ).split(" "),
);
const WITH_SCHEMA = new Set("items contains additionalProperties propertyNames not if then else".split(" "));
const WITH_LIST = new Set("allOf anyOf oneOf prefixItems".split(" "));
const WITH_NAMES = new Set("properties patternProperties dependentSchemas $defs definitions".split(" "));
const LOCAL_REFERENCE = /^#(\/(\$defs|definitions)\/[^/]+)?$/;
const DEPTH_MAX = 32;

/**
 * Returns a JSON Schema in the form that the validator gets: without annotations such as `title`, and with the
 * estimated cost of checking each subschema, by which the validator stops a check that takes too long. `at` is the path
 * of `schema` within the whole schema.
 * @throws Error that names the keyword and its path, if a keyword cannot be enforced.
 */
export function enforceable(schema: unknown, at = "#", depth = 0): unknown {
  if (typeof schema === "boolean") return schema;
  if (!isObject(schema)) throw new Error(`${at} must be a schema: an object, true or false`);
  if (depth > DEPTH_MAX) throw new Error(`it is nested more than ${DEPTH_MAX} levels deep; use $defs`);
  const inner = (each: unknown, place: string): unknown => enforceable(each, `${at}/${place}`, depth + 1);
  const result: Schema = {};
  let cost = 1;
  for (const [keyword, value] of Object.entries(schema)) {
    if (ANNOTATIONS.has(keyword) || (keyword === "$id" && depth === 0) || isSaidByPattern(keyword, schema)) continue;
    const problem = problemOf(keyword, value);
    if (problem !== undefined) throw new Error(`the keyword ${JSON.stringify(keyword)} at ${at} ${problem}`);
    if (WITH_SCHEMA.has(keyword)) result[keyword] = inner(value, keyword);
    else if (WITH_LIST.has(keyword) && Array.isArray(value))
      result[keyword] = value.map((each, index) => inner(each, `${keyword}/${index}`));
    else if (WITH_NAMES.has(keyword) && isObject(value))
      result[keyword] = Object.fromEntries(
        Object.entries(value).map(([name, each]) => [name, inner(each, `${keyword}/${name}`)]),
      );
    else result[keyword] = value;
    if (typeof value === "object" && value !== null && !WITH_SCHEMA.has(keyword))
      cost += (PLAIN.has(keyword) ? JSON.stringify(value).length / 16 : Object.keys(value).length) / 4;
  }
  return { [COST]: cost, ...result };
}

/**
 * Whether `keyword` can be dropped because the subschema's `pattern` enforces the same. That is assumed for an unknown
 * `format` and for `contentEncoding`, which would otherwise be rejected. Zod emits formats of its own, such as `cuid`,
 * and states each as a pattern too.
 */
function isSaidByPattern(keyword: string, { pattern, format }: Schema): boolean {
  const isUnknownFormat = keyword === "format" && !FORMAT_NAMES.includes(format as string);
  return pattern !== undefined && (isUnknownFormat || keyword === "contentEncoding");
}

function problemOf(keyword: string, value: unknown): string | undefined {
  if (![PLAIN, WITH_SCHEMA, WITH_LIST, WITH_NAMES].some((each) => each.has(keyword)))
    return "is not one that nodes enforce";
  if (keyword === "$ref" && !LOCAL_REFERENCE.test(String(value))) return 'must be "#", or name an entry of $defs';
  if (keyword === "format" && !FORMAT_NAMES.includes(value as string))
    return `is ${JSON.stringify(value)}, which nodes do not enforce; use a pattern, or one of ${FORMAT_NAMES.join(", ")}`;
  if (keyword === "pattern") return patternProblem(String(value));
  if (keyword === "patternProperties")
    return Object.keys(value ?? {})
      .map(patternProblem)
      .find(Boolean);
  return undefined;
}

function patternProblem(source: string): string | undefined {
  try {
    new Pattern(source, () => {}).test("");
    return undefined;
  } catch (error) {
    return `has a pattern that cannot be used: ${(error as Error).message}`;
  }
}

function isObject(value: unknown): value is Schema {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
