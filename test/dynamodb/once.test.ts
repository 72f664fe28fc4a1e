// tier: more
/** An unchanged SDK writes through a balancer that loses answers, while nodes are killed. */
import { ConditionalCheckFailedException, DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { useCluster } from "../support/cluster.js";
import { lossyBalancer } from "../support/lossy-balancer.js";
import { useProcesses } from "../support/node-host.js";
import { until } from "../support/until.js";

useProcesses();

process.env["AWS_EC2_METADATA_DISABLED"] = "true";
const credentials = { accessKeyId: "dummy", secretAccessKey: "dummy" };
const TableName = "ledger";
const KILLS = count(2, 30);
const CALLS_BETWEEN_FAULTS = count(100, 1_000);
const STEP_CALLS = 100;
const HOT_WRITERS = count(12, 48);
const ACCOUNTS = ["a", "b", "c", "d"];

const cluster = useCluster({ hasDynamodb: true });

test("I465, I473: nothing is lost or applied twice, and no write fails because of itself", async () => {
  const healthy = new Set(cluster().nodes);
  const balancer = await lossyBalancer(() => [...healthy].map((node) => node.dynamodb), 5);
  const client = new DynamoDB({ endpoint: balancer.url, region: "us-east-1", credentials });
  onTestFinished(() => [client.destroy(), balancer.close()]);
  const db = DynamoDBDocument.from(client);
  await client.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
  });
  const adding = (pk: string, amount: number) => ({
    TableName,
    Key: { pk },
    UpdateExpression: "ADD n :amount",
    ExpressionAttributeValues: { ":amount": amount },
  });
  // Too large for a receipt, so that each answer with it must be remembered by the owners.
  await db.put({ TableName, Item: { pk: "hot", padding: "x".repeat(500) } });

  const tickets: number[] = [];
  const takeTicket = async (): Promise<void> => {
    const { Attributes } = await db.update({ ...adding("hot", 1), ReturnValues: "ALL_NEW" });
    tickets.push(Attributes?.["n"] as number);
  };

  let seats = 0;
  const raceForSeat = async (): Promise<void> => {
    const pk = `seat ${seats++}`;
    const claim = async (guest: string): Promise<string[]> => {
      try {
        await db.put({ TableName, Item: { pk, guest }, ConditionExpression: "attribute_not_exists(pk)" });
        return [guest];
      } catch (error) {
        if (error instanceof ConditionalCheckFailedException) return [];
        throw error;
      }
    };
    const winners = (await Promise.all(["ann", "bob"].map(claim))).flat();
    expect(winners).toEqual([(await db.get({ TableName, Key: { pk } })).Item?.["guest"]]);
  };

  const balances = ACCOUNTS.map(() => 0);
  const stored = async (): Promise<number[]> => {
    const TransactItems = ACCOUNTS.map((pk) => ({ Get: { TableName, Key: { pk } } }));
    return (await db.transactGet({ TransactItems })).Responses?.map(({ Item }) => Number(Item?.["n"] ?? 0)) ?? [];
  };
  let transfers = 0;
  const transfer = async (): Promise<void> => {
    const amount = ++transfers;
    const moves = [-amount, amount].map((change, side) => ({ change, at: (amount + side) % ACCOUNTS.length }));
    await db.transactWrite({
      TransactItems: moves.map(({ at, change }) => ({ Update: adding(ACCOUNTS[at] ?? "", change) })),
    });
    for (const { at, change } of moves) balances[at] = (balances[at] ?? 0) + change;
    expect((await stored()).reduce((sum, balance) => sum + balance)).toBe(0);
  };

  let calls = 0;
  let isOver = false;
  const errors: unknown[] = [];
  const kinds = [
    ...Array.from({ length: HOT_WRITERS }, () => takeTicket),
    raceForSeat,
    raceForSeat,
    transfer,
    transfer,
  ];
  const running = kinds.map(async (work) => {
    for (; !isOver && errors.length === 0; calls++) await work().catch((error: unknown) => errors.push(error));
  });
  // In steps, so that the deadline finds a stall and does not ask for a speed.
  const goOn = async (): Promise<void> => {
    const callsBefore = calls;
    const transfersBefore = transfers;
    for (let more = STEP_CALLS; more <= CALLS_BETWEEN_FAULTS; more += STEP_CALLS)
      await until("the clients go on", () => errors.length > 0 || calls >= callsBefore + more);
    await until("the transfers go on", () => errors.length > 0 || transfers > transfersBefore + 2);
  };
  try {
    for (let kill = 0; kill < KILLS && errors.length === 0; kill++) {
      await goOn();
      const node = cluster().node(kill % 3);
      healthy.delete(node);
      await node.kill();
      await goOn();
      await node.start();
      await cluster().settled();
      healthy.add(node);
    }
  } finally {
    isOver = true;
    await Promise.all(running);
  }

  expect(errors).toEqual([]);
  expect(balancer.lost()).toBeGreaterThan(KILLS * 10);
  expect(tickets.toSorted((a, b) => a - b)).toEqual(tickets.map((_, at) => at + 1));
  expect((await db.get({ TableName, Key: { pk: "hot" } })).Item?.["n"]).toBe(tickets.length);
  expect(await stored()).toEqual(balances);
});
