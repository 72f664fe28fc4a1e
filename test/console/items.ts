/** Items for the console to show: the shop's orders in an ordered bucket, and a DynamoDB table. */
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";

/** Sends a request of DynamoDB's API for the table. */
export async function callTable(node: KvorumNode, operation: string, request: object): Promise<void> {
  const headers = { "x-amz-target": `DynamoDB_20120810.${operation}` };
  const body = JSON.stringify({ TableName: "Music", ...request });
  expect((await fetch(node.dynamodb, { method: "POST", headers, body })).status).toBe(200);
}

export async function fillItems(node: KvorumNode): Promise<void> {
  expect((await node.http.put("/v1/buckets/orders", '{"ordered":true}')).status).toBe(200);
  const put = async (key: string, sort: string, order: object, writer = "checkout-web", context?: string) => {
    const headers = {
      "content-type": "application/json",
      "kvorum-writer": writer,
      ...(context && { "kvorum-context": context }),
    };
    const answer = await node.http.put(
      `/v1/kv/orders/${key}?w=all&sort=${encodeURIComponent(sort)}`,
      JSON.stringify(order),
      headers,
    );
    expect(answer.status).toBe(204);
    return String(answer.headers["kvorum-context"]);
  };
  await put("mara", "2026-03-02#1042", { total: 129, state: "delivered" });
  await put("mara", "2025-12-19#0871", { total: 9.8, state: "delivered" });
  await put("mara", "2026-07-14#1630", { total: 39, state: "returned" });
  await put("hiro", "2026-08-01#1702", { total: 258, state: "delivered" });
  const read = await put("mara", "2026-11-30#2210", { total: 48.8, state: "paid" });
  await put("mara", "2026-11-30#2210", { total: 48.8, state: "shipped" }, "warehouse", read);
  await put("mara", "2026-11-30#2210", { total: 48.8, state: "cancelled" }, "support-desk", read);

  const types = Object.entries({ artist: "S", track: "N", album: "S" });
  const hash = (AttributeName: string) => ({ AttributeName, KeyType: "HASH" });
  await callTable(node, "CreateTable", {
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: types.map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
    KeySchema: [hash("artist"), { AttributeName: "track", KeyType: "RANGE" }],
    GlobalSecondaryIndexes: [
      { IndexName: "byAlbum", KeySchema: [hash("album")], Projection: { ProjectionType: "ALL" } },
    ],
    StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_IMAGE" },
  });
  for (const [artist, track, title, album] of [
    ["Miles Davis", 10, "Milestones", "Milestones"],
    ["Miles Davis", 3, "Blue in Green", "Kind of Blue"],
    ["Miles Davis", 1, "So What", "Kind of Blue"],
    ["Nina Simone", 7, "Feeling Good", "I Put a Spell on You"],
  ] as const) {
    const more = { tags: { SS: ["jazz", "vinyl"] }, stock: { M: { graz: { N: "2" }, online: { BOOL: true } } } };
    await callTable(node, "PutItem", {
      Item: { artist: { S: artist }, track: { N: `${track}` }, title: { S: title }, album: { S: album }, ...more },
    });
  }
}
