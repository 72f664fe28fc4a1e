/**
 * Reads the stored items for a Query or a Scan from the table or from one of its indexes, in the order of the response,
 * a batch at a time.
 */
import type { IndexQuery, ItemPage, PageQuery, Reply } from "@kvorum/core";
import type { KeyRange } from "../../model/expressions/key-condition.js";
import { indexIdOf } from "../../model/items/index-keys.js";
import { namesOfKey } from "../../model/items/keys.js";
import { PAGE_BYTES_MAX } from "../../model/limits.js";
import { boundsOf, only } from "../../model/pages/bounds.js";
import { FirstInIndex } from "../../model/pages/first-in-index.js";
import type { Selection } from "../../model/pages/selection.js";
import { isGlobal, type Index } from "../../model/table.js";
import { keyText } from "../../model/values/keys.js";
import { storedIn } from "../../catalog/page-items.js";
import { heldFor, advancing } from "../items/holding.js";
import type { Context } from "../operation.js";
import { inStep } from "../steps.js";
import { fillFromCandidates, placeOf } from "./local-index.js";

type Batches = AsyncIterable<readonly Uint8Array[]>;
/** Returns how many items the next batch should ask for: normally as many as the page being filled can still take. */
type Room = () => number;

const BATCH_ITEMS_MAX = 1_000;

export function storedItems(context: Context, selection: Selection, room: Room): Batches {
  const { index, range, isConsistent } = selection;
  if (index === undefined)
    return range === undefined ? scanned(context, selection, room) : ranged(context, selection, range, room);
  if (isGlobal(index)) return indexed(context, selection, index, room);
  // Every Scan of a local index reads the table itself. A strongly consistent Scan has to, because the owners can
  // guarantee a complete list of an index's items only for one partition key, and an eventually consistent one must
  // return the items in the same order. The index may leave most items out, so each batch asks for more items than the
  // one before, up to `BATCH_ITEMS_MAX`.
  let batchCount = 0;
  if (range === undefined) return scanned(context, selection, () => room() * 4 ** batchCount++);
  return isConsistent ? sortedNow(context, selection, index, range) : indexed(context, selection, index, room);
}

function ranged(context: Context, selection: Selection, { hash, equal, last }: KeyRange, room: Room): Batches {
  const { table, startKey, isReverse } = selection;
  const [key = "", sort] = [...hash, ...equal].map(keyText);
  const bounds = sort === undefined ? boundsOf(last) : only(sort);
  const after = startKey && namesOfKey(table.key, startKey).sort;
  return batches(context, selection, room, (query, reply) =>
    context.node.ranges.range(
      { ...query, ...bounds, key, reverse: isReverse, after: query.cursor === undefined ? after : undefined },
      context.options("read"),
      reply,
    ),
  );
}

function scanned(context: Context, selection: Selection, room: Room): Batches {
  const { table, startKey, segment } = selection;
  const after = startKey && namesOfKey(table.key, startKey);
  return batches(context, selection, room, (query, reply) =>
    context.node.ranges.scan(
      { ...query, segment, after: query.cursor === undefined ? after : undefined },
      context.options("read"),
      reply,
    ),
  );
}

function queryOf(
  { table, range, startKey, segment, isReverse }: Selection,
  index: Index,
): Omit<IndexQuery, "bucket" | "limit"> {
  const equal = range === undefined ? [] : [...range.hash, ...range.equal].map(keyText);
  const key = isGlobal(index) ? undefined : equal[0];
  const after = startKey && placeOf(table, index, startKey);
  return { index: indexIdOf(index), equal, key, ...boundsOf(range?.last), reverse: isReverse, segment, after };
}

function indexed(context: Context, selection: Selection, index: Index, room: Room): Batches {
  const { after, ...asked } = queryOf(selection, index);
  return batches(context, selection, room, (query, reply) =>
    context.node.indexes.query(
      { ...query, ...asked, after: query.cursor === undefined ? after : undefined },
      context.options("read"),
      reply,
    ),
  );
}

/**
 * The items of a strongly consistent Query of a local index. The owners list the items that may be in the range, and
 * each is read and sorted by its current index key. If that list may be incomplete, all items of the partition key are
 * read instead.
 */
async function* sortedNow(context: Context, selection: Selection, index: Index, range: KeyRange): Batches {
  const { key = "", ...query } = queryOf(selection, index);
  let first = new FirstInIndex(selection, index, range);
  if (await fillFromCandidates(context, selection, first, { ...query, key })) return yield first.items;
  first = new FirstInIndex(selection, index, range);
  const whole = { ...selection, startKey: undefined, isReverse: false };
  for await (const batch of ranged(context, whole, { hash: range.hash, equal: [] }, () => Infinity))
    await inStep(context, () => first.offer(batch));
  yield first.items;
}

async function* batches(
  context: Context,
  { table, index }: Selection,
  room: Room,
  ask: (query: PageQuery, reply: Reply<ItemPage>) => void,
): Batches {
  for (let cursor: string | null | undefined; cursor !== null;) {
    const limit = Math.min(room(), BATCH_ITEMS_MAX);
    const query: PageQuery = {
      bucket: table.bucket,
      limit,
      bytesMax: PAGE_BYTES_MAX,
      cursor,
      orFewer: table.isAvailable && context.needsQuorum !== true,
    };
    const page = await advancing(context, () => heldFor<ItemPage>(context, table, index, (reply) => ask(query, reply)));
    cursor = page.cursor;
    yield await advancing(context, () => storedIn(context.primitives, page.items));
  }
}
