/** `--key`: makes a record's key from one of its fields, or from several, such as a partition key and a sort key. */
import { JSON_TYPE } from "../content-types.js";
import type { ImportEntry } from "../entry.js";
import { keyProblem } from "@kvorum/core/checks";

/** `--key a,b` names two fields, unless the record has one of that very name. */
export function keyFields(given: readonly string[], has: (name: string) => boolean): string[] {
  return given.flatMap((name) => (has(name) ? [name] : name.split(",").map((part) => part.trim())));
}

/**
 * The entry whose value is the whole record, or the reason why there is none. Parts are joined with `/`. All but the last have `/` and `%` escaped,
 * because ("a/b", "c") and ("a", "b/c") must not become one key.
 */
export function recordEntry(parts: readonly string[], json: string): ImportEntry | string {
  const key = parts
    .map((part, at) => (at === parts.length - 1 ? part : part.replace(/[%/]/g, encodeURIComponent)))
    .join("/");
  const value = Buffer.from(json);
  return keyProblem(key) ?? { key, bytes: value.length, contentType: JSON_TYPE, value };
}
