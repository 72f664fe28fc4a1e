// tier: more
/** Requests that read many items fetch little more than they answer, and share a limit of memory (I489). */
import { afterEach, beforeAll, beforeEach, expect, it, vi } from "vitest";
import { ReadRoom } from "../../../src/network/http/reading.js";
import { type Answer, S, VirtualTables } from "../virtual-tables.js";

type Reader = { read(...given: unknown[]): void };

const MIB = 1024 * 1024;
const tables = new VirtualTables(1);
const keys = Array.from({ length: 100 }, (_, n) => ({ pk: S(`k${n}`) }));
/** `firstRunning`: how many reads had begun when the first one ended. */
let seen = { fetched: 0, running: 0, mostRunning: 0, firstRunning: 0 };

const batch = (table: string, count = 100): Promise<Answer> =>
  tables.begin("BatchGetItem", { RequestItems: { [table]: { Keys: keys.slice(0, count) } } });
const all = (count: number, begin: () => Promise<Answer>): Promise<Answer[]> =>
  tables.wait(Promise.all(Array.from({ length: count }, begin)));

/** Counts the node's reads, each of which takes `ms`. */
function watchReads(ms = 2): void {
  const { functions, streams } = tables.cluster.node("n1");
  vi.restoreAllMocks();
  seen = { fetched: 0, running: 0, mostRunning: 0, firstRunning: 0 };
  const watched = [
    [functions, "read"],
    [functions, "readTogether"],
    [streams, "read"],
  ] as unknown as [Reader, "read"][];
  for (const [reader, name] of watched) {
    const read = reader[name].bind(reader);
    vi.spyOn(reader, name).mockImplementation((...given: unknown[]) => {
      const reply = given.pop() as (outcome: unknown) => void;
      const answer = (outcome: unknown): void => {
        seen.firstRunning ||= seen.running;
        seen.running--;
        reply(outcome);
      };
      seen.fetched++;
      seen.mostRunning = Math.max(seen.mostRunning, ++seen.running);
      read(...given, (outcome: unknown) => tables.clock.after(ms, () => answer(outcome)));
    });
  }
}

beforeAll(async () => {
  for (const [TableName, length] of Object.entries({ large: 400_000, small: 10 })) {
    tables.define(TableName);
    const v = S("x".repeat(length));
    for (const key of keys) await tables.call("PutItem", { TableName, Item: { ...key, v } });
  }
}, 120_000);

beforeEach(() => {
  tables.reads = new ReadRoom(8 * MIB, tables.clock);
  watchReads();
});

afterEach(() => {
  vi.restoreAllMocks();
  expect(tables.reads.bytes).toBe(0);
});

it("a batch stops fetching when its answer is full", async () => {
  const answer = await tables.wait(batch("large"));
  expect(answer).toHaveProperty("Responses.large.length", 41);
  expect(answer["UnprocessedKeys"]).toEqual({ large: { Keys: keys.slice(41) } });
  expect(seen.fetched).toBe(42);
});

it("a batch returns all of its large items if their projections are small", async () => {
  const RequestItems = { large: { Keys: keys, ProjectionExpression: "pk" } };
  expect(await tables.call("BatchGetItem", { RequestItems })).toEqual({
    Responses: { large: keys },
    UnprocessedKeys: {},
  });
});

it("a SELECT of many keys stops fetching when its page is full", async () => {
  const Statement = `SELECT pk FROM large WHERE pk IN [${keys
    .slice(0, 30)
    .map(({ pk }) => `'${pk.S}'`)
    .join()}]`;
  const { Items, NextToken } = await tables.call("ExecuteStatement", { Statement });
  expect(Items).toHaveLength(3);
  expect(seen.fetched).toBe(3);
  expect(await tables.call("ExecuteStatement", { Statement, NextToken })).toHaveProperty("Items.length", 3);
});

const ten = keys.slice(0, 10);
it.each([
  ["BatchGetItem", { RequestItems: { large: { Keys: ten } } }, 20],
  [
    "BatchExecuteStatement",
    { Statements: ten.map(({ pk }) => ({ Statement: `SELECT * FROM large WHERE pk = '${pk.S}'` })) },
    20,
  ],
  ["TransactGetItems", { TransactItems: ten.map((Key) => ({ Get: { TableName: "large", Key } })) }, 2],
])("large calls of %s take turns", async (operation, request, readsAtOnce) => {
  const answers = await all(5, () => tables.begin(operation, request));
  for (const { Responses } of answers) expect(Object.values(Responses as object).flat()).toHaveLength(10);
  expect(seen.mostRunning).toBe(readsAtOnce);
});

it("calls of GetRecords take turns, unless the stream's last pages were small", async () => {
  const stream = { label: "2023-11-14T22:13:20.000", viewType: "NEW_IMAGE", createdAtMs: 1_700_000_000_000 } as const;
  tables.define("streamed", { streams: [stream] });
  await tables.call("PutItem", { TableName: "streamed", Item: { pk: S("k") } });
  const iterator = await tables.call("GetShardIterator", {
    StreamArn: `arn:aws:dynamodb:local:000000000000:table/streamed/stream/${stream.label}`,
    ShardId: "shardId-00000001700000000000-streamed",
    ShardIteratorType: "TRIM_HORIZON",
  });
  tables.cluster.timeline.run(1_000);
  for (const readsAtOnce of [8, 20]) {
    watchReads();
    const answers = await all(20, () => tables.begin("GetRecords", iterator));
    for (const answer of answers) expect(answer).toHaveProperty("Records.length", 1);
    expect(seen.firstRunning).toBe(readsAtOnce);
  }
});

it("a batch of small items reads all at once, and passes large batches that wait", async () => {
  await tables.wait(batch("small"));
  watchReads(500);
  const large = [batch("large", 20), batch("large", 20)];
  expect(await tables.wait(batch("small"))).toHaveProperty("Responses.small.length", 100);
  expect(seen.mostRunning).toBe(120);
  await tables.wait(Promise.all(large));
});

it("items that are larger than expected stay unprocessed if there is no room", async () => {
  tables.reads.learn(tables.catalog.find("large")?.bucket ?? "", 10);
  const answers = await all(3, () => batch("large", 15));
  const counts = answers.map(({ Responses }) => (Responses as { large: [] } | undefined)?.large.length ?? 0);
  expect(counts[0]).toBe(15);
  expect(counts[2]).toBeLessThan(15);
});

it("reads that hang give up their reservation, and a batch that gets no turn is throttled", async () => {
  watchReads(15_000);
  const answers = await all(8, () => batch("large", 11));
  expect(answers[3]).toHaveProperty("Responses.large.length", 11);
  expect(answers[7]).toEqual({ error: "overloaded", effect: "none" });
});
