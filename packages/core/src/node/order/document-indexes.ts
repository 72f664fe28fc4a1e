/**
 * Turns the indexes in a bucket's settings into the form in which the node maintains them: functions from a JSON
 * document to its index keys (decision 86).
 */
import { isUtf8, type TextCodec } from "../../base/bytes.js";
import { mergedOnce } from "../../base/computation.js";
import type { Primitives } from "../../base/primitives.js";
import { showDocument } from "../../merging/read/document.js";
import { isJsonObject, memberOf, sameJson, type Json } from "../../merging/values/json.js";
import { withReleases, type TimeOfRelease02 } from "../../merging/record/release-0.2.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { indexKeysOf, shapeOf } from "../../queries/index-keys.js";
import { EACH, type Names } from "../../queries/paths.js";
import { unicodeVersion } from "../../queries/words.js";
import { kindOfValue } from "../../versions/reading/conflict.js";
import type { Sibling } from "../../versions/sibling.js";
import { fieldsOfIndex, rulesReaching, termsOfIndex, type IndexedBucket } from "../api/index-settings.js";
import type { IndexDefinition, IndexedValue } from "../api/ranges.js";

/**
 * The version of the merge, which is part of every index's ID. Raise it when a release merges the same versions to a
 * different value, or computes different index keys. Every index then gets a new ID and is rebuilt. That is necessary
 * because a write removes a key's old entries by computing them again, and so would miss those that the earlier release
 * stored.
 */
const MERGE_VERSION = 6;
/**
 * The version that goes into the ID by which members name an index in their queries to each other. It stays the same
 * across releases where possible, so that finds work during a rolling upgrade.
 *
 * A release that only merges siblings to a different value need not raise it, because the coordinator verifies every
 * match, whichever release computed the index entry. Raise it only if a release computes other index keys from the same
 * JSON value, or omits some that earlier releases computed.
 */
const PEER_VERSION = 1;
const NO_KEYS: readonly never[] = [];

/**
 * Builds the definition of each index in a bucket's settings, keyed by the index's name. Indexes that differ only in
 * name share one definition.
 *
 * `release02` is the period in which the cluster ran release 0.2. Versions from that time merge differently, so the
 * index needs it to get the same merged values as readers (I902).
 */
export function documentIndexes(
  primitives: Primitives,
  bucket: IndexedBucket,
  release02?: TimeOfRelease02,
): Map<string, IndexDefinition> {
  const named = Object.entries(bucket.indexes ?? {});
  const { merge: rules = {}, ordered = false } = bucket;
  const fields = [...new Set(named.flatMap(([, index]) => fieldsOfIndex(index)))];
  const hasRule = named.some(([, index]) => rulesReaching(index, rules).length > 0);

  const mergedOf = (_: unknown, versions: readonly Sibling[]): IndexedValue | undefined => {
    try {
      if (!hasRule && !fields.includes(EACH) && agreeOn(fields, versions, primitives.text)) return undefined;
      const input = { versions: withReleases(versions, release02), rules };
      return mergedOnce(primitives, "merge for an index", input, () => {
        const shown = showDocument(input.versions, rules, primitives);
        return shown && { value: shown.bytes, contentType: shown.contentType };
      });
    } catch (error) {
      // This runs during a write, to find the index keys of the siblings' merged value. A bug in the merge must not
      // make that write fail. Without a merged value, the key is indexed only under the values of its individual
      // siblings.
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
    const id = idAt(MERGE_VERSION) + (index.words === undefined ? "" : `u${unicodeVersion()}`);
    const peerId = idAt(PEER_VERSION);
    const shape = shapeOf(index);
    const isLocal = index.local === true;
    const keysOf: IndexDefinition["keysOf"] = (value, key) => {
      const json = documentIn(value, primitives.text);
      if (json === undefined) return NO_KEYS;
      const keys = indexKeysOf(json, shape);
      for (const parts of keys) {
        if (isLocal) parts.unshift(key);
        // Add the key as a part of its own, so that ties are sorted by key. The item's ID, which follows the parts,
        // would sort the items of "ab" before those of "a".
        else if (ordered) parts.push(key);
      }
      return keys;
    };
    if (!byId.has(id)) byId.set(id, { id, peerId, isHidden: true, keysOf, mergedOf });
    definitions.set(name, byId.get(id) as IndexDefinition);
  }
  return definitions;
}

/**
 * Whether all versions have equal values in these top-level fields. If no merge rule applies, their merge then has
 * those values too, so the merge can be skipped. Parsing the versions takes only a fraction of the time of merging
 * them.
 */
function agreeOn(fields: Names, versions: readonly Sibling[], text: TextCodec): boolean {
  const documents = versions.filter(({ deleted }) => !deleted).map((version) => documentIn(version, text));
  const [first, ...others] = documents.filter((json) => json !== undefined);
  const isAlike = (other: Json): boolean =>
    isJsonObject(first) &&
    isJsonObject(other) &&
    fields.every((field) => sameJson(memberOf(first, field), memberOf(other, field)));
  return others.every(isAlike);
}

/**
 * Caches the last value that was parsed. All indexes of a bucket are given the same value one after another, so it is
 * parsed only once.
 */
let last: { readonly value: IndexedValue; readonly json: Json | undefined } | undefined;

/** Parses a stored value as a JSON document. Returns undefined if it is not JSON. */
export function documentIn(value: IndexedValue, text: TextCodec): Json | undefined {
  if (last?.value !== value) last = { value, json: parsed(value, text) };
  return last.json;
}

/**
 * Parses a value with plain `JSON.parse`, or returns undefined if it is not JSON. Unlike the merge, an index needs
 * numbers only as doubles, and does not recurse into nested values. So it can skip the two extra passes of `parseJson`.
 */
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
