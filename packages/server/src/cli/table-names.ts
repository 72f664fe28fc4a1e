/** A bucket need not be created, so a command that takes a table's name for a bucket's would find nothing, and succeed. */
import { bucketProblem } from "@kvorum/core/checks";
import type { KvorumApi } from "./api.js";
import { TableStore } from "./bulk/tables/table-store.js";
import { usageError } from "./exit.js";

/** @throws CliError if a table that the token may read and list has the name, and no bucket */
export async function refuseTable(api: KvorumApi, name: string): Promise<void> {
  if (bucketProblem(name) !== undefined || !(await new TableStore(api, name).isMeant("export"))) return;
  throw usageError(
    `${name} is a table, not a bucket: use DynamoDB's API, or kvorum export without options for buckets. kvorum buckets lists the bucket of its items, as _table.${name.slice(0, 32)}.…`,
  );
}
