/**
 * A strongly consistent Query of a local index (I575). The owners list *candidates*: the items that may be in the
 * range. Each is then read, and sorted by the index key that it has at that moment.
 */
import type { IndexPlace, IndexQuery, ItemNames, KeyCandidates } from "@kvorum/core";
import { indexKeyOf } from "../../model/items/index-keys.js";
import { keyOfNames, namesOfKey, namesOfKeys } from "../../model/items/keys.js";
import { attributesIn } from "../../model/items/outline.js";
import { PAGE_BYTES_MAX } from "../../model/limits.js";
import type { FirstInIndex } from "../../model/pages/first-in-index.js";
import type { Selection } from "../../model/pages/selection.js";
import type { Index, Table } from "../../model/table.js";
import type { Item } from "../../model/values/value.js";
import { advancing, heldFor } from "../items/holding.js";
import { fetchItem } from "../items/single.js";
import type { Context } from "../operation.js";
import { inStep } from "../steps.js";

const CANDIDATES = { first: 1_250, max: 10_000 };
/**
 * A strongly consistent Query of a local index reads each item that the index lists separately. This limits how many
 * such reads run concurrently: to `first` while no item's size is known, and later to as many items of the largest size
 * so far as would fill a page, but at most `max`.
 */
const READS_AT_ONCE = { first: 8, max: 64 };

export function placeOf(table: Table, index: Index, item: Item): IndexPlace {
  return { ...namesOfKey(table.key, item), indexKey: indexKeyOf(index.key, item) ?? [] };
}

/**
 * Runs a strongly consistent Query of a local index. The owners list the *candidates*, the items that may be in the
 * range. Each is then read, and offered to `first`, which keeps those that form the page. Returns false if the owners
 * cannot guarantee that their list is complete, and `first` must then be discarded.
 */
export async function fillFromCandidates(
  context: Context,
  { table, limit: wanted = Infinity }: Selection,
  first: FirstInIndex,
  asked: Omit<IndexQuery, "bucket" | "limit"> & { readonly key: string },
): Promise<boolean> {
  const { index } = first;
  const keyNames = namesOfKeys([table, index]);
  const seen = new Set<string | undefined>();
  let largest = 0;
  const offer = async (names: readonly ItemNames[]): Promise<void> => {
    const fresh = names.filter(({ sort }) => !seen.has(sort) && seen.add(sort));
    const found = await Promise.all(fresh.map((each) => fetchItem(context, table, keyOfNames(table.key, each))));
    const batch = found.filter((stored) => stored !== undefined);
    largest = Math.max(largest, ...batch.map(({ length }) => length));
    if (batch.length > 0) await inStep(context, () => first.offer(batch));
  };
  let limit = Math.min(wanted + 1, CANDIDATES.first);
  for (let cursor: string | undefined; ;) {
    const query = { ...asked, bucket: table.bucket, limit, cursor };
    const candidates = await advancing(context, () =>
      heldFor<KeyCandidates | undefined>(context, table, index, (reply) =>
        context.node.indexes.candidates(query, context.options("read"), reply),
      ),
    );
    if (candidates === undefined) return false;
    for (let at = 0; at < candidates.names.length;) {
      const { last } = first;
      if (last && candidates.follows(at, placeOf(table, index, attributesIn(last, keyNames)))) return true;
      const fitting = largest === 0 ? READS_AT_ONCE.first : Math.ceil(PAGE_BYTES_MAX / largest);
      const count = Math.min(fitting, READS_AT_ONCE.max, at < wanted ? wanted - at : at);
      await advancing(context, () => offer(candidates.names.slice(at, (at += count))));
    }
    if (candidates.cursor === null) return true;
    // The page is not complete, so a longer list of candidates is requested. It starts from the same place as the last
    // one, because a write may meanwhile have moved an item from beyond the shorter list into it, and continuing after
    // that list would miss the item. Only a list of the maximum length is continued by its cursor.
    if (limit === CANDIDATES.max) cursor = candidates.cursor;
    limit = Math.min(CANDIDATES.max, 4 * limit);
  }
}
