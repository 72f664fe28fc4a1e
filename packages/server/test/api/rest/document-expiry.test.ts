// tier: more
/** A document's expiry at each entrance (I917 to I919), on a real node in memory whose clock the tests advance. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { Clock } from "@kvorum/core";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { runCli } from "../../cli/run-cli.js";
import { serveRest, type Answer, type Harness } from "./harness.js";

let aheadMs = 0;
const clock: Clock = { ...systemClock, wallMs: () => systemClock.wallMs() + aheadMs };
let api: Harness;
let close: () => Promise<void>;
beforeEach(async () => {
  aheadMs = 0;
  const started = await memoryNode(clock);
  close = started.close;
  api = await serveRest({}, 0, { node: started.node, primitives: started.primitives, clock });
});
afterEach(async () => {
  await api.api.close();
  await close();
});

const send = (method: string, path: string, body: object, headers = {}): Promise<Answer> =>
  api.ask(method, path, { headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(body) });

/** Returns the header for an edit of the value. */
async function save(value: object, headers = {}): Promise<Record<string, string>> {
  const answer = await send("PUT", "/v1/kv/b/k?siblings=document", value, headers);
  expect(answer.status).toBe(204);
  return { "kvorum-context": String(answer.headers["kvorum-context"]) };
}

async function read(bucket = "b") {
  const answer = await api.ask("GET", `/v1/kv/${bucket}/k?siblings=document`);
  return {
    value: answer.json(),
    questions: answer.headers["kvorum-questions"],
    expires: answer.headers["kvorum-expires"],
  };
}

async function kvorum(args: string[], stdin = ""): Promise<string> {
  const { exit, out, err } = await runCli([...args, "--url", `http://127.0.0.1:${api.port}`], { stdin });
  expect(exit, err).toBe(0);
  return out;
}

/** Its first edit would end after a minute, and its second after an hour. */
async function editedTwice(): Promise<void> {
  const form = await save({ title: "old", paid: 0 });
  await save({ title: "a", paid: 5 }, { ...form, "kvorum-ttl": "60" });
  await save({ title: "b", paid: 0 }, { ...form, "kvorum-ttl": "3600", "idempotency-key": "other writer" });
}

test("edits over HTTP and on the command line keep a document permanent, and a plain put does not", async () => {
  await send("PUT", "/v1/buckets/b", { ttl: 60 });
  const edited = await save({ n: 1 }, await save({ n: 0 }, { "kvorum-ttl": "0" }));
  await kvorum(["put", "b", "k", '{"n":2}', "--document", "--context", edited["kvorum-context"]!]);
  expect(await read()).toEqual({ value: { n: 2 }, questions: "0", expires: undefined });
  const { headers } = await api.ask("GET", "/v1/kv/b/k");
  await send("PUT", "/v1/kv/b/k", { n: 3 }, { "kvorum-context": headers["kvorum-context"] });
  expect((await read()).expires).toBeDefined();
});

test("an export that is imported later has all edits", async () => {
  await editedTwice();
  const before = await read();
  await kvorum(["import", "copy", "-"], await kvorum(["export", "b", "--siblings", "all"]));
  aheadMs = 120_000;
  expect(before).toMatchObject({ value: { title: "b", paid: 5 }, questions: "1" });
  expect([await read(), await read("copy")]).toEqual([before, before]);
});

test("the inbox can choose an edit that has outlived its own expiry, and undo brings all back", async () => {
  await editedTwice();
  const before = await read();
  aheadMs = 120_000;
  const { context } = (await api.ask("GET", "/v1/conflicts/b/k")).json();
  const decided = await send("POST", "/v1/conflicts/b/k/resolve", { context, value: '{"title":"a","paid":5}' });
  expect(await read()).toEqual({ value: { title: "a", paid: 5 }, questions: "0", expires: before.expires });
  await send("POST", "/v1/conflicts/b/k/undo", { resolution: (decided.json()["resolution"] as { id: string }).id });
  expect(await read()).toEqual(before);
});

test("values that were put without a read expire one by one, also after an import and an undo", async () => {
  await send("PUT", "/v1/kv/b/k", { a: 1 }, { "kvorum-ttl": "60" });
  await send("PUT", "/v1/kv/b/k", { b: 1 });
  await kvorum(["import", "copy", "-"], await kvorum(["export", "b", "--siblings", "all"]));
  const { batch } = (await send("POST", "/v1/resolutions", { rule: "newest", bucket: "b" })).json();
  await send("POST", `/v1/resolutions/${String(batch)}/undo`, {});
  expect((await read()).value).toEqual({ a: 1, b: 1 });
  aheadMs = 120_000;
  expect([(await read()).value, (await read("copy")).value]).toEqual([{ b: 1 }, { b: 1 }]);
});
