// tier: short
/** `startDynamoDB()` and `kvorum dev --dynamodb` stand in for DynamoDB Local. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBStreams } from "@aws-sdk/client-dynamodb-streams";
import { startDynamoDB } from "kvorum/testing";
import { expect, onTestFinished, test } from "vitest";
import { freePortBase } from "../support/node.js";
import { spawnKvorum } from "../support/program.js";
import { until } from "../support/until.js";

// The SDK would otherwise ask Amazon's metadata address.
process.env["AWS_EC2_METADATA_DISABLED"] = "true";

const TableName = "orders";
const account = "123456789012";
const configOf = (endpoint: string) => ({
  endpoint,
  region: "us-east-1",
  credentials: { accessKeyId: "a", secretAccessKey: "b" },
  maxAttempts: 1,
});

/** Uses each part that works in the background, or that a setting switches on. */
async function useEverything(endpoint: string): Promise<void> {
  const db = new DynamoDB(configOf(endpoint));
  const streams = new DynamoDBStreams(configOf(endpoint));
  const { TableDescription: table } = await db.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    SSESpecification: { Enabled: true },
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" },
  });
  expect(table).toMatchObject({ TableArn: expect.stringContaining(account), SSEDescription: { Status: "ENABLED" } });
  await db.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  });
  const ends = { N: String(Math.floor(Date.now() / 1000) - 60) };
  await db.transactWriteItems({
    TransactItems: ["a", "b"].map((S) => ({ Put: { TableName, Item: { id: { S }, ends } } })),
  });

  const StreamArn = table?.LatestStreamArn;
  const ShardId = (await streams.describeStream({ StreamArn })).StreamDescription?.Shards?.[0]?.ShardId;
  const { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" });
  await until("the stream has both", async () => (await streams.getRecords({ ShardIterator })).Records?.length === 2);

  await db.updateTable({
    TableName,
    AttributeDefinitions: [{ AttributeName: "ends", AttributeType: "N" }],
    GlobalSecondaryIndexUpdates: [
      {
        Create: {
          IndexName: "ends",
          KeySchema: [{ AttributeName: "ends", KeyType: "HASH" }],
          Projection: { ProjectionType: "ALL" },
        },
      },
    ],
  });
  await until("the index has both", async () => (await db.scan({ TableName, IndexName: "ends" })).Count === 2);
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "ends" } });
  await until("both have expired", async () => (await db.scan({ TableName })).Count === 0);
}

test("startDynamoDB gives a whole database of its own", async () => {
  const [one, other] = await Promise.all([startDynamoDB({ account }), startDynamoDB()]);
  for (const { close } of [one, other]) onTestFinished(close);
  await useEverything(one.endpoint);
  expect((await new DynamoDB(configOf(other.endpoint)).listTables({})).TableNames).toEqual([]);
  await expect(startDynamoDB({ port: Number(new URL(one.endpoint).port) })).rejects.toThrow("EADDRINUSE");
});

test.each([{ port: -1 }, { account: "123" }, { prot: 8000 }, 8000])("startDynamoDB refuses %j", async (options) => {
  await expect(startDynamoDB(options as never)).rejects.toThrow(RangeError);
});

test("it answers while its program is blocked, leaves no files, and lets the program end", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-stand-in-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const program = `
    import { execFileSync } from "node:child_process";
    import { startDynamoDB } from "kvorum/testing";
    process.chdir(process.env.TMPDIR);
    const { endpoint, close } = await startDynamoDB();
    const ask = "fetch(process.argv[1]).then(({ status }) => console.log(status))";
    execFileSync(process.execPath, ["-e", ask, endpoint], { stdio: "inherit" });
    await close();`;
  const env = { TMPDIR: folder, HOME: folder };
  const printed = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { env });
  expect([printed, await readdir(folder)]).toEqual([{ stdout: "200\n", stderr: "" }, []]);
});

test("kvorum dev --nodes 1 --dynamodb serves the same", async () => {
  const base = await freePortBase(6);
  const address = `127.0.0.1:${base + 5}`;
  const dev = spawnKvorum(
    `dev --nodes 1 --dynamodb ${address} --dynamodb-account ${account} --port-base ${base}`.split(" "),
  );
  const ended = once(dev, "exit");
  onTestFinished(async () => {
    dev.kill();
    await ended;
  });
  for await (const line of createInterface(dev.stdout)) if (line === "ready") break;
  await useEverything(`http://${address}`);
});

test.each(["README.md", "docs/guide/from-dynamodb.md", "docs/guide/testing.md"])(
  "%s uses a real region",
  async (page) => {
    expect(await readFile(new URL(`../../${page}`, import.meta.url), "utf8")).not.toMatch(/region: "(?!us-east-1")/);
  },
);
