// tier: more
/** DynamoDB Streams through the SDK, on a real node. */
import type { StreamViewType } from "@aws-sdk/client-dynamodb";
import {
  DynamoDBStreams,
  type _Record,
  type GetShardIteratorInput,
  type StreamDescription,
} from "@aws-sdk/client-dynamodb-streams";
import { afterAll, beforeAll, expect, it } from "vitest";
import { iteratorText, readIterator } from "../../../src/dynamodb/model/streams/positions.js";
import { eventually, useServedNodes } from "../served.js";
import { adding, S, VirtualTables } from "../virtual-tables.js";

const served = useServedNodes();
let streams: DynamoDBStreams;
beforeAll(() => void (streams = new DynamoDBStreams(served.config())));
afterAll(() => streams.destroy());

const keyOf = (pk: string) => ({ pk: { S: pk }, sk: { S: "s" } });
const itemOf = (pk: string, n: number) => ({ ...keyOf(pk), n: { N: String(n) } });

async function streamed(viewType: StreamViewType = "NEW_AND_OLD_IMAGES") {
  const TableName = await served.table({ StreamSpecification: { StreamEnabled: true, StreamViewType: viewType } });
  const db = served.client();
  const StreamArn = (await db.describeTable({ TableName })).Table?.LatestStreamArn;
  const ShardId = (await streams.describeStream({ StreamArn })).StreamDescription?.Shards?.[0]?.ShardId;
  const iterator = async (more: Partial<GetShardIteratorInput> = {}) =>
    (await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON", ...more })).ShardIterator;
  /** Waits until the stream has so many records, and returns all that it has. */
  const records = (count: number, from?: string, Limit?: number) =>
    eventually(async () => {
      const all: _Record[] = [];
      for (let ShardIterator = from ?? (await iterator()); ;) {
        const { Records = [], NextShardIterator } = await streams.getRecords({ ShardIterator, Limit });
        if (Records.length === 0) break;
        all.push(...Records);
        ShardIterator = NextShardIterator;
      }
      expect(all.length).toBeGreaterThanOrEqual(count);
      return all;
    });
  return { db, TableName, StreamArn, ShardId, iterator, records, put: (Item: {}) => db.putItem({ TableName, Item }) };
}

const numbersOf = (records: readonly _Record[]) => records.map(({ dynamodb }) => Number(dynamodb?.NewImage?.["n"]?.N));

it("records each change of an item, and no write that changes nothing or is refused", async () => {
  const { db, TableName, put, records } = await streamed();
  const Key = keyOf("a");
  await db.deleteItem({ TableName, Key });
  await put(itemOf("a", 1));
  await put({ n: { N: "1.0" }, ...Key });
  await db
    .putItem({ TableName, Item: itemOf("a", 7), ConditionExpression: "attribute_not_exists(pk)" })
    .catch(() => {});
  await db.transactWriteItems({ TransactItems: [{ Put: { TableName, Item: itemOf("a", 2) } }] });
  await db.batchWriteItem({ RequestItems: { [TableName]: [{ DeleteRequest: { Key } }] } });
  const all = await records(3);
  expect(all.map(({ eventName, dynamodb }) => [eventName, dynamodb?.OldImage, dynamodb?.NewImage])).toEqual([
    ["INSERT", undefined, itemOf("a", 1)],
    ["MODIFY", itemOf("a", 1), itemOf("a", 2)],
    ["REMOVE", itemOf("a", 2), undefined],
  ]);
  expect(all[0]).toEqual({
    eventID: expect.stringMatching(/^[0-9a-f]{32}$/),
    eventName: "INSERT",
    eventVersion: "1.1",
    eventSource: "aws:dynamodb",
    awsRegion: "eu-west-1",
    dynamodb: {
      Keys: Key,
      NewImage: itemOf("a", 1),
      SizeBytes: 15,
      StreamViewType: "NEW_AND_OLD_IMAGES",
      SequenceNumber: expect.stringMatching(/^[1-9]\d{20}$/),
      ApproximateCreationDateTime: expect.any(Date),
    },
  });
});

it.each([
  ["KEYS_ONLY", []],
  ["NEW_IMAGE", ["NewImage"]],
  ["OLD_IMAGE", ["OldImage"]],
] as const)("%s shows its images", async (viewType, images) => {
  const { put, records } = await streamed(viewType);
  for (const n of [1, 2]) await put(itemOf("a", n));
  const { dynamodb = {} } = (await records(2))[1] ?? {};
  expect(Object.keys(dynamodb).filter((name) => name.endsWith("Image"))).toEqual(images);
  expect(dynamodb.Keys).toEqual(keyOf("a"));
});

it("continues at every kind of place, also within a page", async () => {
  const { db, TableName, StreamArn, iterator, records, put } = await streamed();
  const beforeAll = await iterator({ ShardIteratorType: "LATEST" });
  const add = { UpdateExpression: "ADD n :one", ExpressionAttributeValues: { ":one": { N: "1" } } };
  await Promise.all(Array.from({ length: 20 }, () => db.updateItem({ TableName, Key: keyOf("a"), ...add })));
  const all = await records(20, beforeAll, 3);
  expect(numbersOf(all)).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
  const latest = await iterator({ ShardIteratorType: "LATEST" });
  await put(itemOf("b", 21));
  expect(numbersOf(await records(1, latest))).toEqual([21]);
  const from = async (ShardIteratorType: GetShardIteratorInput["ShardIteratorType"], more: object) =>
    numbersOf(await records(0, await iterator({ ShardIteratorType, ...more })))[0];
  const SequenceNumber = all[9]?.dynamodb?.SequenceNumber;
  const range = (await streams.describeStream({ StreamArn })).StreamDescription?.Shards?.[0]?.SequenceNumberRange;
  expect(await from("AT_SEQUENCE_NUMBER", { SequenceNumber })).toBe(10);
  expect(await from("AFTER_SEQUENCE_NUMBER", { SequenceNumber })).toBe(11);
  expect(await from("AT_SEQUENCE_NUMBER", { SequenceNumber: range?.StartingSequenceNumber })).toBe(1);
  expect(await from("AT_TIMESTAMP", { Timestamp: all[0]?.dynamodb?.ApproximateCreationDateTime })).toBe(1);
  const nowMs = Date.now();
  const soon = readIterator(
    (await iterator({ ShardIteratorType: "AT_TIMESTAMP", Timestamp: new Date(nowMs + 1_000) }))!,
    nowMs,
  );
  expect(soon.fromMs).toBe(nowMs + 1_000);
  // A second may pass before the next write.
  const tomorrow = iteratorText({ ...soon, fromMs: nowMs + 86_400_000 }, nowMs);
  await put(itemOf("c", 22));
  expect(numbersOf(await records(2, latest))).toEqual([21, 22]);
  expect(await records(0, tomorrow)).toEqual([]);
});

it("refuses a time that is missing or to come, and members of another kind of iterator", async () => {
  const { iterator } = await streamed();
  const at = (ms: number) => iterator({ ShardIteratorType: "AT_TIMESTAMP", Timestamp: new Date(ms) });
  await expect(at(Date.now() + 86_400_000)).rejects.toThrow("cannot be greater than the current timestamp");
  await expect(at(0)).rejects.toThrow("Valid timestamp must be provided");
  await expect(iterator({ Timestamp: new Date() })).rejects.toThrow("Timestamp should not be passed");
  await expect(iterator({ SequenceNumber: "1".repeat(21) })).rejects.toThrow("SequenceNumber should not be passed");
});

it("takes more writes of one item of 400 KB at once than its outbox holds, and gives at most 1 MB at a time", async () => {
  const { put, records, iterator } = await streamed();
  const numbers = Array.from({ length: 8 }, (_, n) => n);
  await Promise.all(numbers.map((n) => put({ ...itemOf("a", n), text: { S: "x".repeat(409_000) } })));
  expect(numbersOf(await records(8)).toSorted((a, b) => a - b)).toEqual(numbers);
  expect((await streams.getRecords({ ShardIterator: await iterator() })).Records).toHaveLength(1);
});

it("shows an expiry as a removal by the service", async () => {
  const { db, TableName, put, records } = await streamed();
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "n" } });
  await put(itemOf("a", Math.floor(Date.now() / 1000) - 10));
  const userIdentity = { Type: "Service", PrincipalId: "dynamodb.amazonaws.com" };
  expect((await records(2))[1]).toMatchObject({ eventName: "REMOVE", userIdentity });
});

it("keeps a disabled stream readable, and a new one begins empty", async () => {
  const { db, TableName, StreamArn, put, records, iterator } = await streamed();
  await put(itemOf("a", 1));
  await db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
  await put(itemOf("a", 2));
  const StreamSpecification = { StreamEnabled: true, StreamViewType: "NEW_IMAGE" } as const;
  const newArn = (await db.updateTable({ TableName, StreamSpecification })).TableDescription?.LatestStreamArn;
  await put(itemOf("a", 3));
  const [old, now] = await Promise.all(
    [StreamArn, newArn].map(async (arn) => (await streams.describeStream({ StreamArn: arn })).StreamDescription),
  );
  expect(old).toMatchObject({ TableName, KeySchema: [{ KeyType: "HASH" }, {}] });
  expect(numbersOf(await records(1))).toEqual([1]);
  const begin = await iterator({ StreamArn: newArn, ShardId: now?.Shards?.[0]?.ShardId });
  expect(numbersOf(await records(1, begin))).toEqual([3]);
  const first = await streams.listStreams({ TableName, Limit: 1 });
  const second = await streams.listStreams({ TableName, ExclusiveStartStreamArn: first.LastEvaluatedStreamArn });
  expect([first, second].map(({ Streams }) => Streams?.map((each) => each.StreamArn))).toEqual([[StreamArn], [newArn]]);
  expect(second.LastEvaluatedStreamArn).toBeUndefined();
});

it("keeps the last ten streams of a table", async () => {
  const { db, TableName, iterator } = await streamed();
  for (let more = 0; more < 10; more++) {
    await iterator();
    await db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
    await db.updateTable({ TableName, StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } });
  }
  expect((await streams.listStreams({ TableName })).Streams).toHaveLength(10);
  await expect(iterator()).rejects.toThrow("not found");
});

it("refuses what names no stream, shard or place", async () => {
  const { db, TableName, StreamArn, iterator } = await streamed();
  const ShardIterator = await iterator();
  const errorOf = (call: Promise<unknown>) => call.then(String, ({ name }: Error) => name);
  const invalid = [
    streams.describeStream({ StreamArn: "x".repeat(40) }),
    iterator({ ShardIteratorType: "AT_SEQUENCE_NUMBER" }),
    iterator({ ShardIteratorType: "AT_SEQUENCE_NUMBER", SequenceNumber: "9".repeat(40) }),
    iterator({ ShardIteratorType: "AT_SEQUENCE_NUMBER", SequenceNumber: "x".repeat(21) }),
    streams.getRecords({ ShardIterator: "nonsense" }),
    streams.getRecords({ ShardIterator, Limit: 1_001 }),
    streams.listStreams({ Limit: 101 }),
    streams.listStreams({ ExclusiveStartStreamArn: StreamArn?.split("/stream/")[0] }),
  ].map(errorOf);
  expect(new Set(await Promise.all(invalid))).toEqual(new Set(["ValidationException"]));
  expect(await errorOf(streams.describeStream({ StreamArn: `${StreamArn}0` }))).toBe("ResourceNotFoundException");
  expect(await errorOf(iterator({ ShardId: "s".repeat(30) }))).toBe("ResourceNotFoundException");
  await db.deleteTable({ TableName });
  expect(await errorOf(streams.getRecords({ ShardIterator }))).toBe("ResourceNotFoundException");
  expect(await errorOf(streams.listStreams({ TableName }))).toBe("ResourceNotFoundException");
  expect(served.errors).toEqual([]);
});

it("tells a reader that its record has expired, also if the stream has been quiet since, or has begun again", async () => {
  const tables = new VirtualTables(1);
  const stream = { label: "2023-11-14T22:13:20.000", viewType: "KEYS_ONLY", createdAtMs: 1_700_000_000_000 } as const;
  tables.define("orders-01", { streams: [stream] });
  const put = (pk: string) => tables.call("PutItem", { TableName: "orders-01", Item: { pk: S(pk) } });
  const iterator = (ShardIteratorType: string, SequenceNumber?: string) =>
    tables.call("GetShardIterator", {
      StreamArn: `arn:aws:dynamodb:local:000000000000:table/orders-01/stream/${stream.label}`,
      ShardId: "shardId-00000001700000000000-orders-0",
      ShardIteratorType,
      SequenceNumber,
    });
  const numbers = async (from: object) =>
    ((await tables.call("GetRecords", from))["Records"] as _Record[]).map(({ dynamodb }) => dynamodb?.SequenceNumber);
  for (const pk of ["read", "missed"]) await put(pk);
  const [read, missed] = await numbers(await iterator("TRIM_HORIZON"));
  const resume = () => iterator("AFTER_SEQUENCE_NUMBER", read);
  expect(await numbers(await resume())).toEqual([missed]);
  tables.cluster.timeline.nowMs += 26 * 3_600_000;
  expect(await resume()).toMatchObject({ error: "TrimmedDataAccessException" });
  await put("later");
  expect(await resume()).toMatchObject({ error: "TrimmedDataAccessException" });
  const [later] = await numbers(await iterator("TRIM_HORIZON"));
  expect(await numbers(await iterator("AT_SEQUENCE_NUMBER", later))).toEqual([later]);
});

it("ends the shard of a disabled stream after its last record, and lets iterators expire", async () => {
  const tables = new VirtualTables(1);
  const stream = { label: "2023-11-14T22:13:20.000", viewType: "KEYS_ONLY", createdAtMs: 1_700_000_000_000 } as const;
  tables.define("orders-01", { streams: [stream] });
  await tables.call("PutItem", { TableName: "orders-01", Item: { pk: S("a") } });
  tables.define("orders-01", { streams: [{ ...stream, disabledAtMs: tables.clock.wallMs() }] });
  const StreamArn = `arn:aws:dynamodb:local:000000000000:table/orders-01/stream/${stream.label}`;
  const described = async () => {
    const { StreamDescription: description } = await tables.call("DescribeStream", { StreamArn });
    const { StreamStatus, Shards } = description as StreamDescription;
    return [StreamStatus, Shards?.[0]?.SequenceNumberRange?.EndingSequenceNumber];
  };
  const { ShardIterator } = await tables.call("GetShardIterator", {
    StreamArn,
    ShardId: "shardId-00000001700000000000-orders-0",
    ShardIteratorType: "TRIM_HORIZON",
  });
  const first = await tables.call("GetRecords", { ShardIterator });
  expect(first["Records"]).toHaveLength(1);
  const rest = () => tables.call("GetRecords", { ShardIterator: first["NextShardIterator"] });
  expect(await rest()).toHaveProperty("NextShardIterator");
  expect(await described()).toEqual(["DISABLING", undefined]);
  tables.cluster.timeline.run(5_001);
  expect(await described()).toEqual(["DISABLED", (first["Records"] as _Record[])[0]?.dynamodb?.SequenceNumber]);
  expect(await tables.call("GetRecords", { ShardIterator })).toEqual({ Records: first["Records"] });
  expect(await rest()).toEqual({ Records: [] });
  tables.cluster.timeline.run(15 * 60_000);
  expect(await rest()).toMatchObject({ error: "ExpiredIteratorException" });
});

const STREAM = { label: "2023-11-14T22:13:20.000", viewType: "KEYS_ONLY", createdAtMs: 1_700_000_000_000 } as const;

async function recordsOf(tables: VirtualTables): Promise<unknown> {
  const iterator = await tables.call("GetShardIterator", {
    StreamArn: `arn:aws:dynamodb:local:000000000000:table/orders-01/stream/${STREAM.label}`,
    ShardId: "shardId-00000001700000000000-orders-0",
    ShardIteratorType: "TRIM_HORIZON",
  });
  return (await tables.call("GetRecords", iterator))["Records"];
}

it("I445: has the changes that a member proposes whose disk was full when the stream was enabled", async () => {
  const tables = new VirtualTables();
  tables.define("orders-01");
  tables.catalogAt("n3");
  const keys = Array.from({ length: 30 }, (_, n) => `k${n}`);
  for (const key of keys) await tables.call("UpdateItem", adding("orders-01", key));
  tables.cluster.member("n3").storage.full = true;
  tables.define("orders-01", { streams: [STREAM] });
  for (const at of ["n1", "n3"])
    for (const key of keys) expect(await tables.call("UpdateItem", adding("orders-01", key), { at })).toEqual({});
  await tables.pass(10_000);
  expect(await recordsOf(tables)).toHaveLength(2 * keys.length);
});

it("I477: has all changes of a transaction that was answered just before the stream was disabled", async () => {
  const tables = new VirtualTables();
  tables.define("orders-01", { streams: [STREAM] });
  const TransactItems = Array.from({ length: 100 }, (_, n) => ({ Update: adding("orders-01", `k${n}`) }));
  expect(await tables.call("TransactWriteItems", { TransactItems })).toEqual({});
  tables.define("orders-01", { streams: [{ ...STREAM, disabledAtMs: tables.clock.wallMs() }] });
  await tables.pass(1_000);
  expect(await recordsOf(tables)).toHaveLength(100);
});
