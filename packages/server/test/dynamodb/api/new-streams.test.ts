/** Writes beside the moment at which a table gets its stream, in virtual time. */
import { limits } from "@kvorum/core";
import { expect, test } from "vitest";
import { adding, VirtualTables } from "../virtual-tables.js";

const TABLE = "orders-01";
const STREAM = { label: "2023-11-14T22:13:20.000", viewType: "KEYS_ONLY", createdAtMs: 1_700_000_000_000 } as const;

const updates = (count: number): object[] => Array.from({ length: count }, (_, n) => adding(TABLE, `k${n}`));

async function recordsOf(tables: VirtualTables): Promise<unknown> {
  const iterator = await tables.call("GetShardIterator", {
    StreamArn: `arn:aws:dynamodb:local:000000000000:table/${TABLE}/stream/${STREAM.label}`,
    ShardId: "shardId-00000001700000000000-orders-0",
    ShardIteratorType: "TRIM_HORIZON",
  });
  return (await tables.call("GetRecords", iterator))["Records"];
}

test.each([
  ["writes", "enabled"],
  ["writes", "created with its table"],
  ["a transaction", "enabled"],
])("I477: has %s whose proposer was cut off while the stream was %s", async (what, how) => {
  const tables = new VirtualTables();
  const { cluster } = tables;
  if (how === "enabled") tables.define(TABLE);
  const catalog = tables.catalogAt("n3");
  for (const other of ["n1", "n2"]) cluster.cut("n3", other);
  // Gossip reaches n3 only some time after the requests.
  const { membership } = cluster.node("n3");
  const receive = membership.receive.bind(membership);
  membership.receive = () => {};
  tables.define(TABLE, { streams: [STREAM] });
  for (const other of ["n1", "n2"]) cluster.heal("n3", other);
  await tables.pass(limits.redialMaxMs);
  const calls =
    what === "writes"
      ? updates(30).map((update) => tables.begin("UpdateItem", update))
      : [tables.begin("TransactWriteItems", { TransactItems: updates(30).map((Update) => ({ Update })) })];
  await tables.pass(500);
  expect(catalog.find(TABLE)?.streams ?? []).toEqual([]);
  membership.receive = receive;
  expect(await tables.wait(Promise.all(calls))).toEqual(calls.map(() => ({})));
  await tables.pass(3_000);
  expect(await recordsOf(tables)).toHaveLength(30);
});
