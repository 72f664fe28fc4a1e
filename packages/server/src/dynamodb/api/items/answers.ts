/** Builds the parts of DynamoDB responses that calls for a single item, batches and transactions have in common. */
import type { Right } from "@kvorum/core";
import { project } from "../../model/expressions/project.js";
import type { Projection } from "../../model/expressions/tree.js";
import { keyOf } from "../../model/items/keys.js";
import { attributesIn } from "../../model/items/outline.js";
import { encodeItem } from "../../model/items/stored.js";
import type { PlannedWrite, WriteRules } from "../../model/items/write.js";
import { rowOf } from "../../model/partiql/plan.js";
import type { Select } from "../../model/partiql/statement.js";
import type { Item } from "../../model/values/value.js";
import { jsonBytes, RawJson } from "../../../values/json-pieces.js";

/**
 * Serializes a response as JSON. The items in it are given as {@link RawJson}, and their stored bytes are copied
 * without being parsed, because the parsed items of one batch could fill the heap.
 */
export const printed = (answer: object): Uint8Array => jsonBytes(answer, Infinity) as Uint8Array;

const partOf = (stored: Uint8Array, paths: Projection): Item =>
  attributesIn(
    stored,
    paths.map(([name]) => name),
  );

export function shownItem(stored: Uint8Array | undefined, projection?: Projection): RawJson | undefined {
  return stored && new RawJson(projection ? encodeItem(project(projection, partOf(stored, projection))) : stored);
}

export function shownRow(select: Select, stored: Uint8Array): Uint8Array {
  return select.paths ? encodeItem(rowOf(select, partOf(stored, select.paths))) : stored;
}

/** The permissions that a write needs. If its response may show the item, it also needs `read`. */
export function rightsToWrite({
  returns = "NONE",
  showsFailed = false,
}: Pick<WriteRules, "returns" | "showsFailed">): Right | readonly Right[] {
  return returns === "NONE" && !showsFailed ? "write" : ["write", "read"];
}

/**
 * A write's `ItemCollectionMetrics`, which only tables with a local index have. The size is a fixed estimate: Kvorum
 * does not have Amazon's limit of 10 GB for an item collection (all items with one partition key), and so does not
 * measure them.
 */
export function collectionMetrics({ table, key }: PlannedWrite): object | undefined {
  if (table.localIndexes.length === 0) return undefined;
  return { ItemCollectionKey: keyOf({ hash: table.key.hash, range: [] }, key), SizeEstimateRangeGB: [0, 1] };
}

/**
 * The `ItemCollectionMetrics` of several writes: each item collection (all items with one partition key) once, under
 * the name or ARN that the request has for its table.
 */
export function collectionMetricsByTable(writes: readonly { name: string; write: PlannedWrite }[]): object {
  const tables = new Map<string, Map<string, object>>();
  for (const { name, write } of writes) {
    const metrics = collectionMetrics(write);
    if (metrics === undefined || write.rules.action === "check") continue;
    tables.getOrInsertComputed(name, () => new Map()).set(JSON.stringify(metrics), metrics);
  }
  return Object.fromEntries([...tables].map(([name, all]) => [name, [...all.values()]]));
}
