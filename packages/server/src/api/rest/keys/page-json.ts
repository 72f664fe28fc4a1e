/**
 * Writes a page of items directly as JSON text: for each item its key or sort key, its context or ETag, and its
 * siblings. Building objects first would cost more than the whole read: each vector clock has different field names, so
 * V8 would create a hidden class for each.
 */
import {
  entityTag,
  formatActor,
  formatDot,
  shownClock,
  stampMs,
  summaryFields,
  versionsOf,
  type ItemPage,
  type Primitives,
  type Sibling,
  type Summary,
} from "@kvorum/core";
import { contextText, siblingsOf } from "./envelope.js";
import { SHOW_ITEM } from "../../../dynamodb/model/items/computations.js";
import { computed } from "../../../base/pacing.js";
import { stateIn } from "../../../dynamodb/model/items/merging.js";
import type { MergedFields } from "./merge-document.js";
import { RawJson, type Pieces } from "../../../values/json-pieces.js";
import { valueDocument } from "../../../values/value-document.js";

/**
 * Yields the JSON of a page of items in pieces. `name` is the field that lists them: `entries` of a bucket or an index
 * each have their key, while the `items` of one key's range have only sort keys. `merged` and `cursors` hold each
 * item's merge and the cursor that continues after it, by the item's index.
 */
export function* pageJson(
  primitives: Primitives,
  name: "items" | "entries",
  { items, cursor, summary = {} }: ItemPage & { readonly summary?: Summary },
  merged: readonly (Partial<MergedFields> | undefined)[] = [],
  cursors: readonly (string | undefined)[] = [],
): Pieces {
  yield `{"${name}":[`;
  for (const [at, { key, sort, got }] of items.entries()) {
    const start = `${at === 0 ? "" : ","}{${name === "entries" ? field("key", key) : ""}`;
    const version = field("context", contextText(got.context)) + field("etag", got.version && entityTag(got.version));
    yield `${start}${field("sort", sort)}${version}${field("cursor", cursors[at])}"siblings":[`;
    for (const [place, sibling] of siblingsOf(primitives, got).entries())
      yield (place === 0 ? "" : ",") + siblingJson(sibling);
    yield "]";
    const more = merged[at];
    if (more?.merged !== undefined) yield* [`,${field("unmerged", more.unmerged)}"merged":`, more.merged.piece];
    if (more?.paths !== undefined) yield* [',"paths":', more.paths.piece];
    yield "}";
  }
  yield `],${summaryFields({ ...summary, cursor: JSON.stringify(cursor) })}}`;
}

/**
 * For each item of a DynamoDB table that has several versions, the field `merged` with the item that the DynamoDB API
 * would return. A client could not compute that from the listed siblings, which lack the deletes and the change
 * records.
 */
export async function tableFields(primitives: Primitives, { items }: ItemPage): Promise<Partial<MergedFields>[]> {
  const fields: Partial<MergedFields>[] = [];
  for (const [at, { got }] of items.entries()) {
    const versions = versionsOf(stateIn(primitives, got));
    if (versions.length < 2) continue;
    const { bytes } = await computed(primitives, SHOW_ITEM, { versions });
    fields[at] = { merged: new RawJson(bytes ?? Buffer.from("null")) };
  }
  return fields;
}

function siblingJson({ value, contentType, dot, stamp, expiresAtMs, clock, origin }: Sibling): string {
  const shown = valueDocument(value);
  let events = "";
  for (const [actor, n] of shownClock(clock, dot).entries())
    events += `${events === "" ? "" : ","}"${formatActor(actor)}":${n}`;
  const content = `${field("value", shown.value)}"encoding":"${shown.encoding}",${field("contentType", contentType)}`;
  const times = `"timestamp":${stampMs(stamp)},${field("expires", expiresAtMs)}`;
  const from = `${field("node", origin.node)}${field("site", origin.site)}${field("writer", origin.writer)}"fallback":${origin.fallback},"context":${origin.context}`;
  return `{${content}"dot":"${formatDot(dot)}",${times}"clock":{${events}},"origin":{${from}}}`;
}

function field(name: string, value: string | number | undefined): string {
  return value === undefined ? "" : `"${name}":${JSON.stringify(value)},`;
}
