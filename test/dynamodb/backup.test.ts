// tier: more
/** The backups of all members start a new cluster with every table whole (I408). */
import { join } from "node:path";
import { expect, test } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useProcesses } from "../support/node-host.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";

useProcesses();

const cluster = useCluster({ count: 2, hasDynamodb: true });

// oxlint-disable-next-line no-explicit-any -- each answer has another shape, and the test looks at few of its members
type Answer = Record<string, any>;

async function call(operation: string, request: object, node = 0): Promise<Answer> {
  const service = /Stream|Shard|Records/.test(operation) ? "DynamoDBStreams" : "DynamoDB";
  const headers = { "x-amz-target": `${service}_20120810.${operation}` };
  const answer = await fetch(cluster().node(node).dynamodb, { method: "POST", headers, body: JSON.stringify(request) });
  const text = await answer.text();
  expect(answer.status, text).toBe(200);
  return JSON.parse(text) as Answer;
}

const hash = (AttributeName: string) => ({ AttributeName, KeyType: "HASH" });
const tableOf = (TableName: string, more: object = {}) => ({
  TableName,
  BillingMode: "PAY_PER_REQUEST",
  AttributeDefinitions: Object.entries({ user: "B", at: "N", state: "S" }).map(([AttributeName, AttributeType]) => ({
    AttributeName,
    AttributeType,
  })),
  KeySchema: [hash("user"), { AttributeName: "at", KeyType: "RANGE" }],
  GlobalSecondaryIndexes: [{ IndexName: "byState", KeySchema: [hash("state")], Projection: { ProjectionType: "ALL" } }],
  ...more,
});
/** The longest partition key that there is. */
const user = { B: Buffer.alloc(2_048, 0xff).toString("base64") };
const order = (at: number) => ({ user, at: { N: `${at}` }, state: { S: at % 2 === 0 ? "paid" : "open" } });

async function contentOf(TableName: string, node: number) {
  const { Table } = await call("DescribeTable", { TableName }, node);
  const equal = (name: string, value: object) => ({
    TableName,
    KeyConditionExpression: "#name = :value",
    ExpressionAttributeNames: { "#name": name },
    ExpressionAttributeValues: { ":value": value },
  });
  const { TableId, TableArn, KeySchema, TableStatus, LatestStreamLabel } = Table;
  return {
    TableId,
    KeySchema,
    TableStatus,
    LatestStreamLabel,
    ...(await call("ListTagsOfResource", { ResourceArn: TableArn }, node)),
    ...(await call("DescribeTimeToLive", { TableName }, node)),
    items: (await call("Query", equal("user", user), node))["Items"],
    paid: (await call("Query", { ...equal("state", { S: "paid" }), IndexName: "byState" }, node))["Count"],
  };
}

async function eventsOf(StreamArn: string): Promise<string[]> {
  const events: string[] = [];
  for (const { ShardId } of (await call("DescribeStream", { StreamArn }))["StreamDescription"].Shards) {
    const iterator = await call("GetShardIterator", { StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" });
    for (const { eventName, dynamodb } of (await call("GetRecords", iterator))["Records"])
      events.push(`${eventName} ${dynamodb.Keys.at.N}`);
  }
  return events.sort();
}

test("a restored cluster has each table's definition, tags, items, indexes and stream", async () => {
  const { folder, nodes } = cluster();
  const stream = { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } };
  await call("CreateTable", tableOf("Orders", { ...stream, Tags: [{ Key: "team", Value: "shop" }] }));
  await call("CreateTable", tableOf("Carts", { Tags: [{ Key: "kvorum:writes", Value: "available" }] }), 1);
  await call("CreateTable", tableOf("Gone"));
  await call("DeleteTable", { TableName: "Gone" });
  const TimeToLiveSpecification = { Enabled: true, AttributeName: "until" };
  await call("UpdateTimeToLive", { TableName: "Orders", TimeToLiveSpecification });
  for (const TableName of ["Orders", "Carts"]) {
    for (const at of [10, 9, 2, -1]) await call("PutItem", { TableName, Item: order(at) });
    await call("DeleteItem", { TableName, Key: { user, at: { N: "2" } } });
  }
  const describeBoth = (node: number) => Promise.all(["Orders", "Carts"].map((name) => contentOf(name, node)));
  const before = await until("the indexes have the items", async () => {
    const tables = await describeBoth(0);
    expect(tables).toMatchObject(Array(2).fill({ items: [-1, 9, 10].map(order), paid: 1 }));
    return tables;
  });

  const run = async (...args: string[]): Promise<void> => expect(await kvorum(args)).toMatchObject({ code: 0 });
  await Promise.all(
    nodes.map(({ name, options }) => run("backup", "--data", options.data, "--to", join(folder, `${name}-backup`))),
  );
  await call("PutItem", { TableName: "Orders", Item: order(12) });
  await Promise.all(
    nodes.map(async (node) => {
      await node.kill();
      await run(
        "restore",
        join(folder, `${node.name}-backup`),
        "--data",
        join(folder, `${node.name}-new`),
        "--new-cluster",
        "monday",
      );
    }),
  );
  await Promise.all(nodes.map((node) => node.start({ data: join(folder, `${node.name}-new`), seeds: [] })));
  await cluster().settled();

  expect(await call("ListTables", {}, 1)).toEqual({ TableNames: ["Carts", "Orders"] });
  await until("the tables are as they were", async () => {
    expect(await describeBoth(1)).toEqual(before);
    return true;
  });
  await call("PutItem", { TableName: "Orders", Item: order(14) });
  await call("CreateTable", tableOf("Gone"), 1);
  const { Table } = await call("DescribeTable", { TableName: "Orders" });
  await until("the stream has the changes from before and after", async () => {
    const events = await eventsOf(Table.LatestStreamArn);
    expect(events).toEqual([...[-1, 10, 14, 2, 9].map((at) => `INSERT ${at}`), "REMOVE 2"]);
    return true;
  });
});
