// tier: more
/** Programs for DynamoDB run unchanged on three real nodes: each library is used as its own documentation shows it. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { DynamoDBAdapter } from "@auth/dynamodb-adapter";
import { DynamoDB, waitUntilTableExists } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument, NumberValue, paginateQuery } from "@aws-sdk/lib-dynamodb";
import dynamoose from "dynamoose";
import { Entity, Service } from "electrodb";
import { afterAll, expect, test } from "vitest";
import { useCluster } from "../support/cluster.js";

// Without this, an SDK that misses a setting asks a metadata address for it.
process.env["AWS_EC2_METADATA_DISABLED"] = "true";
const region = "us-east-1";
const credentials = { accessKeyId: "dummy", secretAccessKey: "dummy" };

const cluster = useCluster({ hasDynamodb: true });
const clients: DynamoDB[] = [];
afterAll(() => clients.forEach((client) => client.destroy()));

function clientOf(node: number): DynamoDB {
  const client = new DynamoDB({ endpoint: cluster().node(node).dynamodb, region, credentials });
  clients.push(client);
  return client;
}

const keySchema = (hash: string, range: string) => [
  { AttributeName: hash, KeyType: "HASH" as const },
  { AttributeName: range, KeyType: "RANGE" as const },
];

/** The usual table of single-table designs: `pk` and `sk`, and one index with all attributes. */
async function createTable(TableName: string, [IndexName, hash, range]: [string, string, string]): Promise<void> {
  const client = clientOf(0);
  await client.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: ["pk", "sk", hash, range].map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    KeySchema: keySchema("pk", "sk"),
    GlobalSecondaryIndexes: [{ IndexName, KeySchema: keySchema(hash, range), Projection: { ProjectionType: "ALL" } }],
  });
  await waitUntilTableExists({ client, minDelay: 1, maxWaitTime: 60 }, { TableName });
}

test("the JavaScript SDK's document client writes at one node, and pages through the items at another", async () => {
  const TableName = "documents";
  await createTable(TableName, ["by-status", "status", "day"]);
  const writer = DynamoDBDocument.from(clientOf(1));
  const reader = DynamoDBDocument.from(clientOf(2));
  const orders = Array.from({ length: 25 }, (_, n) => ({
    pk: "ada",
    sk: `order#${`${n}`.padStart(2, "0")}`,
    lines: [{ sku: "pen", qty: n }],
    tags: new Set(["gift"]),
    receipt: Uint8Array.of(n, 255),
  }));
  await writer.batchWrite({ RequestItems: { [TableName]: orders.map((Item) => ({ PutRequest: { Item } })) } });

  const pages = [];
  const query = { TableName, KeyConditionExpression: "pk = :pk", ExpressionAttributeValues: { ":pk": "ada" } };
  for await (const { Items } of paginateQuery({ client: reader, pageSize: 10 }, { ...query })) pages.push(Items);
  expect(pages).toEqual([orders.slice(0, 10), orders.slice(10, 20), orders.slice(20)]);

  const add = {
    TableName,
    Key: { pk: "ada", sk: "balance" },
    UpdateExpression: "ADD amount :tenth",
    ExpressionAttributeValues: { ":tenth": NumberValue.from("0.1") },
  };
  await Promise.all([writer.update(add), reader.update(add), writer.update(add)]);
  expect((await reader.get({ TableName, Key: add.Key })).Item?.["amount"]).toBe(0.3);
});

test("ElectroDB keeps two entities in one table, with a collection, conditions and a transaction", async () => {
  const table = "electro";
  await createTable(table, ["gsi1", "gsi1pk", "gsi1sk"]);
  const config = { table, client: DynamoDBDocument.from(clientOf(1)) };
  const required = { type: "string", required: true } as const;
  const byTeam = (sort: string[]) => ({
    index: "gsi1",
    collection: "team" as const,
    pk: { field: "gsi1pk", composite: ["team"] },
    sk: { field: "gsi1sk", composite: sort },
  });
  const entity = (name: string, attributes: object, sort: string[]) =>
    new Entity(
      {
        model: { service: "work", entity: name, version: "1" },
        attributes: { id: required, team: required, ...attributes },
        indexes: {
          own: { pk: { field: "pk", composite: ["id"] }, sk: { field: "sk", composite: [] } },
          byTeam: byTeam(sort),
        },
      } as never,
      config,
    );
  const person = entity("person", { done: { type: "number" } }, ["id"]);
  const task = entity("task", { due: required, labels: { type: "set", items: "string" } }, ["due"]);
  const work = new Service({ person, task }, config);

  await work.entities.person.create({ id: "ada", team: "engines" }).go();
  await expect(work.entities.person.create({ id: "ada", team: "looms" }).go()).rejects.toThrow(
    "The conditional request failed",
  );
  const tasks = ["01", "02", "03"].map((month) => ({ id: month, team: "engines", due: `1843-${month}` }));
  await work.entities.task.put(tasks).go();
  const due = await work.entities.task.query.byTeam({ team: "engines" }).gte({ due: "1843-02" }).go({ order: "desc" });
  expect(due.data).toEqual([tasks[2], tasks[1]]);

  const finish = () =>
    work.transaction
      .write((each) => [
        each.task.remove({ id: "01" }).commit(),
        each.person.patch({ id: "ada" }).add({ done: 1 }).commit(),
      ])
      .go();
  expect((await finish()).canceled).toBe(false);
  expect((await finish()).data.map(({ code }: { code: string }) => code)).toEqual(["ConditionalCheckFailed", "None"]);
  expect((await work.collections.team({ team: "engines" }).go({ pages: "all", limit: 1 })).data).toEqual({
    person: [{ id: "ada", team: "engines", done: 1 }],
    task: tasks.slice(1),
  });
});

test("Dynamoose creates its table with an index and a TTL, and uses it", async () => {
  const client = clientOf(2);
  dynamoose.aws.ddb.set(client as never);
  const Cat = dynamoose.model(
    "Cat",
    { name: { type: String, hashKey: true }, breed: { type: String, index: { name: "breeds" } }, age: Number },
    { expires: { ttl: 3_600_000, attribute: "until" }, waitForActive: { check: { frequency: 50 } } },
  );
  await Cat.batchPut([
    { name: "Tom", breed: "tabby", age: 3 },
    { name: "Kit", breed: "tabby", age: 1 },
    { name: "Sam", breed: "siamese", age: 7 },
  ]);
  await expect(Cat.create({ name: "Tom" })).rejects.toMatchObject({ name: "ConditionalCheckFailedException" });
  await dynamoose.transaction([Cat.transaction.update({ name: "Kit" }, { $ADD: { age: 4 } })]);

  const names = (cats: readonly { name: string }[]) => cats.map(({ name }) => name).toSorted();
  expect(names(await Cat.query("breed").eq("tabby").exec())).toEqual(["Kit", "Tom"]);
  expect(names(await Cat.scan("age").gt(4).parallel(3).exec())).toEqual(["Kit", "Sam"]);
  expect((await client.describeTimeToLive({ TableName: "Cat" })).TimeToLiveDescription).toEqual({
    TimeToLiveStatus: "ENABLED",
    AttributeName: "until",
  });
});

test("Auth.js signs a user up at one node, in at another, and deletes all that the user had", async () => {
  await createTable("next-auth", ["GSI1", "GSI1PK", "GSI1SK"]);
  const [one, other] = [0, 1].map((node) => {
    const marshallOptions = { convertEmptyValues: true, removeUndefinedValues: true, convertClassInstanceToMap: true };
    return DynamoDBAdapter(DynamoDBDocument.from(clientOf(node), { marshallOptions }));
  });
  const expires = new Date("2100-01-01T00:00:00Z");
  const user = await one.createUser({ name: "Ada", email: "ada@example.org", emailVerified: null });
  const account = { provider: "example", providerAccountId: "1815" };
  await one.linkAccount({ ...account, userId: user.id, type: "oauth" });
  await one.createSession({ sessionToken: "token", userId: user.id, expires });

  expect(await other.getUserByEmail("ada@example.org")).toEqual(user);
  expect(await other.getUserByAccount(account)).toEqual(user);
  expect(await other.getSessionAndUser("token")).toMatchObject({ user, session: { expires } });
  expect(await other.updateUser({ id: user.id, name: "Ada L." })).toEqual({ ...user, name: "Ada L." });

  const link = { identifier: "ada@example.org", token: "once" };
  await one.createVerificationToken({ ...link, expires });
  const uses = await Promise.all([one.useVerificationToken(link), other.useVerificationToken(link)]);
  expect(uses.filter((use) => use !== null)).toEqual([{ ...link, expires }]);

  await other.deleteUser(user.id);
  expect(await one.getSessionAndUser("token")).toBeNull();
  expect((await clientOf(2).scan({ TableName: "next-auth" })).Count).toBe(0);
});

test("boto3 uses a table through its resource, and checks each answer's CRC", async () => {
  const run = promisify(execFile);
  // A Python of the user's own may stand before Debian's, for which test/programs.sh installs boto3.
  const python = await run("python3", ["-c", "import boto3"]).then(
    () => "python3",
    () => "/usr/bin/python3",
  );
  const program = fileURLToPath(new URL("music.py", import.meta.url));
  const { stdout } = await run(python, [program, cluster().node(0).dynamodb]);
  expect(JSON.parse(stdout)).toEqual({
    refusal: "ConditionalCheckFailedException",
    price: "1234567890123456789012345678.31",
    newest: [1969, 1968],
    by_title: ["Album 1960", "Album 1961"],
    count: 10,
    retries: 0,
    tables_named_music: 0,
  });
});
