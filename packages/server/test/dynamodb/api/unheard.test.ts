// tier: more
/** What a member answers about things that it may have missed, and about pages that it could not finish. */
import { connect } from "@kvorum/client";
import { fail, limits } from "@kvorum/core";
import { beforeAll, describe, expect, test, vi } from "vitest";
import { runCli } from "../../cli/run-cli.js";
import { eventually, useServedNodes } from "../served.js";
import { at, N, S, VirtualTables } from "../virtual-tables.js";

const TableName = "orders-01";
const STREAM = { label: "2023-11-14T22:13:20.000", viewType: "KEYS_ONLY", createdAtMs: 1_700_000_000_000 } as const;
const StreamArn = `arn:aws:dynamodb:local:000000000000:table/${TableName}/stream/${STREAM.label}`;
const SHARD = { StreamArn, ShardId: "shardId-00000001700000000000-orders-0", ShardIteratorType: "TRIM_HORIZON" };
const UNKNOWN = { error: "quorum-not-met", effect: "none" };

/** The last member is cut off while a table gets a stream, an index and a TTL, and another table is created. */
function missingChanges(members: number) {
  const tables = new VirtualTables(members);
  const last = `n${members}`;
  tables.define(TableName);
  const catalog = tables.catalogAt(last);
  for (let n = 1; n < members; n++) tables.cluster.cut(last, `n${n}`);
  const key = { hash: [{ name: "g", type: "S" }], range: [] } as const;
  const projection = { type: "ALL", attributes: [] } as const;
  const globalIndexes = [{ name: "byG", id: "g0", status: "ACTIVE", key, projection, capacity: {} }] as const;
  tables.define(TableName, { streams: [STREAM], globalIndexes, ttlAttribute: "until" });
  tables.define("newer");
  return { tables, catalog, sent: { at: last } };
}

test.each([3, 4])("I520: one of %i members that is cut off denies no table, stream or index", async (members) => {
  const { tables, sent } = missingChanges(members);
  const Statement = "SELECT * FROM newer WHERE pk = 'a'";
  const item = at("newer", "a");
  const requests: [string, object][] = [
    ["GetRecords", await tables.call("GetShardIterator", SHARD)],
    ["GetShardIterator", SHARD],
    ["DescribeStream", { StreamArn }],
    ["ListStreams", { TableName }],
    ["ListTables", {}],
    ["DescribeTable", { TableName: "newer" }],
    ["DescribeTimeToLive", { TableName }],
    ["DescribeContinuousBackups", { TableName: "newer" }],
    ["GetItem", item],
    ["DeleteItem", item],
    ["Scan", { TableName, IndexName: "byG" }],
    ["BatchGetItem", { RequestItems: { newer: { Keys: [item.Key] } } }],
    ["TransactWriteItems", { TransactItems: [{ Delete: item }] }],
    ["ExecuteStatement", { Statement: `SELECT * FROM "${TableName}".byG` }],
    ["BatchExecuteStatement", { Statements: [{ Statement }] }],
    ["ExecuteTransaction", { TransactStatements: [{ Statement }] }],
  ];
  const answers = requests.map(async ([name, request]) => [name, await tables.begin(name, request, sent)]);
  expect(await tables.wait(Promise.all(answers))).toEqual(requests.map(([name]) => [name, UNKNOWN]));
  expect(await tables.call("GetItem", at("never", "a"))).toMatchObject({ error: "ResourceNotFoundException" });
});

test("I520: a member that gossip has not reached yet learns of the stream, and answers", async () => {
  const { tables, catalog, sent } = missingChanges(3);
  vi.spyOn(tables.cluster.node("n3").membership, "seemsOf").mockReturnValue("up");
  for (const other of ["n1", "n2"]) tables.cluster.heal("n3", other);
  expect(catalog.find(TableName)?.streams).toEqual([]);
  expect(await tables.call("GetShardIterator", SHARD, sent)).toHaveProperty("ShardIterator");
});

test("I521: a page has all items, also if its parts together take longer than a request may", async () => {
  const tables = new VirtualTables(1);
  tables.define(TableName, { key: { hash: [{ name: "pk", type: "S" }], range: [{ name: "sk", type: "N" }] } });
  const put = (_: unknown, n: number) => tables.begin("PutItem", { TableName, Item: { pk: S("a"), sk: N(n) } });
  await tables.wait(Promise.all(Array.from({ length: 1_200 }, put)));
  const { ranges } = tables.cluster.node("n1");
  for (const method of ["range", "scan"] as const) {
    const read = ranges[method].bind(ranges);
    let calls = 0;
    ranges[method] = (query, options, reply) => {
      if (++calls % 2 === 0) read(query as never, options, reply);
      else tables.clock.after(2.1 * limits.requestTimeoutMs, () => reply(fail("quorum-not-met", "two members pause")));
    };
  }
  for (const [operation, request] of Object.entries({
    Query: { TableName, KeyConditionExpression: "pk = :a", ExpressionAttributeValues: { ":a": S("a") } },
    Scan: { TableName },
    ExecuteStatement: { Statement: `SELECT * FROM "${TableName}" WHERE pk = 'a'` },
  })) {
    const { Items, LastEvaluatedKey } = await tables.call(operation, request);
    expect([operation, (Items as unknown[]).length, LastEvaluatedKey]).toEqual([operation, 1_200, undefined]);
  }
});

describe("a member that was down during changes, and starts alone", () => {
  const served = useServedNodes({ count: 3, auth: true });
  const url = (): string => `http://${served.nodes[2]?.httpAddress}`;
  const kvorum = (args: string) =>
    runCli(args.split(" "), { env: { KVORUM_URL: url(), KVORUM_TOKEN: served.token as string } });
  let missed: { token: string; accessKeyId: string; secretAccessKey: string };

  beforeAll(async () => {
    await served.rest("PUT", "/v1/kv/carts/ada?w=3", {});
    await served.stop(2);
    await served.rest("PUT", "/v1/buckets/seats", { consistency: "consistent", ordered: true });
    const made = await served.rest("POST", "/v1/tokens", { name: "app", rights: ["read"], dynamodb: true });
    missed = (await made.json()) as typeof missed;
    await Promise.all([served.stop(0), served.stop(1)]);
    await served.start(2);
    await eventually(async () => expect((await served.rest("GET", "/health/ready", undefined, 2)).status).toBe(200));
    await eventually(async () =>
      expect(await (await served.rest("GET", "/v1/cluster", undefined, 2)).text()).toMatch(/"down".*"down"/),
    );
  }, 120_000);

  test.each<[string, string, object?]>([
    ["GET", "/v1/buckets/seats"],
    ["GET", "/v1/kv/seats/row?sort=a"],
    ["PUT", "/v1/kv/seats/row?sort=a", {}],
    ["POST", "/v1/transactions", { operations: [{ op: "get", bucket: "seats", key: "row" }] }],
    ["GET", "/v1/tables/orders"],
    ["GET", "/v1/tables/orders/items"],
    ["GET", "/v1/conflicts"],
  ])("I520: cannot tell at %s %s", async (method, path, body) => {
    expect(await (await served.rest(method, path, body, 2)).json()).toMatchObject({
      status: 503,
      type: "urn:kvorum:quorum-not-met",
    });
  });

  test("I520: cannot tell at an item of a batch, and serves its other operations", async () => {
    const operations = [
      { op: "get", bucket: "seats", key: "row", sort: "a" },
      { op: "get", bucket: "carts", key: "ada" },
    ];
    const answer = await served.rest("POST", "/v1/batch?r=1", { operations }, 2);
    expect(await answer.json()).toMatchObject({ results: [{ status: 503 }, { status: 200 }] });
  });

  test("I520: calls no new token invalid", async () => {
    const statusWith = async (token: string): Promise<number> =>
      (await fetch(`${url()}/v1/kv/carts/ada`, { headers: { authorization: `Bearer ${token}` } })).status;
    expect([await statusWith(missed.token), await statusWith("no-token")]).toEqual([503, 401]);
    const { accessKeyId, secretAccessKey, token } = missed;
    const db = served.client(2, { credentials: { accessKeyId, secretAccessKey }, maxAttempts: 1 });
    await expect(db.describeLimits({})).rejects.toMatchObject({ name: "ServiceUnavailable" });
    const connecting = connect([served.nodes[2]?.peerAddress as string], { token, timeout: 1_000 });
    await expect(connecting).rejects.not.toMatchObject({ code: "unauthorized" });
  });

  test("I522: says that its lists may lack entries, and serves the buckets that it knows", async () => {
    for (const command of ["buckets", "token list"])
      expect(await kvorum(command)).toMatchObject({ exit: 0, err: expect.stringContaining("may be incomplete") });
    for (const command of ["conflicts", "bucket seats"]) expect(await kvorum(command)).toMatchObject({ exit: 1 });
    for (const command of ["bucket carts", "get carts ada --r 1", "explain carts ada"]) {
      const { exit, err } = await kvorum(command);
      expect(exit, `${command}: ${err}`).toBe(0);
    }
  });
});
