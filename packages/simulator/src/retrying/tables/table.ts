/** The table of a run. It has a TTL and an index, and gets a second index during the faults. */
import type { Rng } from "@kvorum/core";
import { EPOCH_MS } from "../../world/wall-clock.js";
import type { Item } from "./history.js";
import type { Sdk } from "./sdk.js";

export const S = (text: string): { S: string } => ({ S: text });
export const N = (number: number): { N: string } => ({ N: String(number) });

export const TableName = "orders";
export const GROUPS = ["red", "green"];
export const INDEXES = ["first", "later"] as const;

/** An expiry that the run does not reach. */
export const NEVER = 1_800_000_000;

export const anyExpiry = ({ nowMs }: Sdk, rng: Rng): { N: string } =>
  N(rng.pick([NEVER, Math.floor((EPOCH_MS + nowMs) / 1_000) + rng.below(3)]));
export const isDue = (item: Item): boolean => Number(item["ends"]?.N ?? NEVER) < NEVER;

const attribute = (AttributeName: string): object => ({ AttributeName, AttributeType: "S" });
const index = (IndexName: string): object => ({
  IndexName,
  KeySchema: [{ AttributeName: "grp", KeyType: "HASH" }],
  Projection: { ProjectionType: "ALL" },
});

/** The members of a Query of an index. */
export const isIn = (group: string): object => ({
  KeyConditionExpression: "grp = :group",
  ExpressionAttributeValues: { ":group": S(group) },
});

/** Returns the table's description. */
export async function createTable(sdk: Sdk, more: object): Promise<Record<string, unknown>> {
  const { TableDescription } = await sdk.demand("CreateTable", {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    ...more,
    AttributeDefinitions: ["pk", "sk", "grp"].map(attribute),
    KeySchema: [
      { AttributeName: "pk", KeyType: "HASH" },
      { AttributeName: "sk", KeyType: "RANGE" },
    ],
    GlobalSecondaryIndexes: [index("first")],
  });
  await sdk.demand("UpdateTimeToLive", {
    TableName,
    TimeToLiveSpecification: { Enabled: true, AttributeName: "ends" },
  });
  return TableDescription as Record<string, unknown>;
}

/** Repeats the change until it gets an answer, as the guide says, and waits until the index is active. */
export async function addIndex(sdk: Sdk): Promise<void> {
  const change = {
    AttributeDefinitions: [attribute("grp")],
    GlobalSecondaryIndexUpdates: [{ Create: index("later") }],
  };
  while ((await sdk.call("UpdateTable", { TableName, ...change })).outcome === "unknown");
  const isActive = async (): Promise<boolean> => {
    const { Table } = (await sdk.call("DescribeTable", { TableName })).answer;
    const indexes = (Table as { GlobalSecondaryIndexes: { IndexStatus: string }[] } | undefined)
      ?.GlobalSecondaryIndexes;
    return indexes?.[1]?.IndexStatus === "ACTIVE";
  };
  while (!(await isActive())) await sdk.sleep(1_000);
}
