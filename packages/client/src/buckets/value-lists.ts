/** The lists that have values: the entries of a bucket, and a range of a key's items. They are the same for both kinds of bucket. */
import { boundsProblem, cursorBehind, cursorBehindEntry, sharedLimits, type ListName } from "@kvorum/core/client";
import { KvorumError, ValidationError } from "../errors.js";
import { shownKey, type ItemKey } from "../base/key.js";
import type { ReadResult } from "../results/read-result.js";
import type { EntryPage, RangePage, Transport } from "../transports/transport.js";
import { startOf, withCursor, type WithCursor } from "./cursors.js";
import { errorAt } from "./error-at.js";
import { pagesOf, type AskPage } from "./lists.js";
import type { CursorOptions, KeysOptions, RangeOptions, UnreadableOptions } from "./options.js";
import { UnreadableItems } from "./unreadable.js";

/** What `entries` gives for each key, or in an ordered bucket for each item: its names, and what `get` would give. */
export type Listed<Found> = Found & ItemKey;

/** What `range` gives for each item: its sort key, and what `get` would give. */
export type Sorted<Found> = Found & { readonly sort: string };

/** The results of `entries`, `range` or `find`, for a `for await` loop. */
export type Listing<Result> = AsyncGenerator<Result, void> & {
  /** Reads the rest of the list into memory. It rejects if the loop would. */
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
  /** The owners of a key depend on its kind. */
  readonly consistent: boolean;
  /** Sends the request for a page of a range. Gives undefined if the bucket was deleted. */
  reading?<T>(key: string, send: () => Promise<T>): Promise<T | undefined>;
  /** Applies codec and resolver, as `get` does. */
  foundOf(key: ItemKey, read: ReadResult): Found | undefined | Promise<Found | undefined>;
}

/** One list with values. An `Item` is what its pages have for each result. */
export interface ValueList<Item> {
  /** Undefined if the node binds the cursors to the list, and checks them. */
  readonly name: ListName | undefined;
  /** Names the list in errors. */
  readonly place: string;
  /** The key of a range. Its items and results have only a sort key. */
  readonly key?: string;
  readonly ask: AskPage<Item>;
  /** Returns a function that computes the bare cursor behind the item. A result keeps it, so it must not keep the item's bytes. */
  behind(item: Item): () => string;
}

/** Lists the results behind `options.cursor`, each with its names and its own cursor. */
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
  // Each promise costs a tenth of what an item does, so there is only that of the `yield`.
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
  // A member closes the connection on a huge message.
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
  const { bucket, transport, consistent } = source;
  const { prefix = "", start, end, reverse = false } = options;
  const r = consistent ? undefined : options.r;
  // Checked here, because the wire would change half a surrogate pair, and has no room for huge texts.
  const problem = boundsProblem([prefix, start, end]);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  type Item = RangePage["items"][number];
  const list: ValueList<Item> = {
    name: ["range", bucket, key, prefix, reverse],
    place: shownKey(bucket, key),
    key,
    async ask(page, each) {
      const query = { prefix, start, end, reverse, r, ...page };
      const send = (): Promise<RangePage> => transport.range(bucket, key, query, { ...each, consistent });
      const found = await (source.reading?.(key, send) ?? send());
      return found === undefined ? [[], null] : [found.items, found.cursor];
    },
    behind:
      ({ sort }) =>
      () =>
        cursorBehind(new TextEncoder().encode(sort), reverse),
  };
  return resultsOf<Found, { readonly sort: string }, Item>(source, list, options);
}

/** A list or a watch does not name the kind of its keys, as a read does, so the node cannot refuse it (SPEC, I383). */
export function refuseOtherKind(consistent: boolean, { version }: ReadResult): void {
  if (consistent === (version !== undefined)) return;
  if (consistent) throw new KvorumError("kind-fixed", "the bucket is not consistent any more: it was deleted");
  throw new ValidationError(
    "bad-parameter",
    "the bucket is consistent: open it with consistentBucket, not with bucket or documents",
  );
}
