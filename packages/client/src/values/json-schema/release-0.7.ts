/** Finds what release 0.7 cannot read in a JSON Schema. Its members would fail on every write to such a bucket. */
import { isJsonList, isJsonObject, type Json } from "@kvorum/core/client";
import { syntaxErrorOf } from "./pattern-syntax.js";

const WITH_SCHEMA = /^(items|contains|additionalProperties|propertyNames|not|if|then|else)$/;
const WITH_SCHEMAS = /^((all|any|one)Of|prefixItems|(patternP|p)roperties|dependentSchemas|\$defs|definitions)$/;
const LOCAL_REFERENCE = /^#(\/(\$defs|definitions)\/[^/]+)?$/;

/** Names the first such keyword of a schema that this release accepts. */
export function unknownToRelease07(schema: Json, isWhole = true): string | undefined {
  for (const [keyword, value] of isJsonObject(schema) ? Object.entries(schema) : []) {
    if (isUnknown(keyword, value, isWhole)) return keyword;
    const parts = WITH_SCHEMAS.test(keyword) ? Object.values(value ?? {}) : WITH_SCHEMA.test(keyword) ? [value] : [];
    const unknown = parts.map((part: Json) => unknownToRelease07(part, false)).find(Boolean);
    if (unknown !== undefined) return unknown;
  }
  return undefined;
}

function isUnknown(keyword: string, value: Json, isWhole: boolean): boolean {
  if (keyword === "items") return isJsonList(value);
  if (keyword === "enum" || keyword === "prefixItems") return isJsonList(value) && value.length === 0;
  if (keyword === "$ref") return !LOCAL_REFERENCE.test(value as string);
  if (keyword === "pattern") return isUnknownPattern(value as string);
  if (keyword === "patternProperties") return Object.keys(value ?? {}).some(isUnknownPattern);
  return keyword === "$anchor" || (keyword === "$id" && !isWhole);
}

function isUnknownPattern(source: string): boolean {
  return /\(\?<[=!]/.test(source) || ["u", ""].every((flags) => syntaxErrorOf(source, flags) !== undefined);
}
