/** `kvorum resolve --merge` on a real node in memory: the cases that every entrance must merge alike, and what scripts rely on. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { json, resolvers } from "@kvorum/client";
import { mergeCases, typedEntrance, type Entrance } from "../../../../test/support/merge-cases.js";
import { Kvorum, stackOver } from "../../../client/src/handles/kvorum.js";
import { memoryNode } from "../../../client/src/testing/memory-node.js";
import { nodeTransport } from "../../../client/src/connection/node-channel.js";
import type { Envelope } from "../../src/rest-client/envelope.js";
import { serveRest, type Harness } from "../api/rest/harness.js";
import { runCli, type CliRun } from "./run-cli.js";

let rest: Harness;
let kv: Kvorum;
beforeAll(async () => {
  const memory = await memoryNode();
  const { node, primitives } = memory;
  rest = await serveRest({}, 0, { node, primitives });
  const transport = nodeTransport(memory);
  kv = new Kvorum(stackOver(transport, undefined), {});
});
afterAll(async () => {
  await rest.api.close();
  await kv.close();
});

let bucket = "b0";
let tests = 0;
beforeEach(() => void (bucket = `b${++tests}`));

const kvorum = (...args: readonly string[]): Promise<CliRun> =>
  runCli([...args, "--url", `http://127.0.0.1:${rest.port}`]);

async function done(...args: readonly string[]): Promise<CliRun> {
  const run = await kvorum(...args);
  expect([run.exit, run.exit === 0 ? "" : run.err + run.out]).toEqual([0, ""]);
  return run;
}

const envelope = async (): Promise<Envelope> => (await kvorum("get", bucket, "k", "--json")).json as Envelope;
const resolve = (...ways: readonly string[]): Promise<CliRun> => kvorum("resolve", bucket, "k", "--json", ...ways);
const value = async (): Promise<string> => (await done("get", bucket, "k")).out;

async function put(text: string, context: string | null, ...more: readonly string[]): Promise<string> {
  const seen = context === null ? ["--blind"] : ["--context", context];
  return ((await done("put", bucket, "k", text, "--json", ...seen, ...more)).json as { context: string }).context;
}

/** Returns the context of all sides. */
async function fork(base: string, ...sides: readonly string[]): Promise<string> {
  const context = await put(base, null);
  for (const side of sides) await put(side, context);
  return (await envelope()).context ?? "";
}

const by: Entrance = {
  configure: ({ merge = {}, ...settings }) =>
    done(
      "bucket",
      bucket,
      ...Object.entries(merge as object).flatMap(([path, rule]) => ["--merge", `${path}=${String(rule)}`]),
      ...Object.entries(settings).flatMap(([name, setting]) => [`--${name}`, String(setting)]),
    ),
  read: async () => (await envelope()).context ?? "",
  put: (document, context) => put(JSON.stringify(document), context),
  delete: (context) => done("delete", bucket, "k", "--context", context),
};

test.each(mergeCases)("$name", async ({ play, result }) => {
  await play({ by, typed: typedEntrance(kv, bucket, "k") });
  const { exit, json: answer } = await resolve("--merge");
  if (result === "deleted") return expect(exit).toBe(3);
  if ("open" in result) {
    const { paths } = answer as { paths: { path: string; kind: string }[] };
    return expect([exit, Object.fromEntries(paths.map(({ path, kind }) => [path, kind]))]).toEqual([4, result.open]);
  }
  expect([exit, JSON.parse(await value())]).toEqual([result.isInInbox === true ? 4 : 0, result.value]);
  const listed = (await rest.ask("GET", `/v1/conflicts?bucket=${bucket}&deletes=true`)).json();
  expect(listed["total"]).toBe(result.isInInbox === true ? 1 : 0);
});

test("a refusal names the paths and their fields, and changes nothing", async () => {
  await fork('{"a":{"n":1},"b":1}', '{"a":{"n":2},"b":2}', '{"a":{"n":3},"b":1}');
  expect((await resolve("--merge")).json).toMatchObject({ type: "urn:kvorum:merge-refused", fields: ["a"] });
  const { exit, out, err } = await kvorum("resolve", bucket, "k", "--merge");
  expect([exit, out, err]).toEqual([4, "", expect.stringContaining("differ in /a/n: resolve with --prefer newest")]);
  expect((await envelope()).siblings).toHaveLength(2);
});

test("--prefer newest answers only the questions: an older version's other change stays", async () => {
  await fork('{"n":1,"status":"new","x":1}', '{"n":2,"status":"paid","x":2}', '{"n":3,"status":"new"}');
  await resolve("--merge", "--prefer", "newest");
  expect(await value()).toBe('{"n":3,"status":"paid"}');
});

test("--prefer newest keeps a field of siblings without records that only one of them has", async () => {
  await kv.configure(bucket, { changes: "off" });
  await fork('{"n":1}', '{"n":2,"note":"gift"}', '{"n":3}');
  await resolve("--merge", "--prefer", "newest");
  expect(await value()).toBe('{"n":3,"note":"gift"}');
});

test("numbers keep their digits, a field may be called __proto__, and the result expires with the last version", async () => {
  await put('{"id":12345678901234567891,"price":1.50}', null, "--ttl", "2h");
  await put('{"__proto__":{"x":1}}', null, "--ttl", "1h");
  const last = Math.max(...(await envelope()).siblings.map(({ expires = 0 }) => expires));
  await resolve("--merge");
  expect(await value()).toMatch(/^(?=.*"id":12345678901234567891)(?=.*"price":1\.50)(?=.*"__proto__":\{"x":1\})/);
  expect((await envelope()).siblings).toMatchObject([{ expires: last, contentType: "application/json" }]);
});

test("texts are merged by lines", async () => {
  await fork("one\r\ntwo\r\nthree\r\n", "ONE\r\ntwo\r\nthree\r\n", "one\r\ntwo\r\nTHREE\r\n");
  await resolve("--merge");
  expect(await value()).toBe("ONE\r\ntwo\r\nTHREE\r\n");
});

test("with --context, a version that was written since is neither merged nor replaced", async () => {
  const context = await fork("{}", '{"a":1}', '{"b":1}');
  await put('{"c":1}', null);
  expect((await resolve("--merge", "--context", context)).json).toMatchObject({ siblings: 2 });
  expect((await envelope()).siblings.map((each) => JSON.parse(each.value) as unknown)).toContainEqual({ a: 1, b: 1 });
});

describe.each([
  ["small", ""],
  ["larger than a coordinator compares", "x".repeat(70_000)],
])("I297: a decision about a value that is %s", (_, pad) => {
  const order = (status: string, more = {}): object => ({ status, pad, ...more });
  const decide = (result: object, context: string): Promise<CliRun> =>
    resolve("--value", JSON.stringify(result), "--context", context);

  test("is a change of the paths that it decided, and of no others", async () => {
    const typed = typedEntrance(kv, bucket, "k");
    await typed.put(order("new"), null);
    const base = await typed.read();
    await typed.put(order("paid"), base);
    await typed.put(order("cancelled"), base);
    await decide(order("paid"), await typed.read());
    await typed.put(order("new", { note: "gift" }), base);
    expect((await resolve("--merge")).exit).toBe(0);
    expect(JSON.parse(await value())).toEqual(order("paid", { note: "gift" }));
  });
});

test("I297: two people who decide a question differently have a conflict about it alone", async () => {
  const context = await fork('{"n":1,"a":1}', '{"n":2,"a":2}', '{"n":3,"a":1}');
  for (const decided of ['{"n":2,"a":2}', '{"n":3,"a":2}']) {
    const body = JSON.stringify({ context, value: decided });
    await rest.ask("POST", `/v1/conflicts/${bucket}/k/resolve`, {
      headers: { "content-type": "application/json" },
      body,
    });
  }
  expect((await resolve("--merge")).json).toMatchObject({ paths: [{ path: "/n", kind: "conflict" }] });
});

test("I638: after an undo, a restored old value does not pass for a change", async () => {
  await fork('{"status":"new"}', '{"status":"paid"}', '{"status":"new","note":"gift"}');
  await resolve("--merge");
  await resolve("--undo");
  await expect(kv.bucket(bucket, { codec: json(), resolve: resolvers.threeWay() }).get("k")).resolves.toMatchObject({
    value: { status: "paid", note: "gift" },
  });
  await resolve("--merge");
  expect(JSON.parse(await value())).toEqual({ status: "paid", note: "gift" });
});
