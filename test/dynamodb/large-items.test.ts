// tier: more
/** With a heap of 512 MB, requests on the items that take the most memory end no node, and leave no item blocked (I524). */
import { expect, test } from "vitest";
import { useCluster } from "../support/cluster.js";

const cluster = useCluster({
  count: 1,
  hasDynamodb: true,
  flags: ["--request-timeout", "60s"],
  env: () => ({ NODE_OPTIONS: "--max-old-space-size=512" }),
});

async function call(operation: string, request: object, status = 200): Promise<string> {
  const headers = {
    "x-amz-target": `DynamoDB_20120810.${operation}`,
    "accept-encoding": "identity",
    connection: "close",
  };
  const answer = await fetch(cluster().node(0).dynamodb, { method: "POST", headers, body: JSON.stringify(request) });
  const text = await answer.text();
  expect(answer.status, text.slice(0, 300)).toBe(status);
  return text;
}

const create = (TableName: string, writes: string): Promise<string> =>
  call("CreateTable", {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "N" }],
    KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
    Tags: [{ Key: "kvorum:writes", Value: writes }],
  });
const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const keyOf = (at: number): object => ({ pk: { N: String(at) } });
const adding = (TableName: string, at: number): object => ({
  TableName,
  Key: keyOf(at),
  UpdateExpression: "ADD n :one",
  ExpressionAttributeValues: { ":one": { N: "1" } },
});
const PATIENCE_MS = 300_000;

test(
  "25 items of 200,000 sets each are written, read at once, and changed",
  async () => {
    await create("dense", "consistent");
    const l = { L: times(200_000, () => ({ SS: ["a"] })) };
    for (let batch = 0; batch < 5; batch++)
      await call("BatchWriteItem", {
        RequestItems: { dense: times(5, (at) => ({ PutRequest: { Item: { ...keyOf(5 * batch + at), l } } })) },
      });
    const Statements = times(25, (at) => ({ Statement: `SELECT * FROM dense WHERE pk = ${at}` }));
    expect((await call("BatchExecuteStatement", { Statements })).length).toBeGreaterThan(25 * JSON.stringify(l).length);
    const failing = {
      ...adding("dense", 1),
      ConditionExpression: "n = :one",
      ReturnValuesOnConditionCheckFailure: "ALL_OLD",
    };
    const TransactItems = [{ Update: adding("dense", 0) }, { Update: failing }];
    const { CancellationReasons } = JSON.parse(await call("TransactWriteItems", { TransactItems }, 400));
    expect(CancellationReasons[1].Item.l.L).toHaveLength(l.L.length);
    await call("TransactWriteItems", { TransactItems: TransactItems.slice(0, 1) });
    expect(await call("UpdateItem", { ...adding("dense", 0), ReturnValues: "UPDATED_NEW" })).toBe(
      '{"Attributes":{"n":{"N":"2"}}}',
    );
  },
  PATIENCE_MS,
);

test.each(["consistent", "available"])(
  "%s: simultaneous updates of a large item all count, beside a refused one",
  async (kind) => {
    await create(kind, kind);
    await call("PutItem", { TableName: kind, Item: { ...keyOf(0), l: { L: times(20_000, () => ({ N: "1" })) } } });
    const refused = call("UpdateItem", { ...adding(kind, 0), UpdateExpression: "ADD l :one" }, 400);
    await Promise.all(times(4, () => call("UpdateItem", adding(kind, 0))));
    expect(await refused).toContain("incorrect data type");
    expect(await call("GetItem", { TableName: kind, Key: keyOf(0), ProjectionExpression: "n" })).toBe(
      '{"Item":{"n":{"N":"4"}}}',
    );
  },
  PATIENCE_MS,
);
