/**
 * Computes the ID of the record in which an item of a DynamoDB table is stored, and detects items that are named twice.
 */
import { idOf } from "@kvorum/core";
import { invalid } from "../../model/errors.js";
import { namesOfKey } from "../../model/items/keys.js";
import type { Table } from "../../model/table.js";
import type { Item } from "../../model/values/value.js";
import type { Context } from "../operation.js";

/**
 * The bytes that identify an item's record in the cluster, made from its table's bucket, its key and its sort key.
 * `item` must have the table's key attributes, with valid values. This function does not verify that.
 */
export function itemId({ primitives }: Pick<Context, "primitives">, table: Table, item: Item): Uint8Array {
  const { key, sort } = namesOfKey(table.key, item);
  return idOf(primitives, table.bucket, key, table.isAvailable ? "ordered" : "ordered-consistent", sort);
}

export function areDistinct(ids: readonly Uint8Array[]): boolean {
  return new Set(ids.map((id) => Buffer.from(id).toString("latin1"))).size === ids.length;
}

/** Rejects a batch that names the same item twice. */
export function checkDistinct(context: Context, items: readonly { readonly table: Table; readonly key: Item }[]): void {
  if (!areDistinct(items.map(({ table, key }) => itemId(context, table, key))))
    throw invalid("Provided list of item keys contains duplicates");
}
