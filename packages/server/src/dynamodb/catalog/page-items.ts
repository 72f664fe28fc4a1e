/** The items of a table in a page of its bucket. */
import { versionsOf, type PageItem, type Primitives } from "@kvorum/core";
import { SHOW_ITEM } from "../model/items/computations.js";
import { stateIn } from "../model/items/merging.js";
import { computed } from "../../base/pacing.js";

/**
 * The stored JSON of each item in the page, with concurrent versions merged. Deleted items are left out.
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
