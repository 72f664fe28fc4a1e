/**
 * Some requests, such as listing conflicts, may leave out the bucket. If the caller has permissions on only one name,
 * the request is then about that name. But the name may be either a bucket's or a DynamoDB table's, and this file
 * decides which.
 */
import type { Scope } from "../../access/rights.js";
import { ok } from "../../base/failure.js";
import { conflictsIfKnown } from "../../quorum/partial-lists.js";
import type { ConflictQuery, ConflictViews, NodeApi, Reply } from "../api/api.js";

/**
 * Replies with the bucket that a request is about, or with undefined for all buckets. Normally that is `bucket`, which
 * comes from the request or from the caller's permissions. `tableBucket` is set if a DynamoDB table has the same name
 * as `bucket`, and is the bucket with that table's items. If a bucket called `bucket` exists, it wins, as on the
 * command line. Otherwise the table's bucket is meant.
 */
export function findBucketMeant(
  api: Pick<NodeApi, "listBuckets">,
  { bucket, tableBucket }: Scope,
  timeoutMs: number,
  reply: Reply<string | undefined>,
): void {
  if (tableBucket === undefined) return reply(ok(bucket));
  api.listBuckets(timeoutMs, (listed) =>
    reply(listed.ok ? ok(listed.value.some(({ name }) => name === bucket) ? bucket : tableBucket) : listed),
  );
}

export function listConflictsIn(
  api: Pick<NodeApi, "listBuckets" | "listConflicts">,
  scope: Scope,
  query: ConflictQuery,
  timeoutMs: number,
  reply: Reply<ConflictViews>,
): void {
  const listed: Reply<ConflictViews> = (page) => reply(page.ok ? conflictsIfKnown(page.value) : page);
  findBucketMeant(api, scope, timeoutMs, (meant) =>
    meant.ok
      ? api.listConflicts({ ...query, ...(meant.value && { bucket: meant.value }) }, timeoutMs, listed)
      : reply(meant),
  );
}
