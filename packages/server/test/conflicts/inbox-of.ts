import type { useServedNodes } from "../dynamodb/served.js";
import { S } from "../dynamodb/virtual-tables.js";

/** Makes an available table. `decide` adds a version to its only item, unless it gets a context. */
export async function inboxOf(served: ReturnType<typeof useServedNodes>, more: object = {}) {
  const TableName = await served.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }], ...more });
  const { bucket } = (await (await served.rest("GET", `/v1/tables/${TableName}`)).json()) as { bucket: string };
  const Key = { pk: S("ada"), sk: S("1") };
  const decide = (attributes: object, context: string | null = null) => {
    const value = JSON.stringify({ ...Key, ...attributes });
    return served.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context, value });
  };
  return { TableName, bucket, Key, decide };
}
