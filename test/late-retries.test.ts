// tier: more
/** Writes are repeated after many later ones, when no process that has seen them is running any more (decision 81). */
import { expect, test } from "vitest";
import { useCluster } from "./support/cluster.js";
import { contextOf, jsonOf, kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";

useProcesses();

const ADDS = 400;
const INCREMENTS = 300;
/** So many that a new member owns some. */
const CARTS = Array.from({ length: 8 }, (_, at) => kv("carts", `c${at}`));
const ITEM = { TableName: "views", Key: { pk: { S: "home" } } };
const cluster = useCluster({ hasDynamodb: true });

async function call({ dynamodb }: KvorumNode, operation: string, body: object, headers = {}) {
  const reply = await fetch(dynamodb, {
    method: "POST",
    headers: {
      authorization:
        "AWS4-HMAC-SHA256 Credential=dummy/20270101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
      "x-amz-date": "20270101T000000Z",
      "content-type": "application/x-amz-json-1.0",
      "x-amz-target": `DynamoDB_20120810.${operation}`,
      ...headers,
    },
    body: JSON.stringify(body),
  });
  const text = await reply.text();
  expect(reply.status, text).toBe(200);
  return JSON.parse(text) as unknown;
}

const add = (node: KvorumNode, number: number, attempt: number) =>
  call(
    node,
    "UpdateItem",
    { ...ITEM, UpdateExpression: "ADD n :one", ExpressionAttributeValues: { ":one": { N: "1" } } },
    {
      "amz-sdk-invocation-id": `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`,
      "amz-sdk-request": `attempt=${attempt}; max=3`,
    },
  );

async function increment({ http }: KvorumNode, name: string) {
  const headers = { "content-type": "application/vnd.kvorum.patch+json", "idempotency-key": name };
  return jsonOf(await http.send("PATCH", kv("tickets", "next"), headers, '{"increment":{"/n":1}}'));
}

const putFirst = ({ http }: KvorumNode, cart: string) => http.put(cart, "tea", { "idempotency-key": `put ${cart}` });

/** Runs the first alone, and the others twenty at a time. */
async function times(count: number, write: (number: number) => Promise<unknown>) {
  await write(0);
  for (let from = 1; from < count; from += 20)
    await Promise.all(Array.from({ length: Math.min(20, count - from) }, (_, at) => write(from + at)));
}

test("I588, I590: a retry is the same write after a rolling restart, after kill -9 of all, and after a join", async () => {
  const { nodes } = cluster();
  const [first] = nodes as [KvorumNode];
  await first.http.put("/v1/buckets/tickets", '{"consistency":"consistent"}', { "content-type": "application/json" });
  await call(first, "CreateTable", {
    TableName: ITEM.TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
    Tags: [{ Key: "kvorum:writes", Value: "available" }],
  });
  for (const cart of CARTS) {
    const tea = contextOf(await putFirst(first, cart));
    const milk = contextOf(
      await first.http.put(cart, "milk", { "idempotency-key": `milk ${cart}`, "kvorum-context": tea }),
    );
    await first.http.delete(cart, { "idempotency-key": `delete ${cart}`, "kvorum-context": milk });
  }
  await times(ADDS, (number) => add(first, number, 1));
  await times(INCREMENTS, (number) => increment(first, `ticket ${number}`));

  let tickets = INCREMENTS;
  const repeatAll = async () => {
    await cluster().settled();
    for (const node of nodes) {
      for (const cart of CARTS) {
        expect((await putFirst(node, cart)).status).toBe(204);
        expect((await node.http.get(cart)).status).toBe(404);
      }
      await add(node, 0, 2);
      expect(await call(node, "GetItem", ITEM)).toMatchObject({ Item: { n: { N: String(ADDS) } } });
      expect(await increment(node, "ticket 0")).toEqual({ n: 1 });
      expect(await increment(node, `ticket ${tickets++}`)).toEqual({ n: tickets });
    }
  };

  for (const node of nodes) {
    await node.stop();
    await node.start();
  }
  await repeatAll();
  await Promise.all(nodes.map((node) => node.kill()));
  await Promise.all(nodes.map((node) => node.start()));
  await repeatAll();
  await (await cluster().plan("n4")).start();
  await repeatAll();
});
