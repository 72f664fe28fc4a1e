/** The API's protocol: what it answers to requests that no SDK would send, and whom it lets in. */
import { crc32, gzipSync } from "node:zlib";
import type { DynamoDB } from "@aws-sdk/client-dynamodb";
import { Node, type TokenRecord } from "@kvorum/core";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { openConfigOf } from "../../../src/config/open-options.js";
import { accessKeyOf } from "../../../src/dynamodb/model/access-keys.js";
import { Connection } from "../../../src/network/http/connections.js";
import { HttpExchange } from "../../../src/network/http/exchange.js";
import type { NodeInProcess } from "../../../src/runtime/running-node.js";
import { tableInput, useServedNodes } from "../served.js";

const KEY = { pk: { S: "a" }, sk: { S: "b" } };

describe("without tokens", () => {
  const served = useServedNodes();
  const typeOf = async (...request: Parameters<typeof served.raw>): Promise<string> => {
    const { status, json } = await served.raw(...request);
    return `${status} ${String(json["__type"]).split("#")[1]}`;
  };

  test("I452: an operation that is not served says so", async () => {
    for (const operation of ["CreateBackup", "RestoreTableToPointInTime", "GetRecords", "constructor", ""])
      expect(await typeOf(operation, {})).toBe("400 UnknownOperationException");
  });

  test("as at Amazon, a change of tags is answered without a body, and broken JSON without a message", async () => {
    const ResourceArn = (await served.client().describeTable({ TableName: await served.table() })).Table?.TableArn;
    const body = JSON.stringify({ ResourceArn, Tags: [{ Key: "a", Value: "b" }], TagKeys: ["a"] });
    for (const operation of ["TagResource", "UntagResource"]) {
      const headers = { "x-amz-target": `DynamoDB_20120810.${operation}` };
      const answer = await fetch(served.url(), { method: "POST", headers, body });
      expect([answer.status, await answer.text()]).toEqual([200, ""]);
    }
    expect(Object.keys((await served.raw("ListTables", "{")).json)).toEqual(["__type"]);
  });

  test("a body that can't be read, or is too large also after unpacking, is refused", async () => {
    for (const body of ["", "{", "[]", '{"Limit":"1"}', Uint8Array.of(0x22, 0xff, 0x22)])
      expect(await typeOf("ListTables", body)).toBe("400 SerializationException");
    const gzip = { "content-encoding": "gzip" };
    const huge = Buffer.alloc(16 * 1024 * 1024 + 1, " ");
    expect(await typeOf("ListTables", "{}", gzip)).toBe("400 SerializationException");
    expect(await typeOf("ListTables", gzipSync(huge), gzip)).toBe("413 ValidationException");
    expect(await typeOf("ListTables", huge)).toBe("413 ValidationException");
    expect((await served.raw("ListTables", gzipSync("{}"), gzip)).status).toBe(200);
  });

  test("I100: a body counts as used memory while it is unpacked, and not only afterwards", async () => {
    const received = vi.spyOn(Connection.prototype, "received");
    onTestFinished(() => received.mockRestore());
    const plain = "{}".padEnd(8 * 1024 * 1024);
    const packed = gzipSync(plain);
    const gzip = { "content-encoding": "gzip" };
    expect((await served.raw("ListTables", packed, gzip)).status).toBe(200);
    const counted = received.mock.calls.map(([bytes]) => bytes);
    expect(counted.reduce((sum, bytes) => sum + bytes)).toBe(packed.length + plain.length);
    expect(Math.max(...counted)).toBeLessThanOrEqual(64 * 1024);
    received.mockImplementation((bytes) => bytes <= packed.length);
    expect(await typeOf("ListTables", packed, gzip)).toBe("400 ThrottlingException");
  });

  test("I490: a compressed body takes its turn by its size after unpacking", async () => {
    const inTurn = vi.spyOn(HttpExchange.prototype, "inTurn");
    onTestFinished(() => inTurn.mockRestore());
    const plain = "{}".padEnd(2 * 1024 * 1024);
    expect((await served.raw("ListTables", gzipSync(plain), { "content-encoding": "gzip" })).status).toBe(200);
    expect(inTurn).toHaveBeenLastCalledWith(plain.length, expect.anything());
  });

  test("an answer has a checksum, and a large one is compressed only on request", async () => {
    const TableName = await served.table();
    const Item = { ...KEY, text: { S: "x".repeat(100_000) } };
    await served.client().putItem({ TableName, Item });
    const get = (encoding: string) => served.raw("GetItem", { TableName, Key: KEY }, { "accept-encoding": encoding });
    const plain = await get("gzip;q=0, br");
    const packed = await get("br, gzip");
    expect([plain.json, packed.json]).toEqual([{ Item }, { Item }]);
    expect([plain, packed].map(({ headers }) => headers.get("content-encoding"))).toEqual([null, "gzip"]);
    expect(Number(plain.headers.get("x-amz-crc32"))).toBe(crc32(JSON.stringify(plain.json)));
    expect(plain.headers.get("x-amzn-requestid")).toBeTruthy();
  });

  test("other sites' pages are refused, balancers get an answer, and requests are in the metrics", async () => {
    expect(await typeOf("ListTables", {}, { origin: "https://other.example" })).toBe("400 AccessDeniedException");
    expect(await (await fetch(served.url())).text()).toMatch(/^healthy/);
    await served.raw("DescribeTable", { TableName: "none" });
    const metrics = await (await served.rest("GET", "/metrics")).text();
    expect(metrics).toContain('kvorum_requests_total{op="DescribeTable",result="ResourceNotFoundException"} 1');
    expect(served.errors).toEqual([]);
  });

  test("I162: the API is not opened to other machines without tokens and TLS", () => {
    expect(() => openConfigOf({ data: "unused", dynamodb: "0.0.0.0:0" })).toThrow("other machines can reach 0.0.0.0:0");
  });
});

describe("with tokens", () => {
  const served = useServedNodes({ count: 2, auth: true });
  const ALL = ["read", "list", "write", "configure"];
  const refusal = (name: string) => ({ name: `${name}Exception` });

  async function keyOf(name: string, rights: readonly string[], buckets?: readonly string[]) {
    const answer = await served.rest("POST", "/v1/tokens", { name, rights, buckets, dynamodb: true });
    const { accessKeyId, secretAccessKey } = (await answer.json()) as Record<"accessKeyId" | "secretAccessKey", string>;
    return { accessKeyId, secretAccessKey };
  }

  /** A client whose requests are changed after they were signed. */
  function changing(
    client: DynamoDB,
    change: (request: { body: unknown; headers: Record<string, string> }) => void,
  ): DynamoDB {
    client.middlewareStack.add(
      (next) => (args) => {
        change(args.request as Parameters<typeof change>[0]);
        return next(args);
      },
      { step: "deserialize" },
    );
    return client;
  }

  test("I445: an access key is looked up when the member has caught up", async () => {
    const credentials = await keyOf("late", ALL);
    const { access } = served.nodes[0]!;
    const behind = [
      vi.spyOn(access, "holderOf").mockReturnValue(undefined),
      vi.spyOn(Node.prototype, "isCaughtUp").mockReturnValue(false),
      vi.spyOn(Node.prototype, "whenCaughtUp").mockImplementation((run) => {
        catchUp();
        setImmediate(run);
      }),
    ];
    const catchUp = (): void => behind.forEach((spy) => spy.mockRestore());
    onTestFinished(catchUp);
    expect(await served.client(0, { credentials }).listTables({})).toHaveProperty("TableNames");
  });

  test("I451: only a request that is signed with the secret, lately and as it arrives, is served by any member", async () => {
    const credentials = await keyOf("app", ALL);
    const client = (more: object = {}) => served.client(1, { credentials, maxAttempts: 1, ...more });
    await client({ region: "anywhere", credentials: { ...credentials, sessionToken: "made  up" } }).createTable(
      tableInput("one"),
    );
    expect((await served.raw("ListTables", {})).json["__type"]).toMatch(/#MissingAuthenticationTokenException$/);
    const incomplete = await served.raw("ListTables", {}, { authorization: "AWS4-HMAC-SHA256 Credential=a" });
    expect(incomplete.json["__type"]).toMatch(/#IncompleteSignatureException$/);
    await expect(served.client().listTables({})).rejects.toMatchObject(refusal("UnrecognizedClient"));
    for (const wrong of [
      client({ credentials: { ...credentials, secretAccessKey: "guessed" } }),
      client({ systemClockOffset: -16 * 60_000 }),
      client({ systemClockOffset: 16 * 60_000 }),
      changing(client(), (request) => (request.body = '{"TableName":"two"}')),
      changing(client(), ({ headers }) => (headers["x-amz-target"] = "DynamoDB_20120810.DeleteTable")),
    ])
      await expect(wrong.describeTable({ TableName: "one" })).rejects.toMatchObject(refusal("InvalidSignature"));
    await served.rest("DELETE", "/v1/tokens/app");
    await expect(client().listTables({})).rejects.toMatchObject(refusal("UnrecognizedClient"));
  });

  test("I450: the secret depends on the members' key, and no list of tokens shows it", async () => {
    const { secretAccessKey } = await keyOf("hidden", ALL);
    const { access } = served.nodes[1] as NodeInProcess;
    const record = access.tokens().find(({ name }) => name === "hidden") as TokenRecord;
    expect(accessKeyOf(access.memberKey as Uint8Array, record)).toMatchObject({ secretAccessKey });
    expect(accessKeyOf(new Uint8Array(32), record)).not.toMatchObject({ secretAccessKey });
    expect(await (await served.rest("GET", "/v1/tokens")).text()).not.toContain(secretAccessKey);
  });

  test("a token's rights apply to tables by name, whether they exist or not", async () => {
    const owner = served.client(0, { credentials: await keyOf("owner", ALL) });
    for (const name of ["mine", "yours"]) await owner.createTable(tableInput(name));
    const reader = served.client(1, { credentials: await keyOf("reader", ["read"], ["mine"]) });
    await reader.getItem({ TableName: "mine", Key: KEY });
    await reader.describeTable({ TableName: "mine" });
    expect((await reader.listTables({})).TableNames).toEqual(["mine"]);
    for (const denied of [
      () => reader.putItem({ TableName: "mine", Item: KEY }),
      () => reader.scan({ TableName: "mine" }),
      () => reader.deleteTable({ TableName: "mine" }),
      () => reader.createTable(tableInput("other")),
      () => reader.getItem({ TableName: "yours", Key: KEY }),
      () => reader.batchGetItem({ RequestItems: { mine: { Keys: [KEY] }, yours: { Keys: [KEY] } } }),
      () => reader.executeStatement({ Statement: "SELECT * FROM yours" }),
      () => reader.describeTable({ TableName: "yours" }),
      () => reader.describeTable({ TableName: "absent" }),
    ])
      await expect(denied()).rejects.toMatchObject(refusal("AccessDenied"));
  });

  test("only a token with a right on a table learns that it exists", async () => {
    const name = "hidden";
    await served.client(0, { credentials: await keyOf("maker", ALL) }).createTable(tableInput(name));
    const statusFor = async (bucket: string) => {
      const made = await served.rest("POST", "/v1/tokens", {
        name: `of-${bucket}`,
        rights: ["list"],
        buckets: [bucket],
      });
      const headers = { authorization: `Bearer ${((await made.json()) as { token: string }).token}` };
      return (await fetch(`http://${served.nodes[0]?.httpAddress}/v1/tables/${name}`, { headers })).status;
    };
    expect([await statusFor(name), await statusFor("other")]).toEqual([200, 403]);
  });
});
