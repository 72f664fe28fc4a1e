/** The parts of answers that single calls, batches and transactions share. */
import type { Right } from "@kvorum/core";
import { project } from "../../../dynamodb/expressions/project.js";
import type { Projection } from "../../../dynamodb/expressions/tree.js";
import { keyOf } from "../../../dynamodb/items/keys.js";
import { decodeItem } from "../../../dynamodb/items/stored.js";
import type { PlannedWrite, WriteRules } from "../../../dynamodb/items/write.js";
import { itemSize } from "../../../dynamodb/values/size.js";
import type { Item } from "../../../dynamodb/values/value.js";

export function shownItem(stored: Uint8Array | undefined, projection: Projection | undefined): Item | undefined {
  const item = stored && decodeItem(stored);
  return item && projection ? project(projection, item) : item;
}

export const sizeOf = (stored: Uint8Array | undefined): number => (stored ? itemSize(decodeItem(stored)) : 0);

/** A write whose answer may show the item is a read too. */
export function rightsToWrite({
  returns = "NONE",
  showsFailed = false,
}: Pick<WriteRules, "returns" | "showsFailed">): Right | readonly Right[] {
  return returns === "NONE" && !showsFailed ? "write" : ["write", "read"];
}

/** Only tables with a local index have them. Collections are not measured, since nothing limits them to 10 GB here. */
export function collectionMetrics({ table, key }: PlannedWrite): object | undefined {
  if (table.localIndexes.length === 0) return undefined;
  return { ItemCollectionKey: keyOf({ hash: table.key.hash, range: [] }, key), SizeEstimateRangeGB: [0, 1] };
}

/** The same for several writes: each collection once, under the name or ARN that the request has for its table. */
export function collectionMetricsByTable(writes: readonly { name: string; write: PlannedWrite }[]): object {
  const tables = new Map<string, Map<string, object>>();
  for (const { name, write } of writes) {
    const metrics = collectionMetrics(write);
    if (metrics === undefined || write.rules.action === "check") continue;
    tables.set(name, (tables.get(name) ?? new Map<string, object>()).set(JSON.stringify(metrics), metrics));
  }
  return Object.fromEntries([...tables].map(([name, all]) => [name, [...all.values()]]));
}
