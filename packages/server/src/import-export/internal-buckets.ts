/** Keeps `import` and `restore --bucket` out of Kvorum's internal buckets (I1174). */
import { LOCKS_BUCKET } from "@kvorum/client/internal";
import { isTableBucket, SYSTEM_BUCKET } from "@kvorum/core/checks";
import { usageError } from "../terminal/exit.js";

/** @throws CliError for the system bucket, the bucket of locks, and the buckets of DynamoDB tables */
export function refuseInternal(bucket: string): void {
  if (bucket === SYSTEM_BUCKET)
    throw usageError(`${bucket} belongs to the cluster itself, and is restored only with it`);
  if (isTableBucket(bucket)) throw usageError(`${bucket} belongs to a table: give the table's name with --table`);
  if (bucket !== LOCKS_BUCKET) return;
  throw usageError(
    `${bucket} holds locks, which cannot be restored or imported: a lock that is in use could get a second holder. ` +
      "Programs take their locks again by themselves",
  );
}
