/**
 * Implements the lists that return values: a bucket's `entries`, and the `range` of a collection. `find` decodes its
 * results here too. Eventually and strongly consistent buckets share this code.
 */
import { boundsProblem, cursorBehind, cursorBehindEntry, sharedLimits, type ListName } from "@kvorum/core/client";
import { KvorumError, ValidationError } from "../base/errors.js";
import { shownKey, type ItemKey } from "../base/key.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { EntryPage, RangePage, Transport } from "../port/transport.js";
import { startOf, withCursor, type WithCursor } from "./cursors.js";
import { errorAt } from "../base/error-at.js";
import { pagesOf, type AskPage } from "./lists.js";
import type { CursorOptions, KeysOptions, RangeOptions, UnreadableOptions } from "../options/buckets.js";
import { UnreadableItems } from "./unreadable.js";

/**
 * What `entries` yields for each key, or in an ordered bucket for each item: its `key` and `sort`, and what `get` would
 * return.
 */
export type Listed<Found> = Found & ItemKey;

/** What `range` yields for each item: its sort key, and what `get` would return. */
export type Sorted<Found> = Found & { readonly sort: string };

/** The results of `entries`, `range` or `find`, for a `for await` loop. */
export type Listing<Result> = AsyncGenerator<Result, void> & {
  /** Reads the rest of the list into memory. It rejects with any error that a `for await` loop would throw. */
  toArray(): Promise<Result[]>;
};

export function listing<Result>(results: AsyncGenerator<Result, void>): Listing<Result> {
  const toArray = async (): Promise<Result[]> => {
    const all: Result[] = [];
    for await (const result of results) all.push(result);
    return all;
  };
  return Object.assign(results, { toArray });
}

export interface ValueSource<Found extends object> {
  readonly bucket: string;
  readonly transport: Transport;
  /**
   * Whether the bucket is strongly consistent. Routing and cursors need this, because it is part of the ID that a key
   * is hashed by, and so decides which members own the key.
   */
  readonly consistent: boolean;
  /**
   * Runs `send`, the request for one page of a range of `key`. Only strongly consistent buckets have this method. A new
   * bucket is eventually consistent, so at the client's first use of the bucket, this first changes that setting if
   * necessary. It resolves with undefined if the bucket has been deleted since that first use.
   */
  reading?<T>(key: string, send: () => Promise<T>): Promise<T | undefined>;
  /**
   * Turns the read of one key into a result, by applying the bucket's codec and resolver as `get` does. It returns
   * undefined if the key has no value, and the list then skips that key.
   */
  foundOf(key: ItemKey, read: ReadResult): Found | undefined | Promise<Found | undefined>;
}

/**
 * Describes one list with values: how to request its pages, and how to compute its cursors. `Item` is the type of the
 * entries in its pages.
 */
export interface ValueList<Item> {
  /**
   * The parameters that identify the list. Each cursor has a checksum of them, so that it is rejected in another list.
   * A range's `start` and `end` are not among them, because they may change from page to page. `name` is undefined for
   * a find, whose cursors the node creates and checks.
   */
  readonly name: ListName | undefined;
  /** The bucket, or the bucket and key, with which the messages of this list's errors begin. */
  readonly place: string;
  /** For a range, the key whose items it lists. The items and results of a range have only a sort key. */
  readonly key?: string;
  readonly ask: AskPage<Item>;
  /**
   * Returns a function that computes the position for continuing the list after `item`: a cursor without the checksum
   * of the list's parameters. It is a function because most cursors are never read, and need not be computed. The
   * result that the program gets keeps the function, so it must not reference the item's bytes, or they would stay in
   * memory.
   */
  behind(item: Item): () => string;
}

/**
 * Yields the decoded results of a list, starting after `options.cursor`. Each has its key or sort key, and its own
 * cursor. An item that cannot be decoded or resolved is skipped, and is reported to `onUnreadable`, or else by an error
 * at the end of the list.
 */
export async function* resultsOf<
  Found extends object,
  Names,
  Item extends Partial<ItemKey> & { readonly read: ReadResult },
>(
  source: ValueSource<Found>,
  list: ValueList<Item>,
  options: KeysOptions & CursorOptions & UnreadableOptions,
): AsyncGenerator<Found & Names & WithCursor, void, undefined> {
  let count = 0;
  const unreadable = new UnreadableItems(options);
  const pages = pagesOf(list.place, options, list.ask, startOf(list.name, options.cursor), () => count);
  // In this loop, await a result only if it really is a promise, because an `await` for each item slows down long
  // lists.
  for await (const page of pages) {
    for (const item of page) {
      options.signal?.throwIfAborted();
      const { key = list.key as string, sort } = item;
      const names = sort === undefined ? { key } : { key, sort };
      let found: (Found & { key?: string; sort?: string }) | undefined;
      try {
        refuseOtherKind(source.consistent, item.read);
        const given = source.foundOf(names, item.read);
        found = given instanceof Promise ? await given : given;
      } catch (error) {
        await unreadable.add(names, errorAt(shownKey(source.bucket, names), error));
      }
      if (found === undefined) continue;
      if (list.key === undefined) found.key = key;
      if (sort !== undefined) found.sort = sort;
      count++;
      yield withCursor(found as Found & Names, list.name, list.behind(item));
    }
  }
  unreadable.throwIfAny();
}

export function entriesOf<Found extends object>(
  source: ValueSource<Found>,
  options: KeysOptions & CursorOptions & UnreadableOptions,
): AsyncGenerator<Listed<Found> & WithCursor, void, undefined> {
  const { bucket, transport, consistent } = source;
  const { prefix = "" } = options;
  // Reject an overlong prefix here, because it could make the message so large that a member closes the connection.
  if (prefix.length > sharedLimits.orderedKeyBytesMax)
    throw new ValidationError(
      "bad-parameter",
      `the prefix has ${prefix.length} characters, which is longer than any key can be`,
    );
  type Entry = EntryPage["entries"][number];
  const list: ValueList<Entry> = {
    name: ["entries", bucket, prefix],
    place: bucket,
    async ask(page, each) {
      const { entries, cursor } = await transport.listEntries(bucket, { prefix, ...page }, each);
      return [entries, cursor];
    },
    behind:
      ({ key, sort }) =>
      () =>
        cursorBehindEntry(transport.primitives, bucket, { key, sort }, consistent),
  };
  return resultsOf<Found, ItemKey, Entry>(source, list, options);
}

export function rangeOf<Found extends object>(
  source: ValueSource<Found>,
  key: string,
  options: Omit<RangeOptions<never>, "resolve">,
): AsyncGenerator<Sorted<Found> & WithCursor, void, undefined> {
  return resultsOf<Found, { readonly sort: string }, RangeItem>(source, rangeList(source, key, options), options);
}

type RangeItem = RangePage["items"][number];

export function rangeList(
  source: ValueSource<object>,
  key: string,
  options: Omit<RangeOptions<never>, "resolve">,
): ValueList<RangeItem> {
  const { bucket, transport, consistent } = source;
  const { prefix = "", start, end, reverse = false } = options;
  const r = consistent ? undefined : options.r;
  // Reject bounds that are not valid sort keys here, and do not leave that to the node. Encoding a bound as UTF-8 would
  // silently change a lone surrogate, and an overlong bound might not fit into a message.
  const problem = boundsProblem([prefix, start, end]);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return {
    name: ["range", bucket, key, prefix, reverse],
    place: shownKey(bucket, key),
    key,
    async ask(page, each) {
      const query = { prefix, start, end, reverse, r, ...page };
      const send = (): Promise<RangePage> => transport.range(bucket, key, query, { ...each, consistent });
      const found = await (source.reading?.(key, send) ?? send());
      return found === undefined ? [[], null] : [found.items, found.cursor, found.count];
    },
    behind:
      ({ sort }) =>
      () =>
        cursorBehind(new TextEncoder().encode(sort), reverse),
  };
}

/**
 * Throws if an item of a list or a watch comes from another kind of bucket than the program has opened. Only strongly
 * consistent values have a `version`. Unlike a get, a list or a watch does not tell the node which kind it expects, so
 * the node cannot reject the request (I383).
 */
export function refuseOtherKind(consistent: boolean, { version }: ReadResult): void {
  if (consistent === (version !== undefined)) return;
  if (consistent) throw new KvorumError("kind-fixed", "the bucket is not consistent any more: it was deleted");
  throw new ValidationError(
    "bad-parameter",
    "the bucket is consistent: open it with consistentBucket, not with bucket or documents",
  );
}
