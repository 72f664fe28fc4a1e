/** `--key` and `--sort`: builds a record's key and sort key, each from one or several of its fields. */
import { JSON_TYPE } from "../content-types.js";
import type { ImportEntry } from "../entry.js";
import { keyNamesProblem } from "@kvorum/core/checks";

/**
 * Splits the values of an option such as `--key` or `--sort` into field names. `--key a,b` names two fields, unless
 * `has` says that the record has one field named `a,b`.
 */
export function keyFields(given: readonly string[], has: (name: string) => boolean): string[] {
  return given.flatMap((name) => (has(name) ? [name] : name.split(",").map((part) => part.trim())));
}

/**
 * The words that end a message about missing fields, as in "…, which --key names". They mention `--sort` only if that
 * option was given.
 */
export function optionsNaming(sort: readonly string[]): string {
  return sort.length === 0 ? "--key names" : "--key and --sort name";
}

/**
 * Makes the entry that stores a whole record, or returns why its key is invalid. The first `keyCount` of `parts` form
 * the key, and any others the sort key.
 */
export function recordEntry(parts: readonly string[], keyCount: number, json: string): ImportEntry | string {
  const key = joined(parts.slice(0, keyCount));
  const sort = parts.length > keyCount ? joined(parts.slice(keyCount)) : undefined;
  const value = Buffer.from(json);
  const entry = { key, sort, bytes: value.length, contentType: JSON_TYPE, value };
  return keyNamesProblem(entry) ?? entry;
}

/**
 * Joins the parts of a key with `/`. All parts but the last have `/` and `%` escaped, because ("a/b", "c") and ("a",
 * "b/c") must not become the same key.
 */
function joined(parts: readonly string[]): string {
  return parts
    .map((part, at) => (at === parts.length - 1 ? part : part.replace(/[%/]/g, encodeURIComponent)))
    .join("/");
}
