/** The three kinds of runs. In each, clients work during random faults. Then all is healed, and the answers are judged. */
import { isDeepStrictEqual } from "node:util";
import type { InjectedBug } from "@kvorum/core";
import { Administrators } from "./administrators.js";
import { AvailableClients } from "./available-clients.js";
import { type Client, PROGRAMS, queryIndex, scan } from "./consistent-clients.js";
import { History, type Item, keyOf, type StreamRecord } from "./history.js";
import type { Sdk } from "./sdk.js";
import { addIndex, createTable, GROUPS, INDEXES, isDue, isIn, TableName } from "./table.js";
import { type Result, type Verdict, World } from "./world.js";

/** Reads a stream from its beginning, each page through any member, until a page is empty after `isOver`. */
async function follow(sdk: Sdk, StreamArn: unknown, isOver: () => boolean): Promise<StreamRecord[]> {
  const { StreamDescription } = await sdk.demand("DescribeStream", { StreamArn });
  const [{ ShardId }] = (StreamDescription as { Shards: [{ ShardId: string }] }).Shards;
  let { ShardIterator } = await sdk.demand("GetShardIterator", {
    StreamArn,
    ShardId,
    ShardIteratorType: "TRIM_HORIZON",
  });
  const records: StreamRecord[] = [];
  for (;;) {
    const isLast = isOver();
    const { outcome, answer } = await sdk.call("GetRecords", { ShardIterator, Limit: sdk.rng.pick([7, 1_000]) });
    if (outcome === "refused") sdk.doors.errors.push(`GetRecords has got ${JSON.stringify(answer)}`);
    const page = (answer["Records"] ?? []) as StreamRecord[];
    records.push(...page);
    ShardIterator = answer["NextShardIterator"] ?? ShardIterator;
    if (page.length > 0) continue;
    if (outcome === "refused" || (isLast && outcome === "done")) return records;
    await sdk.doors.sleep(500);
  }
}

export function runConsistent(seed: number, bugs?: readonly InjectedBug[]): Promise<Result> {
  const world = new World(seed, bugs);
  const { doors, sdk } = world;
  const history = new History();
  const run = async (): Promise<Verdict> => {
    const StreamSpecification = { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" };
    const { LatestStreamArn } = await createTable(sdk, { StreamSpecification });
    let isOver = false;
    const following = follow(sdk, LatestStreamArn, () => isOver);
    // The follower gets its first iterator before the faults.
    await doors.sleep(100);
    await world.work((rng) => rng.pick(PROGRAMS)({ sdk, rng, history }), { beside: addIndex });
    const client: Client = { sdk, rng: world.rng, history };
    const reads = [
      scan(client),
      ...INDEXES.flatMap((index) => GROUPS.map((group) => queryIndex(client, index, group))),
    ];
    if ((await Promise.all(reads)).includes(false)) history.found.push("the healed table cannot be read");
    const { Items } = await sdk.demand("Scan", { TableName });
    if ((Items as Item[]).some(isDue)) history.found.push("an item has not expired");
    isOver = true;
    const [followed, stream] = await Promise.all([following, follow(sdk, LatestStreamArn, () => true)]);
    if (!isDeepStrictEqual(followed, stream))
      history.found.push("two readers of the stream have got different records");
    history.judge(stream, Items as Item[], isDue);
    return { violations: history.found, changes: stream.length };
  };
  return world.run(run);
}

export function runAvailable(seed: number): Promise<Result> {
  const world = new World(seed);
  const { sdk } = world;
  const clients = new AvailableClients(sdk);
  const read = async (operation: string, request: object): Promise<Item[] | undefined> =>
    (await sdk.pages<Item>(operation, { TableName, ...request }))?.items.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  const run = async (): Promise<Verdict> => {
    await createTable(sdk, { Tags: [{ Key: "kvorum:writes", Value: "available" }] });
    // A write may have been acknowledged by one member alone.
    await world.work((rng) => clients.step(rng), { beside: addIndex, mayLoseDisk: false });
    const items = (await read("Scan", {})) ?? [];
    const found = clients.judge(items);
    if (items.some(isDue)) found.push("an item has not expired");
    for (const IndexName of INDEXES)
      for (const group of GROUPS) {
        const wanted = items.filter((item) => item["grp"]?.S === group);
        if (!isDeepStrictEqual(await read("Query", { IndexName, ...isIn(group) }), wanted))
          found.push(`the index ${IndexName} differs from the table for ${group}`);
      }
    for (const item of items) {
      const { Item: got } = await sdk.demand("GetItem", { TableName, Key: { pk: item["pk"], sk: item["sk"] } });
      if (!isDeepStrictEqual(got, item)) found.push(`${keyOf(item)}: GetItem differs from the scan`);
    }
    return { violations: found, changes: clients.changes };
  };
  return world.run(run);
}

export function runAdministrators(seed: number): Promise<Result> {
  const world = new World(seed);
  const administrators = new Administrators(world.sdk);
  const run = async (): Promise<Verdict> => {
    await world.work((rng) => administrators.step(rng));
    return { violations: await administrators.judge(), changes: administrators.changes };
  };
  return world.run(run);
}
