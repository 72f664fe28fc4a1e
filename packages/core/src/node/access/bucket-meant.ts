/**
 * Resolves which bucket a request is about if it names none, and the caller's permissions cover a single name that may
 * be either a bucket's or a DynamoDB table's.
 */
import type { Scope } from "../../access/rights.js";
import { ok } from "../../base/failure.js";
import { conflictsIfKnown } from "../../quorum/partial-lists.js";
import type { ConflictQuery, ConflictViews, NodeApi, Reply } from "../api/api.js";

/**
 * Replies with the bucket that a request's scope means, or with undefined for all buckets. If the name could be a
 * bucket or a table, an existing bucket with that name wins, as on the command line. Otherwise the table's bucket is
 * meant.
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
