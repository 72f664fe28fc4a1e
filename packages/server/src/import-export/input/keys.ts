/** `--key` and `--sort`: make a record's key and sort key, each from one of its fields or from several. */
import { JSON_TYPE } from "../content-types.js";
import type { ImportEntry } from "../entry.js";
import { keyNamesProblem } from "@kvorum/core/checks";

/** `--key a,b` names two fields, unless the record has one of that very name. */
export function keyFields(given: readonly string[], has: (name: string) => boolean): string[] {
  return given.flatMap((name) => (has(name) ? [name] : name.split(",").map((part) => part.trim())));
}

/** For messages. */
export function optionsNaming(sort: readonly string[]): string {
  return sort.length === 0 ? "--key names" : "--key and --sort name";
}

/**
 * The entry whose value is the whole record, or why the record gives no entry. The first `keyCount` parts are those of the key, and any others those of the
 * sort key.
 */
export function recordEntry(parts: readonly string[], keyCount: number, json: string): ImportEntry | string {
  const key = joined(parts.slice(0, keyCount));
  const sort = parts.length > keyCount ? joined(parts.slice(keyCount)) : undefined;
  const value = Buffer.from(json);
  const entry = { key, sort, bytes: value.length, contentType: JSON_TYPE, value };
  return keyNamesProblem(entry) ?? entry;
}

/** All parts but the last have `/` and `%` escaped, because ("a/b", "c") and ("a", "b/c") must not become one key. */
function joined(parts: readonly string[]): string {
  return parts
    .map((part, at) => (at === parts.length - 1 ? part : part.replace(/[%/]/g, encodeURIComponent)))
    .join("/");
}
