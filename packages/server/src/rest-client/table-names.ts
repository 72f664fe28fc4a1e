/**
 * Translates between the names by which users know a DynamoDB table and its items, and the bucket and keys under which
 * they are stored.
 */
import type { TableName } from "../conflicts/table-items.js";
import { isName } from "../dynamodb/model/limits.js";
import type { KvorumApi } from "./api.js";
import { CliError, usageError } from "../terminal/exit.js";
import { query, segment } from "./paths.js";
import { expect, jsonOf } from "./replies.js";

export interface Name {
  readonly bucket: string;
  readonly key: string;
  readonly sort?: string | undefined;
  /**
   * For an item of a DynamoDB table: the table's name and the item's key values, as users know them. `bucket`, `key`
   * and `sort` are then the internal names under which the item is stored, which requests need, and in which numbers
   * and bytes are encoded.
   */
  readonly table?: TableName | undefined;
}

/**
 * The bucket, key and sort key to show to the user. For an item of a DynamoDB table, these are the table's name and the
 * item's key values, instead of the internal names under which it is stored.
 */
export function readableName(name: Name): Name {
  const { table } = name;
  return table === undefined ? name : { bucket: table.name, key: table.key, sort: table.sort };
}

/**
 * Refuses a DynamoDB table's name where a bucket is expected. Buckets need not be created, so the command would
 * otherwise find an empty bucket, and succeed.
 * @throws CliError if a table has the name, and the list of buckets shows that no bucket has it
 */
export async function refuseTable(api: KvorumApi, name: string): Promise<void> {
  const bucket = await bucketMeant(api, name);
  if (bucket === name) return;
  throw usageError(
    `${name} is a table, not a bucket: use DynamoDB's API, or kvorum export without options for buckets. Its items can be read in the bucket ${bucket}`,
  );
}

export interface NamedTable {
  /** The internal bucket that stores the table's items. */
  readonly bucket: string;
  /** Whether a bucket has the same name as the table; undefined if the token may not list the buckets. */
  readonly hasNamesake: boolean | undefined;
}

/**
 * Looks up a DynamoDB table by its name. Undefined if there is none, or if the token may not see it. Also undefined if
 * too few members respond to tell, provided that a bucket may have that name.
 */
export async function tableNamed(api: KvorumApi, name: string): Promise<NamedTable | undefined> {
  const bucket = await bucketOfTable(api, name).catch(async (error: unknown) => {
    // If no majority of the members responds, the node cannot tell whether the table exists. That does not matter if a
    // bucket may have the name, because the bucket takes precedence.
    const isUnknown = error instanceof CliError && error.problem.type === "urn:kvorum:quorum-not-met";
    if (isUnknown && (await hasBucket(api, name)) !== false) return undefined;
    throw error;
  });
  if (bucket === undefined) return undefined;
  return { bucket, hasNamesake: await hasBucket(api, name) };
}

/** Whether the list of buckets has this name. Undefined if the token may not list the buckets. */
async function hasBucket({ http }: KvorumApi, name: string): Promise<boolean | undefined> {
  const list = await http.send({ method: "GET", path: "/v1/buckets" });
  if (list.status === 403) return undefined;
  const { buckets } = jsonOf(expect(list, 200)) as { buckets: { name: string }[] };
  return buckets.some((each) => each.name === name);
}

/**
 * The bucket that a user means by `name`: the internal bucket of a table if only a table has that name, and otherwise
 * `name` itself. If the token may not list the buckets, one of them might have the name, so it stays as it is.
 */
export async function bucketMeant(api: KvorumApi, name: string): Promise<string> {
  const table = await tableNamed(api, name);
  return table?.hasNamesake === false ? table.bucket : name;
}

/**
 * Translates the names that a user has typed into those under which the data is stored. If `name.bucket` names a
 * DynamoDB table, and the list of buckets shows that no bucket has that name, the result has the table's internal
 * bucket, and the item's key as the node encodes it. Otherwise the names stay as they are.
 */
export async function namesMeant(api: KvorumApi, name: Name): Promise<Name> {
  const bucket = await bucketMeant(api, name.bucket);
  if (bucket === name.bucket) return name;
  const typed = { key: name.key, sort: name.sort };
  const reply = await api.http.send({ method: "GET", path: `/v1/tables/${segment(name.bucket)}${query(typed)}` });
  const { key, sort } = jsonOf(expect(reply, 200)) as { key: string; sort?: string };
  if (sort === undefined) throw usageError(`the table ${name.bucket} has a sort key: give its value with --sort`);
  return { bucket, key, sort: sort || undefined, table: { name: name.bucket, ...typed } };
}

/**
 * The internal bucket that stores the items of the DynamoDB table `name`. Undefined after any error response but 503,
 * as when there is no such table, or the token may not see it.
 * @throws CliError if the node responds with 503, as when it is overloaded or reaches no majority. A command would
 * otherwise take a table's name for that of an empty bucket.
 */
export async function bucketOfTable({ http }: KvorumApi, name: string): Promise<string | undefined> {
  if (!isName(name)) return undefined;
  const table = await http.send({ method: "GET", path: `/v1/tables/${segment(name)}` }).catch((error: unknown) => {
    // The response did not come from a node. Ignore that here, because the command's own request will report the wrong
    // URL.
    if (error instanceof CliError && error.problem.type === "urn:kvorum:not-kvorum") return undefined;
    throw error;
  });
  const isAnswer = table !== undefined && [200, 503].includes(table.status);
  const bucket = isAnswer ? jsonOf(expect(table, 200))["bucket"] : undefined;
  return typeof bucket === "string" ? bucket : undefined;
}
