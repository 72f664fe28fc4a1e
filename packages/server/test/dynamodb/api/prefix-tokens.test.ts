/** A token for `staging-*` has those buckets and tables at every entrance, and no others (I540). */
import type { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBStreams } from "@aws-sdk/client-dynamodb-streams";
import { connect, text } from "@kvorum/client";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { runCli } from "../../cli/run-cli.js";
import { tableInput, useServedNodes } from "../served.js";

type Key = Record<"accessKeyId" | "secretAccessKey", string>;

const served = useServedNodes({ auth: true });
const LONG = `staging-${"x".repeat(100)}`;
const DENIED = { name: "AccessDeniedException" };
const kvorum = (as: string | undefined, args: string) =>
  runCli(args.split(" "), {
    env: { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}`, KVORUM_TOKEN: String(as) },
  });
const create = (name: string, buckets: string) =>
  kvorum(served.token, `token create ${name} --dynamodb --json --bucket ${buckets}`);
let token: string;
let key: Key;
let db: DynamoDB;

beforeAll(async () => {
  token = (await kvorum(served.token, "token create plain --right read,list --bucket staging-*")).out.trim();
  key = JSON.parse((await create("staging", "staging-*")).out) as Key;
  db = served.client(0, { credentials: key });
  const ofAll = served.client(0, { credentials: JSON.parse((await create("all", "*")).out) as Key });
  const StreamSpecification = { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } as const;
  await db.createTable({ ...tableInput(LONG), StreamSpecification });
  await ofAll.createTable({ ...tableInput("production"), StreamSpecification });
  for (const bucket of ["staging-carts", "carts"]) await served.rest("PUT", `/v1/kv/${bucket}/k`, 1);
});

test("DynamoDB's API", async () => {
  const put = (TableName: string) => ({ Put: { TableName, Item: { pk: { S: "a" }, sk: { S: "b" } } } });
  await db.transactWriteItems({ TransactItems: [put(LONG)] });
  await expect(db.transactWriteItems({ TransactItems: [put(LONG), put("production")] })).rejects.toMatchObject(DENIED);
  await expect(db.createTable(tableInput("staging"))).rejects.toMatchObject(DENIED);
  expect((await db.listTables({})).TableNames).toEqual([LONG]);
  const streams = new DynamoDBStreams({ ...served.config(), credentials: key });
  onTestFinished(() => streams.destroy());
  expect((await streams.listStreams({})).Streams).toMatchObject([{ TableName: LONG }]);
});

test("HTTP and the command line", async () => {
  const { buckets } = JSON.parse((await kvorum(token, "buckets --json")).out) as { buckets: object[] };
  expect(buckets).toMatchObject([{ table: LONG }, { name: "staging-carts" }]);
  for (const args of ["get staging-carts k", `export ${LONG}`, "conflicts staging-carts"])
    expect((await kvorum(token, args)).exit, args).toBe(0);
  for (const args of ["get carts k", "export production"])
    expect((await kvorum(token, args)).err).toContain("does not have permission");
  // The prefix is no bucket, whose list would be empty.
  expect((await kvorum(token, "conflicts")).err).toContain("name one of its own");
});

test("the typed client", async () => {
  const kv = await connect([String(served.nodes[0]?.peerAddress)], { token });
  onTestFinished(() => kv.close());
  await kv.bucket("staging-carts", { codec: text() }).get("k");
  await expect(kv.bucket("carts", { codec: text() }).get("k")).rejects.toMatchObject({ code: "forbidden" });
});

test.each([
  ["*-staging", "only the end"],
  ["a**", "only the end"],
  ["a/*", "a bucket's name is"],
  ["a,*", "give it alone"],
])("--bucket %s is refused", async (buckets, why) => {
  const { out, err } = await create("wrong", buckets);
  expect(out + err).toContain(why);
});

test("I120: a program with a valid signature may use any name of the node, and a web page may not", async () => {
  const listWith = (headers: object, credentials = key) => {
    const client = served.client(0, { credentials });
    client.middlewareStack.add(
      (next) => (args) => {
        Object.assign((args.request as { headers: object }).headers, { host: "kvorum.shop" }, headers);
        return next(args);
      },
      { step: "build" },
    );
    return client.listTables({});
  };
  expect((await listWith({})).TableNames).toEqual([LONG]);
  await expect(listWith({}, { ...key, secretAccessKey: "x" })).rejects.toThrow("does not match");
  await expect(listWith({ origin: "http://kvorum.shop" })).rejects.toThrow("--http-hosts");
});
