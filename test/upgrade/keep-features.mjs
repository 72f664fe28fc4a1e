/**
 * The part of keep-data.mjs for releases from 0.2.0 on: a cluster with registers, collections, change records, tables, indexes
 * and streams. It is backed up, and then killed, in the middle of transactions. stored-features.test.ts opens both.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, featuresOf, order, transfer } from "./features.mjs";

const MEMBERS = [1, 2, 3];
const PAIRS = 16;
const JSON_TYPE = { "content-type": "application/json" };

async function fillBuckets({ call, contextOf }) {
  const send = (method, path, document, headers, n) =>
    call(method, path, { n, body: JSON.stringify(document), headers: { ...JSON_TYPE, ...headers } });
  await send("PUT", "buckets/seats", { consistency: "consistent" });
  await send("PUT", "buckets/accounts", { consistency: "consistent" });
  await send("PUT", "buckets/ledger", { consistency: "consistent", ordered: true });
  await send("PUT", "buckets/readings", { ordered: true });
  await send("PUT", "buckets/stock", { merge: { "/count": "sum" } });
  await sleep(1_000);

  for (let at = 0; at < 12; at++) await send("PUT", `kv/seats/${at % 4}`, at, { "idempotency-key": `seat-${at}` });
  await send("PUT", "kv/seats/expiring", "in a year", { "kvorum-ttl": "31536000" });
  await call("DELETE", "kv/seats/3");
  for (const sort of ["b", "10", "9", "ü", "gone"].map(encodeURIComponent)) {
    await send("PUT", `kv/ledger/ada?sort=${sort}`, { sort });
    await send("PUT", `kv/readings/roof?sort=${sort}&w=all`, { sort });
  }
  await send("PUT", "kv/readings/roof?sort=b&w=all", "a sibling");
  await call("DELETE", "kv/ledger/ada?sort=gone");
  await call("DELETE", "kv/readings/roof?sort=gone&w=all", { headers: await contextOf("readings/roof?sort=gone") });

  // Only their change records tell that these siblings merge to a count of 7, without the note.
  await send("PUT", "kv/stock/tea?w=all", { count: 10, note: "new" });
  const seen = await contextOf("stock/tea");
  await send("PUT", "kv/stock/tea?w=all", { count: 9 }, seen, 2);
  await send("PUT", "kv/stock/tea?w=all", { count: 8, note: "new", shelf: 2 }, seen, 3);
}

async function fillTables(node) {
  const key = (hash, range) => [
    { AttributeName: hash, KeyType: "HASH" },
    { AttributeName: range, KeyType: "RANGE" },
  ];
  const Projection = { ProjectionType: "ALL" };
  const table = {
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: Object.entries({ who: "S", placed: "N", stage: "S", price: "N" }).map(
      ([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }),
    ),
    KeySchema: key("who", "placed"),
    GlobalSecondaryIndexes: [{ IndexName: "byStage", KeySchema: key("stage", "placed"), Projection }],
    LocalSecondaryIndexes: [{ IndexName: "byPrice", KeySchema: key("who", "price"), Projection }],
  };
  const StreamSpecification = { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" };
  await ask(node, "CreateTable", { ...table, TableName: "Orders", StreamSpecification });
  await ask(node, "CreateTable", {
    ...table,
    TableName: "Carts",
    Tags: [{ Key: "kvorum:writes", Value: "available" }],
  });
  await ask(node, "CreateTable", { ...table, TableName: "Gone" });
  await ask(node, "DeleteTable", { TableName: "Gone" });
  const TimeToLiveSpecification = { Enabled: true, AttributeName: "until" };
  await ask(node, "UpdateTimeToLive", { TableName: "Orders", TimeToLiveSpecification });
  for (const TableName of ["Orders", "Carts"]) {
    for (const placed of [10, 9, 2, -1, 4]) await ask(node, "PutItem", { TableName, Item: order(placed) });
    const keyOf = (placed) => ({ TableName, Key: { who: { S: "ada" }, placed: { N: placed } } });
    await ask(node, "DeleteItem", keyOf("2"));
    const raise = { UpdateExpression: "ADD price :n", ExpressionAttributeValues: { ":n": { N: "50" } } };
    await ask(node, "UpdateItem", { ...keyOf("9"), ...raise });
  }
}

export async function features(release) {
  const { start, call, until, httpOf, peerOf, dynamodbOf, kvorumBeside } = release;
  const nodes = MEMBERS.map((n) => ({ http: `http://${httpOf(n)}`, dynamodb: `http://${dynamodbOf(n)}` }));
  const stops = [];
  for (const n of MEMBERS) {
    const flags = n === 1 ? ["--partitions", "64"] : ["--seeds", peerOf(1)];
    stops.push(await start(n, `features/n${n}`, "--gossip-interval", "200ms", "--dynamodb", dynamodbOf(n), ...flags));
  }
  await until(async () => {
    const { settled, members } = await call("GET", "cluster");
    return settled && members.filter(({ status }) => status === "up").length === MEMBERS.length;
  });
  await fillBuckets(release);
  await fillTables(nodes[0]);
  await until(async () => (await featuresOf(nodes[0])).stream.length === 7);
  const content = await featuresOf(nodes[0]);
  assert.deepEqual(content.merged, { count: 7, shelf: 2 });

  const first = await transfer(nodes[0], "held", 1);
  await transfer(nodes[0], "held", 2);
  /** For each pair of accounts, the last transfer that was acknowledged. */
  const moved = { held: 2 };
  let isRunning = true;
  const lanes = Array.from({ length: PAIRS }, async (_, pair) => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- it is set when the members are killed
    for (let amount = 1; isRunning; amount++) {
      if (await transfer(nodes[1 + (pair % 2)], pair, amount).catch(() => false)) moved[pair] = amount;
    }
  });
  await until(() => Object.keys(moved).length > PAIRS);
  const backup = { place: "features-place", moved: { ...moved } };
  const { stderr } = await kvorumBeside("backup", "--url", nodes[0].http, "--to", backup.place);
  assert.doesNotMatch(stderr, /in part/);

  // The kill cuts each lane at some step, so some transactions stay open.
  isRunning = false;
  await Promise.all([...stops.map((stop) => stop("SIGKILL")), ...lanes]);
  return { folders: MEMBERS.map((n) => `features/n${n}`), content, first, moved, backup };
}
