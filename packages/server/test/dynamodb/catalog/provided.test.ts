/** Tables show encryption and recovery only where the operator provides them (I541), and ARNs have the chosen account. */
import { DynamoDBStreams } from "@aws-sdk/client-dynamodb-streams";
import type { RiskView } from "@kvorum/core";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { resolveConfig } from "../../../src/config/resolve-config.js";
import { useServedNodes } from "../served.js";

const ACCOUNT = "012345678901";
const PLAIN = 0;
const PROVIDING = 1;
const warnings: string[] = [];
const served = useServedNodes({
  replicas: 2,
  log: (level, event, about) => void (level === "warn" && warnings.push(`${event} ${JSON.stringify(about)}`)),
});
beforeAll(async () => {
  await served.start(PROVIDING, { dynamodbProvided: ["encryption", "recovery"], dynamodbAccount: ACCOUNT });
  await served.settled();
}, 120_000);

const described = async (at: number, TableName?: string) =>
  (await served.client(at).describeTable({ TableName })).Table;
const risks = async () =>
  ((await (await served.rest("GET", "/v1/risk", undefined, PROVIDING)).json()) as RiskView).lines.join("\n");
const recover = (at: number, TableName: string, PointInTimeRecoveryEnabled: boolean, RecoveryPeriodInDays?: number) =>
  served.client(at).updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled, RecoveryPeriodInDays },
  });
const recovery = async (at: number, TableName: string) =>
  (await served.client(at).describeContinuousBackups({ TableName })).ContinuousBackupsDescription
    ?.PointInTimeRecoveryDescription;

test("recovery is switched on where it is provided, and off everywhere", async () => {
  const name = await served.table();
  await recover(PLAIN, name, false);
  await expect(recover(PLAIN, name, true)).rejects.toThrow(/--dynamodb-provided recovery.* tainted/);
  await expect(recover(PROVIDING, name, true, 36)).rejects.toThrow("less than or equal to 35");
  await expect(recover(PROVIDING, "missing", true)).rejects.toMatchObject({ name: "TableNotFoundException" });
  for (const days of [undefined, 7]) {
    await recover(PROVIDING, name, true, days);
    expect(await recovery(PROVIDING, name)).toEqual({
      PointInTimeRecoveryStatus: "ENABLED",
      RecoveryPeriodInDays: days ?? 35,
    });
  }
  expect(await recovery(PLAIN, name)).toEqual({ PointInTimeRecoveryStatus: "DISABLED" });
  expect(await risks()).toContain(`${name} asks for recovery, and is not backed up on n1:`);
  await recover(PLAIN, name, false);
  expect(await recovery(PROVIDING, name)).toEqual({ PointInTimeRecoveryStatus: "DISABLED" });
});

test("the refusal of replicas, which Terraform adds after the table, warns of the taint too", async () => {
  const request = { TableName: await served.table(), ReplicaUpdates: [{ Create: { RegionName: "us-west-2" } }] };
  await expect(served.client().updateTable(request)).rejects.toThrow("tainted");
});

test("encryption is read back where it is provided, and reported for the other members", async () => {
  const TableName = await served.table({ SSESpecification: { Enabled: true } });
  await served.client().updateTable({ TableName, TableClass: "STANDARD" });
  expect((await described(PLAIN, TableName))?.SSEDescription).toBeUndefined();
  expect((await described(PROVIDING, TableName))?.SSEDescription).toMatchObject({ Status: "ENABLED", SSEType: "KMS" });
  expect(warnings.filter((line) => line.includes("not encrypted"))).toEqual([expect.stringContaining(TableName)]);
  expect(await risks()).toContain(`${TableName} asks for encryption, and is not encrypted on n1:`);
  const own = `arn:aws:kms:eu-west-1:${ACCOUNT}`;
  const foreign = "arn:aws:kms:us-east-1:111111111111:key/k";
  for (const [KMSMasterKeyId, arn] of Object.entries({
    k: `${own}:key/k`,
    "alias/k": `${own}:alias/k`,
    [foreign]: foreign,
  })) {
    await served
      .client()
      .updateTable({ TableName, SSESpecification: { Enabled: true, SSEType: "KMS", KMSMasterKeyId } });
    expect((await described(PROVIDING, TableName))?.SSEDescription?.KMSMasterKeyArn).toBe(arn);
  }
  await served.client().updateTable({ TableName, SSESpecification: { Enabled: false } });
  expect((await described(PROVIDING, TableName))?.SSEDescription).toBeUndefined();
  expect(await risks()).not.toContain("not encrypted");
});

test("ARNs have the chosen account, and those from before the choice stay valid", async () => {
  const name = await served.table({ StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } });
  const arn = `arn:aws:dynamodb:eu-west-1:${ACCOUNT}:table/${name}`;
  const streams = new DynamoDBStreams(served.config(PROVIDING));
  onTestFinished(() => streams.destroy());
  for (const table of [await described(PLAIN, name), await described(PROVIDING, name)]) {
    expect((await described(PROVIDING, table?.TableArn))?.TableArn).toBe(arn);
    await streams.describeStream({ StreamArn: table?.LatestStreamArn });
  }
  await expect(described(PLAIN, arn)).rejects.toThrow("--dynamodb-account");
  expect(await risks()).toContain(`on n1 and ${ACCOUNT} on n2`);
});

test("both are settings like any other", () => {
  const configOf = (env: object) =>
    resolveConfig({ flags: new Map(), env: { KVORUM_NAME: "n", KVORUM_DATA: "d", ...env } }).config;
  expect(
    configOf({ KVORUM_DYNAMODB_PROVIDED: "Recovery, encryption", KVORUM_DYNAMODB_ACCOUNT: ACCOUNT }),
  ).toMatchObject({ dynamodbProvided: ["recovery", "encryption"], dynamodbAccount: ACCOUNT });
  expect(() => configOf({ KVORUM_DYNAMODB_PROVIDED: "backups" })).toThrow("encryption or recovery");
  expect(() => configOf({ KVORUM_DYNAMODB_ACCOUNT: "123" })).toThrow("twelve digits");
});
