/** Data for each kind of read that needs the order, and those reads. None of them is repeated, so one refusal fails a test. */
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";
import { ask } from "./features.mjs";

const TableName = "Orders";
const BATCH = 25;
const keyOf = (hash: string, range: string): object[] => [
  { AttributeName: hash, KeyType: "HASH" },
  { AttributeName: range, KeyType: "RANGE" },
];
const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);
const itemOf = (at: number): object => ({
  who: { S: `u${Math.floor(at / 5)}` },
  placed: { N: `${at}` },
  price: { N: `${-at}` },
  stage: { S: at % BATCH === 0 ? "paid" : "open" },
});

export async function createOrders(node: KvorumNode): Promise<void> {
  const Projection = { ProjectionType: "ALL" };
  const types = Object.entries({ who: "S", placed: "N", price: "N", stage: "S" });
  await ask(node, "CreateTable", {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: keyOf("who", "placed"),
    AttributeDefinitions: types.map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
    LocalSecondaryIndexes: [{ IndexName: "byPrice", KeySchema: keyOf("who", "price"), Projection }],
    GlobalSecondaryIndexes: [{ IndexName: "byStage", KeySchema: keyOf("stage", "placed"), Projection }],
  });
}

export async function addBatch(node: KvorumNode, batch: number): Promise<void> {
  const puts = upTo(BATCH).map((at) => ({ PutRequest: { Item: itemOf(batch * BATCH + at) } }));
  expect(await ask(node, "BatchWriteItem", { RequestItems: { [TableName]: puts } })).toEqual({ UnprocessedItems: {} });
  for (const prefix of ["a", "b"])
    expect((await node.http.put(`/v1/kv/names/${prefix}${batch}`, "v")).status).toBeLessThan(300);
}

export async function expectBatches(node: KvorumNode, batches: number): Promise<void> {
  const query = async (name: string, S: string, more = {}): Promise<object[]> => {
    const condition = { KeyConditionExpression: `${name} = :v`, ExpressionAttributeValues: { ":v": { S } } };
    return (await ask(node, "Query", { TableName, ...condition, ...more })).Items;
  };
  const names: string[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const page = await node.http.json<{ keys: string[]; cursor: string | null }>(
      `/v1/kv/names?prefix=a${cursor && `&cursor=${cursor}`}`,
    );
    names.push(...page.keys);
    cursor = page.cursor;
  }
  expect(names.toSorted()).toEqual(
    upTo(batches)
      .map((batch) => `a${batch}`)
      .toSorted(),
  );
  expect(await query("stage", "paid", { IndexName: "byStage" })).toEqual(
    upTo(batches).map((batch) => itemOf(batch * BATCH)),
  );
  const from = batches * BATCH - 5;
  const who = `u${from / 5}`;
  const items = upTo(5).map((at) => itemOf(from + at));
  expect(await query("who", who)).toEqual(items);
  for (const ConsistentRead of [false, true])
    expect(await query("who", who, { IndexName: "byPrice", ConsistentRead })).toEqual(items.toReversed());
}
