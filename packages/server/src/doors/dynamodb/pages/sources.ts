/** Where the items of a Query or a Scan come from. Each source gives stored items in order, a batch at a time. */
import type { ItemPage, PageItem, PageQuery, Reply } from "@kvorum/core";
import type { KeyRange } from "../../../dynamodb/expressions/key-condition.js";
import { indexIdOf, indexKeyOf } from "../../../dynamodb/items/index-keys.js";
import { namesOfKey } from "../../../dynamodb/items/keys.js";
import { decodeItem } from "../../../dynamodb/items/stored.js";
import { PAGE_BYTES_MAX } from "../../../dynamodb/limits.js";
import { boundsOf, only } from "../../../dynamodb/pages/bounds.js";
import { FirstInIndex } from "../../../dynamodb/pages/first-in-index.js";
import type { Selection } from "../../../dynamodb/pages/selection.js";
import { isGlobal, type Index } from "../../../dynamodb/table.js";
import { keyText } from "../../../dynamodb/values/keys.js";
import { storedIn } from "../../../tables/page-items.js";
import { heldFor, advancing } from "../items/holding.js";
import type { Context } from "../operation.js";
import { inStep } from "../steps.js";

type Batches = AsyncIterable<readonly Uint8Array[]>;
/** How many more items the reader can use. */
type Room = () => number;

const BATCH_ITEMS_MAX = 1_000;

export function storedItems(context: Context, selection: Selection, room: Room): Batches {
  const { index, range, isConsistent } = selection;
  if (index === undefined)
    return range === undefined ? scanned(context, selection, room) : ranged(context, selection, range, room);
  if (isGlobal(index)) return indexed(context, selection, index, room);
  // The members' indexes may lack a recent write, so a consistent read of a local index cannot use them. Its scans never
  // do: they must have one order, whether they are consistent or not.
  if (range === undefined) return scanned(context, selection, () => Infinity);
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

function indexed(context: Context, selection: Selection, index: Index, room: Room): Batches {
  const { table, range, startKey, segment, isReverse } = selection;
  const equal = range === undefined ? [] : [...range.hash, ...range.equal].map(keyText);
  const after = startKey && { ...namesOfKey(table.key, startKey), indexKey: indexKeyOf(index.key, startKey) ?? [] };
  const asked = { index: indexIdOf(index), equal, ...boundsOf(range?.last), reverse: isReverse, segment };
  return batches(
    context,
    selection,
    room,
    (query, reply) =>
      context.node.indexes.query(
        { ...query, ...asked, after: query.cursor === undefined ? after : undefined },
        context.options("read"),
        reply,
      ),
    // Each sibling has an entry too, but the item is only where its merged value belongs.
    (merged, { indexKey }) => JSON.stringify(indexKeyOf(index.key, decodeItem(merged))) === JSON.stringify(indexKey),
  );
}

/** Reads all items of the partition key, and keeps those that come first in the index. */
async function* sortedNow(context: Context, selection: Selection, index: Index, range: KeyRange): Batches {
  const first = new FirstInIndex(selection, index, range);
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
  isShownAt?: (merged: Uint8Array, item: PageItem) => boolean,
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
    yield await advancing(context, () => storedIn(context.primitives, page.items, isShownAt));
  }
}
