/** I1014: the secondary indexes of an available table, when two owners of an item have different siblings and no repair has run. */
import { expect, it } from "vitest";
import { adding, at, N, S, setting, VirtualTables } from "../virtual-tables.js";

const NODES = ["n1", "n2", "n3"];
const key = { hash: [{ name: "n", type: "N" }], range: [] } as const;
const projection = { type: "ALL", attributes: [] } as const;
const byN = { name: "byN", id: "byN", key, projection, capacity: {}, status: "ACTIVE" } as const;

/** The item has the number 10. Then n1 and n2 each take one update, while no member reaches another. Afterwards they are the read quorum. */
async function apart(first: object, second: object, hints = false) {
  const tables = new VirtualTables(3, { hints, antiEntropy: false });
  const { cluster } = tables;
  tables.define("scores", { isAvailable: true, globalIndexes: [byN] });
  await tables.call("PutItem", { TableName: "scores", Item: { pk: S("a"), n: N(10) } });
  await tables.pass(100);
  const pairs = NODES.flatMap((a) => NODES.filter((b) => a < b).map((b) => [a, b] as const));
  for (const [a, b] of pairs) cluster.cut(a, b);
  cluster.timeline.run(10_000);
  expect([await tables.call("UpdateItem", first), await tables.call("UpdateItem", second, { at: "n2" })]).toEqual([
    {},
    {},
  ]);
  cluster.timeline.run(10_000);
  for (const [a, b] of pairs) cluster.heal(a, b);
  cluster.settle();
  cluster.kill("n3");
  cluster.timeline.run(10_000);
  const read = async (operation: string, request: object): Promise<unknown> => {
    const answer = await tables.call(operation, { TableName: "scores", ...request });
    await tables.pass(100);
    return answer["Items"] ?? answer["Item"];
  };
  const withN = (n: number): Promise<unknown> =>
    read("Query", { IndexName: "byN", KeyConditions: { n: { ComparisonOperator: "EQ", AttributeValueList: [N(n)] } } });
  return { read, withN };
}

const item = (n: number): object => ({ pk: S("a"), n: N(n) });
const ADD_1 = adding("scores", "a", 1);
const ADD_2 = adding("scores", "a", 2);

it("finds an item whose merge stands where one of its siblings does", async () => {
  const { withN } = await apart(setting("scores", "a", "note", S("x")), ADD_2);
  expect([await withN(12), await withN(10)]).toEqual([[{ ...item(12), note: S("x") }], []]);
});

it("misses an item that matches only as a merge, until it is read", async () => {
  const { read, withN } = await apart(ADD_1, ADD_2);
  expect([await withN(13), await read("GetItem", at("scores", "a")), await withN(13)]).toEqual([
    [],
    item(13),
    [item(13)],
  ]);
});

it("does not show it at a sibling's place, and repairs it there", async () => {
  const { withN } = await apart(ADD_1, ADD_2);
  expect([await withN(11), await withN(13)]).toEqual([[], [item(13)]]);
});

it("finds it without a read once the hints are handed over", async () => {
  const { withN } = await apart(ADD_1, ADD_2, true);
  expect(await withN(13)).toEqual([item(13)]);
});
