/** The three workloads on tables, and what each demands after the healing. */
import { isDeepStrictEqual } from "node:util";
import { intentsOf } from "../../check/consistent/judge.js";
import { lasting, type RetryingWorkload } from "../stage.js";
import { Administrators, idIn } from "./administrators.js";
import { AvailableClients } from "./available-clients.js";
import { type Client, PROGRAMS, queryIndex, scan } from "./consistent-clients.js";
import { History, type Item, keyOf, type StreamRecord } from "./history.js";
import type { Call, Sdk } from "./sdk.js";
import { addIndex, createTable, GROUPS, INDEXES, isDue, isIn, TableName } from "./table.js";

/** Reads a stream from its beginning, each page through any member. */
class StreamReader {
  readonly records: StreamRecord[] = [];
  #iterator: unknown;

  constructor(readonly sdk: Sdk) {}

  async open(StreamArn: unknown): Promise<void> {
    const { StreamDescription } = await this.sdk.demand("DescribeStream", { StreamArn });
    const [{ ShardId }] = (StreamDescription as { Shards: [{ ShardId: string }] }).Shards;
    const start = { StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" };
    this.#iterator = (await this.sdk.demand("GetShardIterator", start))["ShardIterator"];
  }

  /** Returns whether it has got to the end. */
  async catchUp(): Promise<boolean> {
    const { sdk } = this;
    for (;;) {
      const request = { ShardIterator: this.#iterator, Limit: sdk.rng.pick([7, 1_000]) };
      const { outcome, answer } = await sdk.call("GetRecords", request);
      if (outcome === "refused") sdk.stage.report(CONSISTENT, `GetRecords has got ${JSON.stringify(answer)}`);
      const page = (answer["Records"] ?? []) as StreamRecord[];
      this.records.push(...page);
      this.#iterator = answer["NextShardIterator"] ?? this.#iterator;
      if (page.length === 0) return outcome === "done";
    }
  }
}

const CONSISTENT = "a-table-agrees-with-every-answer";

interface OnTables extends Pick<RetryingWorkload, "step" | "beside"> {
  prepare?(): Promise<unknown>;
  /** Returns what is wrong. */
  judge(): Promise<string[]>;
}

function workloadOf(sdk: Sdk, invariant: string, parts: OnTables): RetryingWorkload {
  return {
    ...parts,
    get acknowledged() {
      return sdk.written.length;
    },
    async prepare() {
      await parts.prepare?.();
      sdk.beginLosses();
    },
    async judge() {
      await sdk.calm();
      for (const what of await parts.judge()) sdk.stage.report(invariant, what);
    },
  };
}

/** Retries some of the calls, of which each must get the same `part` of its first answer. */
async function changedAnswers(sdk: Sdk, calls: readonly Call[], part: (call: Call) => unknown): Promise<string[]> {
  return (await sdk.retryLate(calls))
    .filter(([first, late]) => late.outcome !== "done" || !isDeepStrictEqual(part(first), part(late)))
    .map(
      ([first, late]) =>
        `${first.id} was told ${JSON.stringify(first.answer)}, and then ${JSON.stringify(late.answer)}`,
    );
}

/** I465, I468, I472, I479: a consistent table, its indexes and its stream agree with every answer. */
export function consistentTable(sdk: Sdk): RetryingWorkload {
  const { world } = sdk.stage;
  const history = new History();
  const follower = new StreamReader(sdk);
  const latecomer = new StreamReader(sdk);
  const items = async (): Promise<Item[]> => (await sdk.demand("Scan", { TableName }))["Items"] as Item[];
  const unfinished = async (): Promise<string[]> => {
    if ((await items()).some(isDue)) return ["an item has not expired"];
    const open = intentsOf(world, true);
    if (open.length > 0) return [`these hold an intent or an outbox: ${open.join(", ")}`];
    const client: Client = { sdk, rng: sdk.rng, history };
    const queries = INDEXES.flatMap((index) => GROUPS.map((group) => queryIndex(client, index, group)));
    const reads = await Promise.all([scan(client), ...queries, follower.catchUp(), latecomer.catchUp()]);
    return reads.includes(false) ? ["the healed table cannot be read"] : [];
  };
  return workloadOf(sdk, CONSISTENT, {
    async prepare() {
      const StreamSpecification = { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" };
      const { LatestStreamArn } = await createTable(sdk, { StreamSpecification });
      for (const reader of [follower, latecomer]) await reader.open(LatestStreamArn);
    },
    step: (rng, client) => (client === 0 ? follower.catchUp() : rng.pick(PROGRAMS)({ sdk, rng, history })),
    beside: () => addIndex(sdk),
    async judge() {
      const found = await changedAnswers(sdk, sdk.written, ({ answer }) => answer["Attributes"]);
      found.push(...(await lasting(world, unfinished)));
      if (!isDeepStrictEqual(follower.records, latecomer.records))
        found.push("two readers of the stream have got different records");
      history.judge(latecomer.records, await items(), isDue);
      return [...history.found, ...found];
    },
  });
}

/** I471: an available table keeps each change once, and its indexes follow. */
export function availableTable(sdk: Sdk): RetryingWorkload {
  const clients = new AvailableClients(sdk);
  const read = async (operation: string, request: object): Promise<Item[] | undefined> =>
    (await sdk.pages<Item>(operation, { TableName, ...request }))?.items.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  const compare = async (): Promise<string[]> => {
    const items = (await read("Scan", {})) ?? [];
    const found = clients.judge(items);
    if (items.some(isDue)) found.push("an item has not expired");
    if (found.length > 0) return found;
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
    return found;
  };
  return workloadOf(sdk, "an-available-table-keeps-each-change", {
    prepare: () => createTable(sdk, { Tags: [{ Key: "kvorum:writes", Value: "available" }] }),
    step: (rng) => clients.step(rng),
    beside: () => addIndex(sdk),
    async judge() {
      await clients.finish();
      return [...(await changedAnswers(sdk, sdk.written, () => {})), ...(await lasting(sdk.stage.world, compare))];
    },
  });
}

/** I446: all members end with the tables that were created and not deleted. */
export function tableChanges(sdk: Sdk): RetryingWorkload {
  const administrators = new Administrators(sdk);
  return workloadOf(sdk, "tables-change-in-one-order", {
    step: (rng) => administrators.step(rng),
    async judge() {
      const changes = sdk.written.filter(({ operation }) => operation.endsWith("Table"));
      return [
        ...(await changedAnswers(sdk, changes, idIn)),
        ...(await lasting(sdk.stage.world, () => administrators.judge())),
      ];
    },
  });
}
