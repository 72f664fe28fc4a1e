/**
 * Reads a JSON Schema's keywords. A schema with a keyword that nodes do not enforce is refused with an error that names
 * it, so that no requirement is silently ignored. Only annotations such as `title` are dropped, and keywords that a
 * `pattern` next to them is taken to enforce.
 */
import {
  compareDecimals,
  isJsonList,
  isJsonNumber,
  isJsonObject,
  isMultipleOf,
  pointerOf,
  sharedLimits,
  type Json,
  type JsonObject,
} from "@kvorum/core/client";
import { FORMAT_NAMES } from "./formats.js";
import { Pattern } from "./pattern.js";
import { References, WHOLE_SCHEMA, type Resource } from "./references.js";
import { TYPES, type Subschema, type Type } from "./subschema.js";

/**
 * The JSON Schema keywords that only describe a value and require nothing of it. `discriminator` is among them because
 * the `oneOf` next to it already enforces the same.
 */
const ANNOTATION = /^(title|description|default|examples?|deprecated|readOnly|writeOnly|discriminator|id|\$comment)$/;
const KNOWN_DIALECT = /^https?:\/\/(json-schema|spec\.openapis)\.org\//;
const DEPTH_MAX = 32;

export interface ReadSchema {
  readonly root: Subschema;
  /**
   * Why the schema must not be set, although it can be enforced. An earlier release may have stored such a schema, and
   * its bucket must stay writable and checked.
   */
  readonly objection: string | undefined;
}

/** @throws Error that names the keyword and its place, if the schema cannot be enforced. */
export function readSchema(schema: Json): ReadSchema {
  const reader = new SchemaReader();
  const root = reader.subschema(schema, "#", WHOLE_SCHEMA, 0);
  reader.references.link((at, problem) => reader.object("$ref", at, problem));
  return { root, objection: reader.objection };
}

class SchemaReader {
  readonly references = new References();
  objection: string | undefined;
  readonly #patterns = new Map<string, Pattern>();
  #patternStates = 0;

  object(keyword: string, at: string, problem: string): void {
    this.objection ??= said(keyword, at, problem);
  }

  subschema(source: Json, at: string, outer: Resource, depth: number): Subschema {
    const keywords = typeof source === "boolean" ? {} : source;
    if (!isJsonObject(keywords)) throw new Error(`${at} must be a schema: an object, true or false`);
    if (depth > DEPTH_MAX && source === keywords)
      throw new Error(`it is nested more than ${DEPTH_MAX} levels deep; use $defs`);
    const resource = this.#resourceOf(keywords, at, outer);
    const fields: Record<string, unknown> = { at, isFalse: source === false };
    for (const [keyword, value] of Object.entries(keywords)) {
      if (ANNOTATION.test(keyword) || keyword === "$id" || isSaidByPattern(keyword, keywords)) continue;
      const inner = (each: Json, ...path: string[]): Subschema =>
        this.subschema(each, at + pointerOf([keyword, ...path]), resource, depth + 1);
      const name = nameIn2020(keyword, keywords);
      fields[name] = this.#valueOf(name, value, at, inner);
    }
    const { $ref, $anchor } = fields as Partial<Record<string, string>>;
    if ($anchor !== undefined) this.references.name(`${resource.uri}#${$anchor}`, at, source);
    const subschema = fields as unknown as Subschema;
    this.references.add(subschema, $ref, resource);
    return subschema;
  }

  #resourceOf(keywords: JsonObject, at: string, outer: Resource): Resource {
    const { $id } = keywords;
    const own = typeof $id === "string" ? this.references.identify($id, at, keywords, outer) : undefined;
    if (own === undefined && $id !== undefined && at !== "#")
      throw new Error(said("$id", at, "must be a URI without a fragment"));
    return own ?? outer;
  }

  /** Checks the value of one keyword, and returns it as `Subschema` holds it. */
  #valueOf(keyword: string, value: Json, at: string, inner: (each: Json, ...path: string[]) => Subschema): unknown {
    const mustBe = (what: string): never => {
      throw new Error(`${at}/${keyword} must be ${what}`);
    };
    const members = (): [string, Json][] => (isJsonObject(value) ? Object.entries(value) : mustBe("an object"));
    switch (keyword) {
      case "const":
        return value;
      case "enum":
        return isJsonList(value) ? value : mustBe("an array");
      case "type": {
        const types = isJsonList(value) ? value : [value];
        const isValid = isSetOfNames(types) && types.length > 0 && types.every((each) => TYPES.includes(each as Type));
        return isValid ? types : mustBe(`one of ${TYPES.join(", ")}, or an array of them`);
      }
      case "minimum":
      case "maximum":
      case "exclusiveMinimum":
      case "exclusiveMaximum":
        return isJsonNumber(value) ? value : mustBe("a number");
      case "multipleOf":
        return isJsonNumber(value) && compareDecimals(value, 0) > 0 ? value : mustBe("a number above 0");
      case "minLength":
      case "maxLength":
      case "minItems":
      case "maxItems":
      case "minContains":
      case "maxContains":
      case "minProperties":
      case "maxProperties": {
        const isCount = isJsonNumber(value) && compareDecimals(value, 0) >= 0 && isMultipleOf(value, 1);
        return isCount ? Number(value) : mustBe("a whole number that is not negative");
      }
      case "uniqueItems":
        return typeof value === "boolean" ? value : mustBe("true or false");
      case "required":
        return isSetOfNames(value) ? value : mustBe("an array of different names");
      case "dependentRequired":
        return members().every(([, names]) => isSetOfNames(names))
          ? new Map(members())
          : mustBe("an object with arrays of different names");
      case "$ref":
      case "$anchor":
        return typeof value === "string" ? value : mustBe("a string");
      case "$schema":
        if (typeof value !== "string" || !KNOWN_DIALECT.test(value))
          this.object(keyword, at, "names a dialect that nodes do not know; leave it out");
        return undefined;
      case "pattern":
        return typeof value === "string" ? this.#patternOf(value, keyword, at) : mustBe("a string");
      case "format": {
        if (FORMAT_NAMES.includes(value as string)) return value;
        const remedy = `use a pattern, or one of ${FORMAT_NAMES.join(", ")}`;
        throw new Error(said(keyword, at, `is ${JSON.stringify(value)}, which nodes do not enforce; ${remedy}`));
      }
      case "items":
      case "contains":
      case "additionalProperties":
      case "propertyNames":
      case "not":
      case "if":
      case "then":
      case "else":
        return inner(value);
      case "allOf":
      case "anyOf":
      case "oneOf":
      case "prefixItems":
        return isJsonList(value) && (value.length > 0 || keyword === "prefixItems")
          ? value.map((each, index) => inner(each, String(index)))
          : mustBe("an array of schemas that is not empty");
      case "properties":
      case "dependentSchemas":
      case "$defs":
      case "definitions":
        return new Map(members().map(([name, each]) => [name, inner(each, name)]));
      case "patternProperties":
        return members().map(([source, each]) => [this.#patternOf(source, keyword, at), inner(each, source)]);
      default:
        throw new Error(said(keyword, at, "is not one that nodes enforce"));
    }
  }

  #patternOf(source: string, keyword: string, at: string): Pattern {
    const unusable = (why: string): string => `has a pattern that cannot be used: ${why}`;
    let pattern = this.#patterns.get(source);
    if (pattern !== undefined) return pattern;
    try {
      pattern = new Pattern(source);
    } catch (cause) {
      throw new Error(said(keyword, at, unusable((cause as Error).message)), { cause });
    }
    this.#patterns.set(source, pattern);
    const { patternStatesMax, schemaPatternStatesMax } = sharedLimits;
    const tooLarge = unusable("it repeats too much; limit a length with maxLength instead");
    // Earlier releases did not count empty alternatives, so a stored pattern may be somewhat larger than the limit.
    if (pattern.size > schemaPatternStatesMax) throw new Error(said(keyword, at, tooLarge));
    if (pattern.size > patternStatesMax || (this.#patternStates += pattern.size) > schemaPatternStatesMax)
      this.object(keyword, at, tooLarge);
    if (pattern.unicodeError !== undefined)
      this.object(keyword, at, unusable(`${pattern.unicodeError} in /${source}/; write it for JavaScript's flag u`));
    return pattern;
  }
}

/**
 * TypeBox writes a tuple as earlier drafts of JSON Schema did, with an array in `items`, and `additionalItems` for the
 * rest. Such an array has no other meaning in 2020-12.
 */
function nameIn2020(keyword: string, { items, prefixItems }: JsonObject): string {
  if (!isJsonList(items) || prefixItems !== undefined) return keyword;
  return keyword === "items" ? "prefixItems" : keyword === "additionalItems" ? "items" : keyword;
}

/**
 * Whether `keyword` can be dropped because the subschema's `pattern` enforces the same. That is assumed for an unknown
 * `format` and for `contentEncoding`, which would otherwise be rejected. Zod emits formats of its own, such as `cuid`,
 * and states each as a pattern too.
 */
function isSaidByPattern(keyword: string, { pattern, format }: JsonObject): boolean {
  const isUnknownFormat = keyword === "format" && !FORMAT_NAMES.includes(format as string);
  return pattern !== undefined && (isUnknownFormat || keyword === "contentEncoding");
}

function isSetOfNames(value: Json): boolean {
  return isJsonList(value) && value.every((each) => typeof each === "string") && new Set(value).size === value.length;
}

function said(keyword: string, at: string, problem: string): string {
  return `the keyword ${JSON.stringify(keyword)} at ${at} ${problem}`;
}
