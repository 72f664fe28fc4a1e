/** Which bucket a request is about if its caller has rights on a single name, which may be a table's. */
import type { Scope } from "../../access/rights.js";
import { ok } from "../../base/failure.js";
import { conflictsIfKnown } from "../../quorum/partial-lists.js";
import type { ConflictQuery, ConflictViews, NodeApi, Reply } from "../api/api.js";

/** As on the command line, a bucket with the table's name goes first. Undefined stands for all buckets. */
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
