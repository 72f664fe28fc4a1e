/** People know a table and its items by other names than those under which they are stored. */
import { bucketProblem } from "@kvorum/core/checks";
import type { KvorumApi } from "./api.js";
import { usageError } from "./exit.js";
import { segment } from "./http/paths.js";
import { jsonOf } from "./http/replies.js";
import type { Name } from "./inbox/inbox-api.js";

/** The names that the user wrote. */
export function readableName(name: Name): Name {
  const { table } = name;
  return table === undefined ? name : { bucket: table.name, key: table.key, sort: table.sort };
}

/**
 * A bucket need not be created, so a command that takes a table's name for a bucket's would find nothing, and succeed.
 * @throws CliError if a table has the name, and the list of buckets shows that no bucket has it
 */
export async function refuseTable(api: KvorumApi, name: string): Promise<void> {
  const bucket = await bucketMeant(api, name);
  if (bucket === name) return;
  throw usageError(
    `${name} is a table, not a bucket: use DynamoDB's API, or kvorum export without options for buckets. Its items can be read in the bucket ${bucket}`,
  );
}

/** The bucket of a table's items, if only a table has the name; otherwise the name. */
export async function bucketMeant({ http }: KvorumApi, name: string): Promise<string> {
  if (bucketProblem(name) !== undefined) return name;
  const table = await http.send({ method: "GET", path: `/v1/tables/${segment(name)}` });
  // Also a node of an earlier release says 404.
  const bucket = table.status === 200 ? jsonOf(table)["bucket"] : undefined;
  if (typeof bucket !== "string") return name;
  const list = await http.send({ method: "GET", path: "/v1/buckets" });
  const mayBeBucket =
    list.status !== 200 || (jsonOf(list)["buckets"] as { name: string }[]).some((each) => each.name === name);
  return mayBeBucket ? name : bucket;
}
