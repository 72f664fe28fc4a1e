/** A table that is used as a queue. */
import { expect, it, vi } from "vitest";
import { N, S, VirtualTables } from "../virtual-tables.js";

it.each([false, true])("I563: a Query reads no deleted items (available: %s)", async (isAvailable) => {
  const tables = new VirtualTables();
  const TableName = "queue";
  tables.define(TableName, {
    isAvailable,
    key: { hash: [{ name: "pk", type: "S" }], range: [{ name: "sk", type: "N" }] },
  });
  const keys = Array.from({ length: 101 }, (_, at) => ({ pk: S("q"), sk: N(at) }));
  await tables.wait(Promise.all(keys.map((Item) => tables.begin("PutItem", { TableName, Item }))));
  await tables.wait(Promise.all(keys.toSpliced(50, 1).map((Key) => tables.begin("DeleteItem", { TableName, Key }))));
  await tables.pass(500);
  const reads = [...tables.cluster.members.values()].map(({ storage }) => vi.spyOn(storage, "peek"));
  const query = { TableName, KeyConditionExpression: "pk = :q", ExpressionAttributeValues: { ":q": S("q") }, Limit: 1 };
  for (const ScanIndexForward of [true, false])
    expect(await tables.call("Query", { ...query, ScanIndexForward })).toMatchObject({ Items: [keys[50]] });
  expect(reads.flatMap(({ mock }) => mock.calls).length).toBeLessThan(10);
});
