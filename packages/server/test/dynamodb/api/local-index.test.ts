/** Queries of a local index: what they cost, which members they need, and that a consistent one misses no item (I575). */
import { expect, it, vi } from "vitest";
import { type Answer, N, ownersOf, S, VirtualTables } from "../virtual-tables.js";

const TableName = "ranked";
const keyWith = (name: string) => ({ hash: [{ name: "pk", type: "S" }], range: [{ name, type: "N" }] }) as const;
const sortKeysIn = (answer: Answer): unknown =>
  (answer["Items"] as { sk: { N: string } }[] | undefined)?.map(({ sk }) => Number(sk.N)) ?? answer;

/** The item with the sort key n has the rank -n. */
async function ranked(members: number, items: number) {
  const tables = new VirtualTables(members, { hints: false, antiEntropy: false });
  const { cluster } = tables;
  const index = { name: "local", key: keyWith("score"), projection: { type: "ALL", attributes: [] } } as const;
  tables.define(TableName, { key: keyWith("sk"), localIndexes: [index] });
  const owners = ownersOf(tables, TableName, "a") as [string, string, string];
  const sent = { at: owners[0] };
  const put = (sk: number, score = -sk) =>
    tables.begin("PutItem", { TableName, Item: { pk: S("a"), sk: N(sk), score: N(score) } }, sent);
  for (let from = 0; from < items; from += 100)
    await tables.wait(Promise.all(Array.from({ length: Math.min(100, items) }, (_, at) => put(from + at))));
  await tables.pass(500);
  const asked = {
    TableName,
    IndexName: "local",
    ConsistentRead: true,
    KeyConditionExpression: "pk = :a AND score <= :z",
    ExpressionAttributeValues: { ":a": S("a"), ":z": N(0) },
  };
  const query = async (more = {}) => sortKeysIn(await tables.call("Query", { ...asked, ...more }, sent));
  return { tables, cluster, owners, put, query };
}

it("reads as many records as it shows, and needs only a majority of its key's owners", async () => {
  const { tables, cluster, owners, query } = await ranked(5, 300);
  const reads = vi.spyOn(cluster.member(owners[0]).storage, "peek");
  const others = [...cluster.members.keys()].filter((name) => !owners.includes(name));
  for (const down of [[], [...others, owners[2]]]) {
    for (const name of down) cluster.kill(name);
    await tables.pass(2_000);
    for (const ConsistentRead of [true, false]) {
      reads.mockClear();
      expect(await query({ ConsistentRead, Limit: 3 })).toEqual([299, 298, 297]);
      expect(reads.mock.calls.length).toBeGreaterThan(0);
      expect(reads.mock.calls.length).toBeLessThan(10);
    }
  }
});

it("shows an item at its new place if it moves between the candidates and its read", async () => {
  const { cluster, owners, put, query } = await ranked(3, 8);
  const { indexes } = cluster.node(owners[0]);
  const candidates = indexes.candidates.bind(indexes);
  vi.spyOn(indexes, "candidates").mockImplementationOnce((asked, options, reply) =>
    candidates(
      asked,
      options,
      (outcome) => void Promise.all([put(7, -4.5), put(6, 1), put(4, 1), put(0, -9)]).then(() => reply(outcome)),
    ),
  );
  expect(await query({ Limit: 3 })).toEqual([0, 5, 7]);
});

it("does not take an item for gone that one owner has missed, while another has a write that was never chosen", async () => {
  const { tables, cluster, owners, put, query } = await ranked(3, 1);
  const [a, b, c] = owners;
  const setFull = (...names: string[]): void =>
    owners.forEach((name) => (cluster.member(name).storage.full = names.includes(name)));
  setFull(c);
  await tables.wait(put(1));
  setFull(b, c);
  expect(await tables.wait(put(1, 1))).toHaveProperty("error");
  cluster.kill(b);
  setFull();
  await tables.pass(100);
  const shown = (await query()) as number[];
  cluster.restart(b);
  await tables.pass(100);
  cluster.kill(a);
  const { Item } = await tables.call("GetItem", { TableName, Key: { pk: S("a"), sk: N(1) } }, { at: c });
  expect(Item).toMatchObject({ score: N(shown.includes(1) ? -1 : 1) });
});
