/**
 * Lists a bucket's keys and other results page by page. The next page is requested only when the program has consumed
 * the previous one, so that a long list need not fit into memory.
 */
import { sharedLimits } from "@kvorum/core/client";
import type { CallOptions as RawCallOptions } from "../port/request-options.js";
import type { PageQuery, Transport } from "../port/transport.js";
import { msOf } from "../base/durations.js";
import { at } from "../base/error-at.js";
import { taken } from "../options/known-options.js";
import { checkOptions } from "../options/option-check.js";
import type { KeysOptions, ListOptions } from "../options/buckets.js";

/** A key that has several concurrent versions (siblings), as the list of conflicts reports it. */
export interface Conflict {
  readonly bucket: string;
  readonly key: string;
  /** The item's sort key, if the bucket is ordered. */
  readonly sort?: string | undefined;
  readonly siblings: number;
  /**
   * When the conflict arose, that is, when the second oldest of the key's current versions (counting a conflicting
   * delete) was written, in milliseconds since the epoch.
   */
  readonly since: number;
}

export type AskPage<T> = (
  page: PageQuery,
  options: RawCallOptions,
) => Promise<readonly [readonly T[], cursor: string | null, count?: number | undefined]>;

/**
 * Yields the pages of a list, and requests each when the previous one is consumed. `timeout` applies to each page. If a
 * page cannot be read, the list ends with an error, so it never silently omits anything.
 *
 * `place` names the list in errors. `cursor` is where the first page starts. `given` returns how many results the
 * program has received so far. It is needed for `limit` if the caller skips some items of the pages.
 */
export async function* pagesOf<T>(
  place: string,
  { limit, pageSize = sharedLimits.listLimitDefault, timeout, signal }: KeysOptions,
  ask: AskPage<T>,
  cursor?: string,
  given?: () => number,
): AsyncGenerator<readonly T[], void, undefined> {
  const wanted = Math.floor(limit ?? Infinity);
  for (let left = wanted, isNextStep = false; left > 0; isNextStep = true) {
    signal?.throwIfAborted();
    const asking = ask({ limit: Math.min(left, pageSize), cursor }, { timeoutMs: msOf(timeout), signal, isNextStep });
    const [items, next] = await at(place, asking);
    yield items.slice(0, left);
    if (next === null) return;
    cursor = next;
    left = given === undefined ? left - items.length : wanted - given();
  }
}

async function* paged<T>(place: string, options: KeysOptions, ask: AskPage<T>): AsyncGenerator<T, void, undefined> {
  for await (const page of pagesOf(place, options, ask)) {
    for (const item of page) {
      options.signal?.throwIfAborted();
      yield item;
    }
  }
}

export async function* keysOf(
  transport: Transport,
  bucket: string,
  options: KeysOptions,
): AsyncGenerator<string, void, undefined> {
  checkOptions(taken("keys", options));
  // Truncate an overlong prefix, because a member would close the connection on such a large message. What remains is
  // still longer than any key, so the result is the same.
  const prefix = options.prefix?.slice(0, sharedLimits.orderedKeyBytesMax + 1) ?? "";
  yield* paged(bucket, options, async (page, each) => {
    const { keys, cursor } = await transport.listKeys(bucket, { prefix, ...page }, each);
    return [keys, cursor];
  });
}

/**
 * Lists the keys that have several concurrent versions, as reported by the members that can be reached. With `deletes`,
 * it also lists the keys whose only value conflicts with a concurrent delete. The list may still contain a key that was
 * resolved a moment ago.
 */
export async function* conflictsOf(
  transport: Transport,
  bucket: string | undefined,
  options: ListOptions,
  deletes?: boolean,
): AsyncGenerator<Conflict, void, undefined> {
  checkOptions(taken("conflicts", options));
  yield* paged(bucket ?? "conflicts", options, async (page, each) => {
    const { conflicts, cursor } = await transport.listConflicts({ bucket, deletes, ...page }, each);
    return [conflicts, cursor];
  });
}
