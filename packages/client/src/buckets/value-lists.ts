/** The lists that have values: the entries of a bucket, and a range of a key's items. They are the same for both kinds of bucket. */
import { boundsProblem, sharedLimits } from "@kvorum/core/client";
import { KvorumError, ValidationError } from "../errors.js";
import { itemKeyOf, shownKey, type ItemKey } from "../key.js";
import type { ReadResult } from "../read-result.js";
import type { RangePage, Transport } from "../transports/transport.js";
import { errorAt } from "./error-at.js";
import { paged, pagesOf } from "./lists.js";
import type { KeysOptions, RangeOptions } from "./options.js";

/** What `entries` gives for each key, or in an ordered bucket for each item: its names, and what `get` would give. */
export type Listed<Found> = Found & ItemKey;

/** What `range` gives for each item: its sort key, and what `get` would give. */
export type Sorted<Found> = Found & { readonly sort: string };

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

export async function* entriesOf<Found extends object>(
  source: ValueSource<Found>,
  options: KeysOptions,
): AsyncGenerator<Listed<Found>, void, undefined> {
  const { bucket, transport } = source;
  const { prefix = "" } = options;
  // A member closes the connection on a huge message.
  if (prefix.length > sharedLimits.orderedKeyBytesMax)
    throw new ValidationError("bad-parameter", `the prefix has ${prefix.length} characters, and no key is so long`);
  const listed = paged(bucket, options, async (page, each) => {
    const { entries, cursor } = await transport.listEntries(bucket, { prefix, ...page }, each);
    return [entries, cursor];
  });
  for await (const entry of listed) {
    const names = itemKeyOf(entry);
    const found = await foundOf(source, names, entry.read);
    if (found !== undefined) yield Object.assign(found, names);
  }
}

export async function* rangeOf<Found extends object>(
  source: ValueSource<Found>,
  key: string,
  options: Omit<RangeOptions<never>, "resolve">,
): AsyncGenerator<Sorted<Found>, void, undefined> {
  const { bucket, transport, consistent } = source;
  const { prefix, start, end, reverse } = options;
  const r = consistent ? undefined : options.r;
  // Checked here, because the wire would change half a surrogate pair, and has no room for huge texts.
  const problem = boundsProblem([prefix, start, end]);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  const pages = pagesOf(shownKey(bucket, key), options, async (page, each) => {
    const query = { prefix, start, end, reverse, r, ...page };
    const send = (): Promise<RangePage> => transport.range(bucket, key, query, { ...each, consistent });
    const found = await (source.reading?.(key, send) ?? send());
    return found === undefined ? [[], null] : [found.items, found.cursor];
  });
  // Each promise costs a tenth of what an item does, so there is only that of the `yield`.
  for await (const page of pages) {
    for (const { sort, read } of page) {
      options.signal?.throwIfAborted();
      const given = foundOf(source, { key, sort }, read);
      const found: (Found & { sort?: string }) | undefined = given instanceof Promise ? await given : given;
      if (found === undefined) continue;
      found.sort = sort;
      yield found as Sorted<Found>;
    }
  }
}

/** A list or a watch does not name the kind of its keys, as a read does, so the node cannot refuse it (SPEC, I383). */
export function refuseOtherKind(consistent: boolean, { version }: ReadResult): void {
  if (consistent === (version !== undefined)) return;
  if (consistent) throw new KvorumError("kind-fixed", "the bucket is not consistent any more: it was deleted");
  throw new ValidationError(
    "bad-parameter",
    "the bucket is consistent: open it with consistentBucket, not with bucket",
  );
}

function foundOf<Found extends object>(
  source: ValueSource<Found>,
  key: ItemKey,
  read: ReadResult,
): Found | undefined | Promise<Found | undefined> {
  const rethrow = (error: unknown): never => {
    throw errorAt(shownKey(source.bucket, key), error);
  };
  try {
    refuseOtherKind(source.consistent, read);
    const found = source.foundOf(key, read);
    return found instanceof Promise ? found.catch(rethrow) : found;
  } catch (error) {
    return rethrow(error);
  }
}
