/** The operations on tables and tags, through the SDK. */
import { randomBytes } from "node:crypto";
import type { CreateTableInput, GlobalSecondaryIndex, UpdateTableInput } from "@aws-sdk/client-dynamodb";
import { beforeAll, describe, expect, test } from "vitest";
import { eventually, tableInput, useServedNodes } from "../served.js";

const served = useServedNodes();
const INVALID = "One or more parameter values were invalid: ";
const AVAILABLE = [{ Key: "kvorum:writes", Value: "available" }];
const KEY = { pk: { S: "a" }, sk: { S: "b" } };
const UNITS = { ReadCapacityUnits: 2, WriteCapacityUnits: 3 };

const defined = (...names: string[]) => names.map((AttributeName) => ({ AttributeName, AttributeType: "S" as const }));
const keyOf = (...names: string[]) =>
  names.map((AttributeName, at) => ({ AttributeName, KeyType: at === 0 ? ("HASH" as const) : ("RANGE" as const) }));
const index = (IndexName: string, ...names: string[]): GlobalSecondaryIndex => ({
  IndexName,
  KeySchema: keyOf(...names),
  Projection: { ProjectionType: "ALL" },
});
const described = async (TableName: string) => (await served.client().describeTable({ TableName })).Table;

test("a description repeats what the table was created with, but claims no encryption", async () => {
  const TableName = await served.table({
    BillingMode: "PROVISIONED",
    ProvisionedThroughput: UNITS,
    SSESpecification: { Enabled: true },
    AttributeDefinitions: defined("sk", "pk", "at"),
    LocalSecondaryIndexes: [index("local", "pk", "at")],
    GlobalSecondaryIndexes: [{ ...index("global", "at"), ProvisionedThroughput: UNITS }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" },
  });
  const table = await described(TableName);
  const arn = table?.TableArn as string;
  expect(arn).toMatch(new RegExp(`^arn:aws:dynamodb:eu-west-1:\\d{12}:table/${TableName}$`));
  expect(table).toMatchObject({
    TableStatus: "ACTIVE",
    ItemCount: 0,
    TableSizeBytes: 0,
    KeySchema: keyOf("pk", "sk"),
    AttributeDefinitions: defined("at", "pk", "sk"),
    ProvisionedThroughput: UNITS,
    WarmThroughput: { Status: "ACTIVE" },
    LocalSecondaryIndexes: [index("local", "pk", "at")],
    GlobalSecondaryIndexes: [{ ...index("global", "at"), IndexStatus: "ACTIVE", IndexArn: `${arn}/index/global` }],
    LatestStreamArn: `${arn}/stream/${table?.LatestStreamLabel}`,
  });
  expect([table?.SSEDescription, table?.BillingModeSummary]).toEqual([undefined, undefined]);
  expect(await described(arn)).toMatchObject({ TableId: table?.TableId });
  await expect(described(arn.replace(/\d{12}/, "1".repeat(12)))).rejects.toMatchObject({
    name: "AccessDeniedException",
  });
});

const many = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const WRONG_TABLES: readonly (readonly [string, Partial<CreateTableInput>])[] = [
  ["The parameter 'TableName' is required", { TableName: undefined }],
  ["Value 'ab' at 'tableName' failed", { TableName: "ab", KeySchema: [] }],
  ["keyType=RANGE)]' at 'keySchema' failed", { KeySchema: keyOf("pk", "sk", "x") }],
  ["The first KeySchemaElement is not a HASH", { KeySchema: keyOf("pk", "sk").reverse() }],
  ["element in the KeySchema have the same name", { KeySchema: keyOf("pk", "pk") }],
  ["Keys: [pk, x], AttributeDefinitions: [pk, sk]", { KeySchema: keyOf("pk", "x") }],
  [`${INVALID}Number of attributes in KeySchema`, { KeySchema: keyOf("pk") }],
  [`${INVALID}Duplicate AttributeName`, { AttributeDefinitions: defined("pk", "sk", "sk") }],
  [`${INVALID}ReadCapacityUnits and WriteCapacityUnits must both`, { BillingMode: "PROVISIONED" }],
  [`${INVALID}Neither ReadCapacityUnits`, { ProvisionedThroughput: UNITS }],
  [`${INVALID}List of GlobalSecondaryIndexes is empty`, { GlobalSecondaryIndexes: [] }],
  ["same leading hash key", { LocalSecondaryIndexes: [index("local", "sk", "pk")] }],
  [
    "Duplicate index name: one",
    { LocalSecondaryIndexes: [index("one", "pk", "sk")], GlobalSecondaryIndexes: [index("one", "sk")] },
  ],
  ["per-table limit of 20", { GlobalSecondaryIndexes: many(21, (at) => index(`index${at}`, "sk")) }],
  [
    "NonKeyAttributes is not specified",
    { GlobalSecondaryIndexes: [{ ...index("one", "sk"), Projection: { ProjectionType: "INCLUDE" } }] },
  ],
  [
    "ProvisionedThroughput is not specified for index: one",
    { BillingMode: "PROVISIONED", ProvisionedThroughput: UNITS, GlobalSecondaryIndexes: [index("one", "sk")] },
  ],
  ["lower than initial throughput for OnDemand", { WarmThroughput: { WriteUnitsPerSecond: 3_999 } }],
  ["Invalid table-class parameter", { TableClass: "standard" as never }],
  ["a stream enabled, UpdateViewType is required", { StreamSpecification: { StreamEnabled: true } }],
  ["at 'sSESpecification.sSEType' failed", { SSESpecification: { SSEType: "kms" as never } }],
  ["SSEType AES256 is not supported", { SSESpecification: { Enabled: true, SSEType: "AES256" } }],
  ["SSEType can not be specified if", { SSESpecification: { Enabled: false, SSEType: "KMS" } }],
  ["KMSMasterKeyId can not be specified if", { SSESpecification: { Enabled: false, KMSMasterKeyId: "k" } }],
  ["Number of Tags exceed", { Tags: many(51, (at) => ({ Key: `k${at}`, Value: "" })) }],
  ["cannot be prefixed with aws:, Key: AWS:a", { Tags: [{ Key: "AWS:a", Value: "" }] }],
  ["The Tag Key provided is invalid", { Tags: [{ Key: "k".repeat(129), Value: "" }] }],
  ["The Tag Value provided is invalid", { Tags: [{ Key: "k", Value: "v".repeat(257) }] }],
  ["is available or consistent, not yes", { Tags: [{ Key: "kvorum:writes", Value: "yes" }] }],
  [
    "kvorum:writes=available has no stream",
    { Tags: AVAILABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } },
  ],
  ["Resource policies are not supported", { ResourcePolicy: "{}" }],
  ["Vector indexes are not supported", { VectorIndexes: [{} as never] }],
];

test.each(WRONG_TABLES)("CreateTable refuses: %s", async (message, more) => {
  const { json } = await served.raw("CreateTable", { ...tableInput("wrong"), ...more });
  expect(json).toEqual({
    __type: expect.stringMatching(/#ValidationException$/),
    message: expect.stringContaining(message),
  });
});

test("twenty indexes with a hundred projected attributes fit, and a definition that does not changes nothing", async () => {
  const withNames = (bytes: number): Partial<CreateTableInput> => ({
    GlobalSecondaryIndexes: many(20, () => ({
      ...index(randomBytes(bytes).toString("hex"), "sk"),
      Projection: { ProjectionType: "INCLUDE", NonKeyAttributes: many(5, () => randomBytes(bytes).toString("hex")) },
    })),
  });
  await expect(served.table({ TableName: "wide", ...withNames(100) })).rejects.toThrow("use shorter names");
  await served.table({
    TableName: "wide",
    ...withNames(12),
    Tags: many(50, (at) => ({ Key: `k${at}`, Value: "v".repeat(256) })),
  });
  expect((await described("wide"))?.GlobalSecondaryIndexes).toHaveLength(20);
});

test("an index that is added to a table with items becomes active, and takes its definitions away with it", async () => {
  const client = served.client();
  const TableName = await served.table();
  await client.putItem({ TableName, Item: { ...KEY, city: { S: "Oslo" } } });
  const adding = {
    TableName,
    AttributeDefinitions: defined("city", "unused"),
    GlobalSecondaryIndexUpdates: [{ Create: index("byCity", "city") }],
  };
  expect((await client.updateTable(adding)).TableDescription).toMatchObject({
    AttributeDefinitions: defined("city", "pk", "sk"),
    GlobalSecondaryIndexes: [{ IndexStatus: "CREATING" }],
  });
  await expect(client.updateTable(adding)).rejects.toThrow("already exists");
  await eventually(async () =>
    expect((await described(TableName))?.GlobalSecondaryIndexes).toMatchObject([{ IndexStatus: "ACTIVE" }]),
  );
  expect((await client.scan({ TableName, IndexName: "byCity" })).Count).toBe(1);
  const deleting = { TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: "byCity" } }] };
  await client.updateTable(deleting);
  await expect(client.updateTable(deleting)).rejects.toMatchObject({ name: "ResourceNotFoundException" });
  expect((await described(TableName))?.AttributeDefinitions).toEqual(defined("pk", "sk"));
});

test("UpdateTable changes billing, streams and protection, and refuses what would change nothing", async () => {
  const client = served.client();
  const TableName = await served.table({ GlobalSecondaryIndexes: [index("one", "sk")] });
  const update = async (more: Partial<UpdateTableInput>) =>
    (await client.updateTable({ TableName, ...more })).TableDescription;
  await expect(update({})).rejects.toThrow("At least one of");
  await expect(update({ ReplicaUpdates: [{ Create: { RegionName: "x" } }] })).rejects.toThrow("Global tables are");
  await expect(update({ GlobalSecondaryIndexUpdates: [{ Update: { IndexName: "one" } }] })).rejects.toThrow("One of");
  const provisioned = { BillingMode: "PROVISIONED", ProvisionedThroughput: UNITS } as const;
  await expect(update(provisioned)).rejects.toThrow("must be specified for index: one");
  await update({
    ...provisioned,
    GlobalSecondaryIndexUpdates: [{ Update: { IndexName: "one", ProvisionedThroughput: UNITS } }],
  });
  await expect(update(provisioned)).rejects.toThrow("will not change");
  expect((await described(TableName))?.BillingModeSummary?.BillingMode).toBe("PROVISIONED");
  expect(await update({ BillingMode: "PAY_PER_REQUEST" })).toMatchObject({
    GlobalSecondaryIndexes: [{ ProvisionedThroughput: { ReadCapacityUnits: 0 } }],
  });
  const on = { StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_IMAGE" } } as const;
  const first = (await update(on))?.LatestStreamArn;
  await expect(update(on)).rejects.toThrow("already has an enabled stream");
  expect((await update({ StreamSpecification: { StreamEnabled: false } }))?.LatestStreamArn).toBe(first);
  expect((await update(on))?.LatestStreamArn).not.toBe(first);
  expect((await update({ DeletionProtectionEnabled: true }))?.TableStatus).toBe("ACTIVE");
  await expect(client.deleteTable({ TableName })).rejects.toThrow("protected against deletion");
});

describe("UpdateTable", () => {
  const TableName = "unchanged";
  beforeAll(() =>
    served.table({
      TableName,
      GlobalSecondaryIndexes: [index("one", "sk")],
      LocalSecondaryIndexes: [index("local", "pk", "sk")],
    }),
  );
  const stream = { StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_IMAGE" } } as const;
  const warm = { WarmThroughput: { ReadUnitsPerSecond: 13_000 } };
  const deleting = (IndexName: string) => ({ GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] });
  const adding = (more = {}) => ({ GlobalSecondaryIndexUpdates: [{ Create: { ...index("two", "sk"), ...more } }] });

  test.each<[string, Partial<UpdateTableInput>]>([
    ["WarmThroughput or TableClass is required", {}],
    ["DeletionProtection modification must be the only", { ...stream, DeletionProtectionEnabled: false }],
    ["TableClass modification must be the only", { TableClass: "STANDARD", DeletionProtectionEnabled: false }],
    ["Encryption modification must be the only", { SSESpecification: { Enabled: true }, ...deleting("one") }],
    ["SSEType KMS is required", { SSESpecification: { KMSMasterKeyId: "k" } }],
    ["index while changing stream status", { ...stream, ...deleting("one") }],
    ["index while updating table IOPS", { ProvisionedThroughput: UNITS, ...deleting("one") }],
    ["stream status while updating table IOPS", { ProvisionedThroughput: UNITS, ...stream }],
    ["WarmThroughput must be the only operation", { ...warm, ...stream }],
    ["Delete global secondary index cannot be specified", { ...warm, ...deleting("one") }],
    ["decreasing WarmThroughput is not supported", { WarmThroughput: { ReadUnitsPerSecond: 11_999 } }],
    ["UpdateViewType is required", { StreamSpecification: { StreamEnabled: true } }],
    ["must not be specified", { StreamSpecification: { StreamEnabled: false, StreamViewType: "NEW_IMAGE" } }],
    ["Table has no stream to disable", { StreamSpecification: { StreamEnabled: false } }],
    ["AttributeDefinitions is not specified for index: two", adding()],
    ["cannot be redefined", { ...adding(), AttributeDefinitions: [{ AttributeName: "sk", AttributeType: "N" }] }],
    ["Neither ReadCapacityUnits", { ...adding({ ProvisionedThroughput: UNITS }), AttributeDefinitions: defined("sk") }],
    ["not a GlobalSecondaryIndex: local", deleting("local")],
  ])("refuses: %s", async (message, more) => {
    await expect(served.client().updateTable({ TableName, ...more })).rejects.toMatchObject({
      name: "ValidationException",
      message: expect.stringContaining(message),
    });
  });

  test("unlike at Amazon, neither dates nor counts changes of the capacity", async () => {
    const name = await served.table({ BillingMode: "PROVISIONED", ProvisionedThroughput: UNITS });
    const ProvisionedThroughput = { ReadCapacityUnits: 9, WriteCapacityUnits: 1 };
    await served.client().updateTable({ TableName: name, ProvisionedThroughput });
    expect((await described(name))?.ProvisionedThroughput).toEqual({
      ...ProvisionedThroughput,
      NumberOfDecreasesToday: 0,
    });
  });

  test("raises the warm throughput with the capacity, and dates a change of class", async () => {
    const provisioned = { BillingMode: "PROVISIONED", ProvisionedThroughput: UNITS } as const;
    const name = await served.table({ ...provisioned, WarmThroughput: { ReadUnitsPerSecond: 100 } });
    await served.client().updateTable({ TableName: name, BillingMode: "PAY_PER_REQUEST" });
    await served.client().updateTable({ TableName: name, TableClass: "STANDARD_INFREQUENT_ACCESS" });
    expect(await described(name)).toMatchObject({
      WarmThroughput: { ReadUnitsPerSecond: 12_000 },
      TableClassSummary: { LastUpdateDateTime: expect.any(Date) },
    });
    const { TableDescription } = await served.client().createTable(tableInput("cold"));
    expect(TableDescription).not.toHaveProperty("WarmThroughput");
  });
});

test("a TTL is on one attribute at a time", async () => {
  const client = served.client();
  const TableName = await served.table();
  const set = (AttributeName: string, Enabled: boolean) =>
    client.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName, Enabled } });
  await expect(set("a", false)).rejects.toThrow("already disabled");
  await set("a", true);
  await expect(set("b", true)).rejects.toThrow("different AttributeName");
  await set("a", false);
  expect((await client.describeTimeToLive({ TableName })).TimeToLiveDescription).toEqual({
    TimeToLiveStatus: "DISABLED",
  });
});

test("tags are replaced by key, and the one about writes stays", async () => {
  const client = served.client();
  const ResourceArn = (await described(await served.table({ Tags: [...AVAILABLE, { Key: "a", Value: "1" }] })))
    ?.TableArn;
  await client.tagResource({
    ResourceArn,
    Tags: [
      { Key: "a", Value: "2" },
      { Key: "b", Value: "" },
    ],
  });
  await client.untagResource({ ResourceArn, TagKeys: ["b", "none"] });
  await expect(client.untagResource({ ResourceArn, TagKeys: ["a", "b!"] })).rejects.toThrow("is invalid, Key: b!");
  await expect(client.untagResource({ ResourceArn, TagKeys: ["kvorum:writes"] })).rejects.toThrow("can't change");
  expect((await client.listTagsOfResource({ ResourceArn })).Tags).toEqual([...AVAILABLE, { Key: "a", Value: "2" }]);
  await expect(client.listTagsOfResource({ ResourceArn: `${ResourceArn}x` })).rejects.toMatchObject({
    name: "ResourceNotFoundException",
  });
});

test("ListTables pages through sorted names, and the calls that tools make are answered", async () => {
  const client = served.client();
  const long = "z".repeat(255);
  for (const TableName of [long, "zz-b", "zz-a"]) await served.table({ TableName });
  const first = await client.listTables({ Limit: 2, ExclusiveStartTableName: "zz-" });
  expect(first).toMatchObject({ TableNames: ["zz-a", "zz-b"], LastEvaluatedTableName: "zz-b" });
  const { TableNames, LastEvaluatedTableName } = await client.listTables({ Limit: 1, ExclusiveStartTableName: "zz-b" });
  expect([TableNames, LastEvaluatedTableName]).toEqual([[long], undefined]);
  expect((await client.describeEndpoints({})).Endpoints).toMatchObject([{ Address: served.nodes[0]?.dynamodbAddress }]);
  expect((await client.describeLimits({})).TableMaxReadCapacityUnits).toBeGreaterThan(0);
  expect((await client.describeContinuousBackups({ TableName: long })).ContinuousBackupsDescription).toMatchObject({
    PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus: "DISABLED" },
  });
});

describe("I449: the other APIs", () => {
  async function bucketOf(TableName: string): Promise<string> {
    const { buckets } = (await (await served.rest("GET", "/v1/buckets")).json()) as { buckets: { name: string }[] };
    return buckets.find(({ name }) => name.startsWith(`_table.${TableName}.`))?.name as string;
  }

  test.each([[[]], [AVAILABLE]])(
    "can read a table's items, but change neither them nor its bucket (tags %j)",
    async (Tags) => {
      const TableName = await served.table({ Tags });
      await served.client().putItem({ TableName, Item: KEY });
      const bucket = await bucketOf(TableName);
      const path = `/v1/kv/${bucket}/a?sort=b`;
      const operations = [{ op: "delete", bucket, key: "a", sort: "b" }];
      const answers = await Promise.all([
        served.rest("PUT", path, "junk"),
        served.rest("DELETE", path),
        served.rest("POST", "/v1/transactions", { operations }),
        served.rest("PUT", `/v1/buckets/${bucket}`, { ttl: 1 }),
        served.rest("DELETE", `/v1/buckets/${bucket}`),
        served.rest("POST", `/v1/buckets/${bucket}/empty`, {}),
      ]);
      expect(answers.map(({ status }) => status)).toEqual([403, 403, 403, 403, 403, 403]);
      expect(await (await served.rest("POST", "/v1/batch", { operations })).json()).toMatchObject({
        results: [{ status: 403 }],
      });
      expect(await (await served.rest("GET", path)).json()).toEqual(KEY);
    },
  );
});
