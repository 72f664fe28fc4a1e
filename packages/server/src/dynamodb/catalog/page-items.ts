/** Turns a page of keys that was read from a table's bucket into the table's items, as SDKs see them. */
import { versionsOf, type PageItem, type Primitives } from "@kvorum/core";
import { SHOW_ITEM } from "../model/items/computations.js";
import { stateIn } from "../model/items/merging.js";
import { computed } from "../../base/pacing.js";

/**
 * The stored JSON of each item in a page of a table's bucket, with concurrent versions merged. An item whose newest
 * version is a delete is left out.
 * @throws NodeFailure
 */
export async function storedIn(primitives: Primitives, items: readonly PageItem[]): Promise<Uint8Array[]> {
  const stored: Uint8Array[] = [];
  for (const item of items) {
    const { value } = item;
    const bytes =
      value ?? (await computed(primitives, SHOW_ITEM, { versions: versionsOf(stateIn(primitives, item.got)) })).bytes;
    if (bytes !== undefined) stored.push(bytes);
  }
  return stored;
}
