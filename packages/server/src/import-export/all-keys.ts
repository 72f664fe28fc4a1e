/** Lists all keys of a bucket, or all items of an ordered bucket, page by page. */
import type { ItemKey } from "@kvorum/client";
import { limits } from "@kvorum/core/checks";
import type { KvorumApi } from "../rest-client/api.js";
import type { BulkBucket } from "./store.js";

/**
 * Yields the bucket's keys that begin with `prefix`. In an ordered bucket, where one key holds many items, it yields
 * each item's key and sort key.
 * @throws CliError if a page cannot be read. The keys that were yielded before are then not the whole list.
 */
export async function* allKeys(
  api: KvorumApi,
  bucket: Pick<BulkBucket, "name" | "isOrdered">,
  prefix?: string,
): AsyncGenerator<ItemKey> {
  const items = bucket.isOrdered || undefined;
  let cursor: string | null = null;
  do {
    const page = await api.keys(bucket.name, { prefix, items, limit: limits.listLimitDefault, cursor });
    yield* page.keys.map((key, at) => ({ key, sort: page.sorts?.[at] }));
    cursor = page.cursor;
  } while (cursor !== null);
}
