/** From a bucket's settings to its indexes as the node keeps them: functions from a JSON document to its index keys (decision 86). */
import { isUtf8, type TextCodec } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import { showDocument } from "../../merging/read/document.js";
import { isJsonList, isJsonObject, memberOf, sameJson, type Json } from "../../merging/values/json.js";
import { withReleases, type TimeOfRelease02 } from "../../merging/record/release-0.2.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { partOfValue } from "../../ordering/index-values.js";
import { kindOfValue } from "../../versions/reading/conflict.js";
import type { Sibling } from "../../versions/sibling.js";
import { EACH, namesOfPaths, rulesReaching, termsOfIndex, type IndexedBucket } from "../api/index-settings.js";
import type { IndexDefinition, IndexedValue } from "../api/ranges.js";

/**
 * Raise it when a release merges the same versions to another value, or computes other index keys. Every index then gets
 * a new id and is built again, because a write could not remove the entries that the earlier release has stored.
 */
const MERGE_VERSION = 4;
/**
 * The version in the id by which members ask each other. It stays when the merge changes, so that finds work during a rolling
 * upgrade: another release's entries are candidates like any others. Raise it only when the same value loses index keys, or gets others.
 */
const PEER_VERSION = 1;
const PLACE_IN_LIST = /^(?:0|[1-9]\d*)$/;
const NO_KEYS: readonly never[] = [];

type Names = readonly string[];

/**
 * The definitions by the indexes' names. Indexes that differ only in their names share one.
 * `release02`: when the cluster ran that release, on which readers' merges depend too (I902).
 */
export function documentIndexes(
  primitives: Primitives,
  bucket: IndexedBucket,
  release02?: TimeOfRelease02,
): Map<string, IndexDefinition> {
  const named = Object.entries(bucket.indexes ?? {});
  const { merge: rules = {}, ordered = false } = bucket;
  const fields = [...new Set(named.flatMap(([, index]) => namesOfPaths(index).map(([field]) => field as string)))];
  const hasRule = named.some(([, index]) => rulesReaching(index, rules).length > 0);

  const mergedOf = (_: unknown, versions: readonly Sibling[]): IndexedValue | undefined => {
    try {
      if (!hasRule && !fields.includes(EACH) && agreeOn(fields, versions, primitives.text)) return undefined;
      const shown = showDocument(withReleases(versions, release02), rules, primitives);
      return shown && { value: shown.bytes, contentType: shown.contentType };
    } catch (error) {
      // An index refuses no write. Without their merge, the versions are found at their own places.
      primitives.onMistake?.("merge for an index", error);
      return undefined;
    }
  };

  const byId = new Map<string, IndexDefinition>();
  const definitions = new Map<string, IndexDefinition>();
  for (const [name, index] of named) {
    const idAt = (version: number): string => {
      const terms = JSON.stringify([version, release02?.certainFrom, release02?.until]) + termsOfIndex(index, bucket);
      return primitives.hash64(bytesOfText(terms, primitives.text)).toString(16);
    };
    const id = idAt(MERGE_VERSION);
    const peerId = idAt(PEER_VERSION);
    const paths = namesOfPaths(index);
    const isLocal = index.local === true;
    const keysOf: IndexDefinition["keysOf"] = (value, key, onCut) => {
      const json = documentIn(value, primitives.text);
      if (json === undefined) return NO_KEYS;
      const keys = keysIn(json, paths, onCut);
      for (const parts of keys) {
        if (isLocal) parts.unshift(key);
        // The id that follows the parts would put the items of "ab" before those of "a".
        else if (ordered) parts.push(key);
      }
      return keys;
    };
    if (!byId.has(id)) byId.set(id, { id, peerId, isHidden: true, keysOf, mergedOf });
    definitions.set(name, byId.get(id) as IndexDefinition);
  }
  return definitions;
}

/** One index key, or with a `*` one for each distinct element of the list or field of the object there. */
function keysIn(json: Json, paths: readonly Names[], onCut: (() => void) | undefined): string[][] {
  const listed = paths.findIndex((names) => names.includes(EACH));
  const parts = paths.map((names, at) => (at === listed ? "" : partOfValue(valueAt(json, names))));
  if (listed < 0) return [parts];
  const distinct = new Set<string>();
  for (const value of valuesAt(json, paths[listed] as Names)) {
    const part = partOfValue(value);
    if (distinct.size === limits.indexElementsMax && !distinct.has(part)) {
      onCut?.();
      break;
    }
    distinct.add(part);
  }
  return Array.from(distinct, (part) => parts.with(listed, part));
}

/** One value, which is undefined if the path leads nowhere. With a `*`, one for each element or field there. */
export function valuesAt(json: Json, names: Names): (Json | undefined)[] {
  const at = names.indexOf(EACH);
  if (at < 0) return [valueAt(json, names)];
  const parent = valueAt(json, names.slice(0, at));
  const below = names.slice(at + 1);
  const children = isJsonList(parent) ? parent : isJsonObject(parent) ? Object.values(parent) : NO_KEYS;
  return children.map((child) => valueAt(child, below));
}

function valueAt(json: Json, names: Names): Json | undefined {
  let value: Json | undefined = json;
  for (const name of names) {
    if (isJsonList(value)) value = PLACE_IN_LIST.test(name) ? value[Number(name)] : undefined;
    else value = isJsonObject(value) ? memberOf(value, name) : undefined;
  }
  return value;
}

/** Without a rule, a field that is equal in all versions is the same in their merge. Parsing them takes a fraction of the time of merging them. */
function agreeOn(fields: Names, versions: readonly Sibling[], text: TextCodec): boolean {
  const documents = versions.filter(({ deleted }) => !deleted).map((version) => documentIn(version, text));
  const [first, ...others] = documents.filter((json) => json !== undefined);
  const isAlike = (other: Json): boolean =>
    isJsonObject(first) &&
    isJsonObject(other) &&
    fields.every((field) => sameJson(memberOf(first, field), memberOf(other, field)));
  return others.every(isAlike);
}

/** All indexes of a bucket get the same value in a row. */
let last: { readonly value: IndexedValue; readonly json: Json | undefined } | undefined;

/** Undefined if the value is not JSON. */
export function documentIn(value: IndexedValue, text: TextCodec): Json | undefined {
  if (last?.value !== value) last = { value, json: parsed(value, text) };
  return last.json;
}

/** Unlike the merge, an index needs numbers only as doubles, and follows no nesting. So it saves the two passes of `parseJson`. */
function parsed(version: IndexedValue, text: TextCodec): Json | undefined {
  const { value, contentType } = version;
  if (contentType !== "application/json" && kindOfValue(version, text) !== "json") return undefined;
  const source = text.decode(value, 0, value.length);
  if (source.includes("\ufffd") && !isUtf8(text, value)) return undefined;
  try {
    return JSON.parse(source.startsWith("\ufeff") ? source.slice(1) : source) as Json;
  } catch {
    return undefined;
  }
}
