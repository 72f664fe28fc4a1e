// tier: more
/** I462: the API answers random requests as dynalite does, an emulator whose own tests also run against Amazon. */
import { once } from "node:events";
import type { Server } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { Rng } from "@kvorum/core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { eventually, useServedNodes } from "../served.js";
import type { Json } from "./random-expressions.js";
import { RandomRequests, type Request } from "./random-requests.js";

const served = useServedNodes({ count: count(1, 3) });
const dynalite = (createRequire(import.meta.url)("dynalite") as (options: object) => Server)({ createTableMs: 0 });
beforeAll(() => once(dynalite.listen(0, "127.0.0.1"), "listening"));
afterAll(() => new Promise((resolve) => dynalite.close(resolve)));

async function send(url: string, [operation, members]: Request): Promise<Json> {
  const headers = {
    "content-type": "application/x-amz-json-1.0",
    "x-amz-target": `DynamoDB_20120810.${operation}`,
    "x-amz-date": "20260101T000000Z",
    authorization:
      "AWS4-HMAC-SHA256 Credential=dummy/20260101/local/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
  };
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(members) });
  return (await response.json()) as Json;
}

/** Messages whose end differs, since Amazon has changed it after dynalite or dynalite does not imitate it. */
const BEGINNINGS = /^.*?(?:Syntax error; (?!key)|operator: (?:ADD|DELETE), operand type: [A-Z]+)/s;

/** Sorts the members of objects and of sets, and leaves out an empty `Attributes`, which Amazon does not send. */
function normal(json: unknown, name = ""): unknown {
  if (json === null || typeof json !== "object") return json;
  if (Array.isArray(json))
    return /^(?:[SNB]S|AttributeDefinitions)$/.test(name) ? inAnyOrder(json) : json.map((each) => normal(each));
  const members = Object.entries(json).filter(
    ([each, value]) => each !== "Attributes" || JSON.stringify(value) !== "{}",
  );
  return Object.fromEntries(
    members.sort(([a], [b]) => (a < b ? -1 : 1)).map(([each, value]) => [each, normal(value, each)]),
  );
}

const inAnyOrder = (values: readonly unknown[]): string[] => values.map((each) => JSON.stringify(normal(each))).sort();

/** If several actions do not fit the item, either server may name any of them. */
const MISFITS = /invalid for update|does not exist in the item|has an incorrect data type/;

function errorOf({ __type: type, message }: Json, { UpdateExpression: update }: Json): unknown {
  if (MISFITS.test(String(message)) && /, [#a-z]|. (?:SET|REMOVE|ADD|DELETE)/.test(String(update))) return { type };
  if (String(type).endsWith("SerializationException")) return { type };
  // Amazon words this bound in a Query in another way than in a Scan, and dynalite does not.
  if (/at 'limit'/i.test(String(message))) return { type };
  return { type, message: BEGINNINGS.exec(String(message))?.[0] ?? message };
}

/** What must be the same on both servers. Queries and scans are followed to their last page. */
async function outcome(url: string, request: Request): Promise<unknown> {
  const [operation, members] = request;
  const pages = [await send(url, request)];
  const [first] = pages as [Json];
  if ("__type" in first) return errorOf(first, members);
  if (operation === "BatchGetItem") {
    return normal({ ...first, Responses: Object.values(first["Responses"] as Json[][]).map(inAnyOrder) });
  }
  if (operation !== "Query" && operation !== "Scan") return normal(first);
  for (let key = first["LastEvaluatedKey"]; key !== undefined; key = pages.at(-1)?.["LastEvaluatedKey"]) {
    pages.push(await send(url, [operation, { ...members, ExclusiveStartKey: key }]));
  }
  if (operation === "Query" && members["IndexName"] === undefined) return normal(pages);
  // Each server has its own order for a scan, and for the items that share a key in an index.
  const items = pages.flatMap((page) => (page["Items"] ?? []) as Json[]);
  const sortKey = members["IndexName"] === "local" ? "lk" : "hk";
  return {
    items: inAnyOrder(items),
    order: operation === "Query" && items.map((item) => item[sortKey]),
    count: pages.reduce((sum, page) => sum + Number(page["Count"]), 0),
    pages: pages.map((page) => [page["ScannedCount"], Object.keys(page["LastEvaluatedKey"] ?? {}).sort()]),
  };
}

/** What both servers say of a table, without ids, times and figures. */
async function definitionAt(url: string, TableName: string): Promise<unknown> {
  const shared =
    /^(?:|\d+|Table|TableName|Attribute.*|Key.*|.*SecondaryIndexes|IndexName|Projection.*|NonKeyAttributes)$/;
  const described = await send(url, ["DescribeTable", { TableName }]);
  const kept = JSON.stringify(described, (name, value: unknown) => (shared.test(name) ? value : undefined));
  return normal(JSON.parse(kept));
}

const seeds = Array.from({ length: count(4, 200) }, (_, at) => at + 1);

test.each(seeds)("seed %i", async (seed) => {
  const theirs = `http://127.0.0.1:${(dynalite.address() as AddressInfo).port}`;
  const ours = served.nodes.map((_, at) => served.url(at));
  const TableName = `random-${seed}`;
  const random = new RandomRequests(new Rng(seed), TableName);
  const table = random.createTable();
  for (const url of [theirs, served.url()]) {
    expect(await send(url, ["CreateTable", table])).toHaveProperty("TableDescription.KeySchema", table["KeySchema"]);
    await eventually(async () => {
      expect(await send(url, ["DescribeTable", { TableName }])).toHaveProperty("Table.TableStatus", "ACTIVE");
    });
  }
  expect(await definitionAt(served.url(), TableName)).toEqual(await definitionAt(theirs, TableName));
  let refused = 0;
  for (let at = 0; at < 150; at++) {
    const request = at < 10 ? random.spoiledTable(table) : random.next();
    const api = ours[at % ours.length] as string;
    const [expected, found] = await Promise.all([outcome(theirs, request), outcome(api, request)]);
    expect(found, `request ${at}: ${JSON.stringify(request)} on ${JSON.stringify(table)}`).toEqual(expected);
    if ("type" in (expected as Json)) refused++;
  }
  // Otherwise the two servers could agree by refusing everything.
  expect(refused).toBeGreaterThan(10);
  expect(refused).toBeLessThan(100);
});
