// tier: more
/** Transactions and locks through HTTP, the client and the command line, on real processes. */
import { once } from "node:events";
import { connect, json } from "kvorum";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv, type Headers, type Http } from "./support/http.js";
import { kvorum, spawnKvorum, type Ended } from "./support/program.js";
import { seedsOf } from "./support/seeds.js";

const cluster = useCluster();
const http = (index = 0): Http => cluster().node(index).http;
const run = (...args: string[]): Promise<Ended> => kvorum(args, { env: { KVORUM_URL: http().url } });

async function transact(
  operations: unknown,
  headers: Headers = {},
  node = 0,
): Promise<[number, Record<string, unknown>]> {
  const reply = await http(node).send(
    "POST",
    "/v1/transactions?timeout=50000",
    headers,
    JSON.stringify({ operations }),
  );
  return [reply.status, jsonOf(reply)];
}
const op = (kind: string, key: string, more: object = {}): object => ({ op: kind, bucket: "t", key, ...more });

beforeAll(async () => {
  expect((await http().put("/v1/buckets/t", '{"consistency":"consistent"}')).status).toBe(200);
});

it("over HTTP: results in order, ETags as in headers, 412 with indexes, and the first answer for a retry", async () => {
  const create = [
    op("put", "a", { value: '{"n":1}', ifAbsent: true }),
    op("put", "b", { value: "/wA=", encoding: "base64" }),
    op("get", "c"),
  ];
  const first = await transact(create, { "idempotency-key": "one" });
  const { headers } = await http(1).get(kv("t", "a"));
  expect([first, headers["content-type"]]).toEqual([
    [200, { results: [{ etag: headers.etag }, { etag: expect.any(String) }, {}] }],
    "application/json",
  ]);
  expect(await transact(create, { "idempotency-key": "one" }, 2)).toEqual(first);
  expect(await transact(create.slice(1), { "idempotency-key": "one" }, 1)).toMatchObject([
    422,
    { type: "urn:kvorum:idempotency-mismatch" },
  ]);
  expect(await transact(create.toReversed())).toMatchObject([412, { failed: [2], effect: "none" }]);
  expect(await transact([op("delete", "a", { ifMatch: headers.etag }), op("get", "b")])).toMatchObject([
    200,
    { results: [{}, { value: "/wA=", encoding: "base64" }] },
  ]);
  expect((await http(2).get(kv("t", "a"))).status).toBe(404);
});

it.each([
  [op("set", "k"), /^operation 1: op: expected one of/],
  [op("put", "k", { value: 7 }), /^operation 1: value: expected string/],
  [op("put", "k", { value: "a b", encoding: "base64" }), /^operation 1: the value is not base64/],
  [op("get", "k", { ifmatch: "x" }), /^operation 1: there is no "ifmatch" here; did you mean "ifMatch"/],
  [op("get", "k", { bucket: "plain" }), /^operation 1: the bucket plain is not consistent/],
])("over HTTP, %j is refused and nothing is written", async (wrong, detail) => {
  expect(await transact([op("put", "untouched", { value: "x" }), wrong])).toMatchObject([
    400,
    { detail: expect.stringMatching(detail) },
  ]);
  expect((await http().get(kv("t", "untouched"))).status).toBe(404);
});

it("I348: a put of the command line is the same write when it is repeated over HTTP", async () => {
  const first = await run("put", "t", "once", "v", "--content-type", "a/b", "--idempotency-key", "put", "--json");
  const { version } = JSON.parse(first.stdout.toString()) as { version: string };
  const again = await http(1).send("PUT", kv("t", "once"), { "content-type": "a/b", "idempotency-key": "put" }, "v");
  expect([again.status, again.headers.etag]).toEqual([204, `"${version}"`]);
});

it("clients that transfer between the same accounts keep their sum, and 4 MiB fit in one transaction", async () => {
  const clients = await Promise.all(seedsOf(cluster()).map((seed) => connect(seed, { timeout: 50_000 })));
  onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
  const names = ["x", "y", "z"];
  await Promise.all(
    clients.map(async (client, at) => {
      const accounts = client.consistentBucket("t", { codec: json<number>() });
      for (let round = 0; round < 5; round++) {
        await client.transaction(async (tx) => {
          tx.put(accounts, "x", ((await tx.get(accounts, "x")) ?? 0) - 1);
          tx.put(
            accounts,
            names[1 + (at % 2)] as string,
            ((await tx.get(accounts, names[1 + (at % 2)] as string)) ?? 0) + 1,
          );
        });
        const [x = 0, y = 0, z = 0] = await client.transaction((tx) =>
          Promise.all(names.map((name) => tx.get(accounts, name))),
        );
        expect(x + y + z).toBe(0);
      }
    }),
  );
  expect((await http().get(kv("t", "x"))).body.toString()).toBe("-15");

  const [client] = clients as [(typeof clients)[number]];
  const texts = client.consistentBucket("t", { codec: json<string>() });
  const write = (count: number): Promise<void> =>
    client.transaction((tx) => {
      for (let at = 0; at < count; at++) tx.put(texts, `large-${at}`, "x".repeat(2 ** 20 - 2));
    });
  await write(4);
  await expect(write(5)).rejects.toMatchObject({ code: "too-large", effect: "none" });
});

it("kvorum lock keeps others out, gives a command's exit code, and stops the command when the lock is lost", async () => {
  const holder = spawnKvorum(
    ["lock", "job", "--ttl", "10s", "--", "sh", "-c", "echo $KVORUM_LOCK_TOKEN; exec sleep 600"],
    { env: { KVORUM_URL: http().url } },
  );
  const ended = once(holder, "exit");
  const token = String((await once(holder.stdout, "data"))[0]).trim();
  expect(await run("lock", "job", "--try", "--", "true")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("another holder has the lock job"),
  });
  await http().delete(kv("_locks", "job"));
  const next = await run("lock", "job", "--", "sh", "-c", "echo $KVORUM_LOCK_TOKEN; exit 7");
  expect([next.code, next.stdout.toString().trim() > token]).toEqual([7, true]);
  expect(await ended).toEqual([1, null]);
  expect((await http().get(kv("_locks", "job"))).status).toBe(404);
});
