/** PUT and DELETE on a key: contexts, idempotency keys and conditions, and whether a failed write may have happened. */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { CURRENT_CONTEXT, fail, failureCodes, ok } from "@kvorum/core";
import type { FailureCode, NodeApi } from "@kvorum/core";
import { problem } from "../../../src/api/rest/openapi/schemas.js";
import { done } from "./fake-node.js";
import { serveRest } from "./harness.js";
import type { Harness } from "./harness.js";

let api: Harness;
const KEY = "/v1/kv/carts/alice";

beforeAll(async () => {
  api = await serveRest();
});
afterAll(() => api.api.close());
beforeEach(() => {
  api.node.put_ = ok(done);
  api.node.puts.length = 0;
  api.node.operations.length = 0;
});

const lastPut = (): Harness["node"]["puts"][number] => api.node.puts.at(-1) as Harness["node"]["puts"][number];

test("PUT stores the bytes with their content type, and answers 204 with the new context", async () => {
  const value = Uint8Array.from({ length: 256 }, (_, at) => 255 - at);
  const answer = await api.ask("PUT", KEY, { body: value, headers: { "content-type": "image/x; a=1" } });
  expect(answer.status).toBe(204);
  expect(answer.body.length).toBe(0);
  expect(answer.headers["kvorum-context"]).toBe(Buffer.from(done.context).toString("base64url"));
  expect(answer.headers["content-length"]).toBeUndefined();
  const { command, timeoutMs } = lastPut();
  expect(Buffer.from(command.value as Uint8Array)).toEqual(Buffer.from(value));
  expect(command).toMatchObject({ kind: "put", contentType: "image/x; a=1", sloppy: true, ifAbsent: false, hops: 0 });
  expect([command.w, command.operation, command.context.length, timeoutMs]).toEqual([undefined, undefined, 0, 5000]);
  expect(api.node.lastId).toBe("carts/alice");
});

test.each(["application/json", "foo", "text/plain;charset=UTF-8", "multipart/form-data; boundary=x", "x".repeat(255)])(
  "PUT stores any content type unchanged, and does not parse the body: %s",
  async (type) => {
    const answer = await api.ask("PUT", KEY, { body: "{not json", headers: { "content-type": type } });
    expect(answer.status).toBe(204);
    expect(lastPut().command.contentType).toBe(type);
  },
);

test("PUT without a content type stores application/octet-stream", async () => {
  await api.ask("PUT", KEY, { body: "x" });
  expect(lastPut().command.contentType).toBe("application/octet-stream");
});

test("PUT with an empty body stores an empty value", async () => {
  for (const options of [{ body: "" }, {}]) {
    expect((await api.ask("PUT", KEY, options)).status).toBe(204);
    expect(lastPut().command.value?.length).toBe(0);
  }
});

test.each([
  ["1", 1],
  ["3155760000", 3_155_760_000],
  ["none", 0],
  ["0", 0],
  ["30m", 1_800],
])("Kvorum-TTL: %s is passed to the node", async (ttl, ttlSeconds) => {
  expect((await api.ask("PUT", KEY, { body: "x", headers: { "kvorum-ttl": ttl } })).status).toBe(204);
  expect(lastPut().command.ttlSeconds).toBe(ttlSeconds);
});

test.each(["-1", "1.5", "10ms", "1e3", "", "soon", "01", "3155760001", "10, 10"])(
  "an invalid Kvorum-TTL is refused, and nothing is written: %s",
  async (ttl) => {
    const answer = await api.ask("PUT", KEY, { body: "x", headers: { "kvorum-ttl": ttl } });
    expect(answer.status).toBe(400);
    expect(answer.json()).toMatchObject({ type: "urn:kvorum:bad-parameter", effect: "none" });
    expect(answer.json()["detail"]).toContain(ttl === "10ms" ? "at least a second" : "whole number of seconds up to");
    expect(api.node.puts).toEqual([]);
  },
);

test("Kvorum-Expires is passed to the node as a time, and refused together with Kvorum-TTL", async () => {
  const expires = { "kvorum-expires": "1766102400123" };
  expect((await api.ask("PUT", KEY, { body: "x", headers: expires })).status).toBe(204);
  expect(lastPut().command).toMatchObject({ expiresAtMs: 1_766_102_400_123 });
  for (const headers of [
    { ...expires, "kvorum-ttl": "5" },
    { "kvorum-expires": "tomorrow" },
    { "kvorum-expires": "0" },
    { "kvorum-expires": "1893456000" },
  ]) {
    expect((await api.ask("PUT", KEY, { body: "x", headers })).status).toBe(400);
  }
  expect(api.node.puts.length).toBe(1);
});

test("Kvorum-Context: current is passed to the node; the answer to every write has the number of siblings", async () => {
  for (const method of ["PUT", "DELETE"]) {
    api.node.put_ = ok({ ...done, siblings: 3 });
    const answer = await api.ask(method, KEY, { headers: { "kvorum-context": "current" } });
    expect(answer.headers["kvorum-siblings"]).toBe("3");
    expect(lastPut().command.context).toEqual(CURRENT_CONTEXT);
  }
});

test.each(["kvorum-ttl", "kvorum-expires"])("DELETE with %s is refused", async (header) => {
  const answer = await api.ask("DELETE", KEY, { headers: { [header]: "5" } });
  expect(answer.status).toBe(400);
  expect(api.node.puts).toEqual([]);
});

test.each([
  ["checkout-web", "checkout-web"],
  ["J%C3%B6rg%20Novak", "Jörg Novak"],
  [Buffer.from("Łena").toString("latin1"), "Łena"],
  ["50% off", "50% off"],
  ["w".repeat(64), "w".repeat(64)],
  ["%F0%9F%A6%8A".repeat(64), "🦊".repeat(64)],
])("Kvorum-Writer: %s is passed to the node, for PUT and DELETE", async (header, writer) => {
  const headers = { "kvorum-writer": header };
  // A body of bytes, because Node.js encodes the headers differently if the body is a string.
  expect((await api.ask("PUT", KEY, { body: Uint8Array.of(1), headers })).status).toBe(204);
  expect(lastPut().command.writer).toBe(writer);
  expect((await api.ask("DELETE", KEY, { headers })).status).toBe(204);
  expect(lastPut().command.writer).toBe(writer);
});

test.each(["", "w".repeat(65), "a%00b", "a%0Ab", "a%E2%80%AEb"])(
  "an invalid Kvorum-Writer is refused, and nothing is written: %s",
  async (writer) => {
    const answer = await api.ask("PUT", KEY, { body: "x", headers: { "kvorum-writer": writer } });
    expect(answer.status).toBe(400);
    expect(answer.json()["detail"]).toContain("1-64 printable characters");
    expect(api.node.puts).toEqual([]);
  },
);

test("PUT accepts a chunked body", async () => {
  const answer = await api.ask("PUT", KEY, { body: "chunk", headers: { "transfer-encoding": "chunked" } });
  expect(answer.status).toBe(204);
  expect(Buffer.from(lastPut().command.value as Uint8Array).toString()).toBe("chunk");
});

test("DELETE ignores its body", async () => {
  const answer = await api.ask("DELETE", KEY, { body: "ignored", headers: { "content-type": "nonsense" } });
  expect(answer.status).toBe(204);
  expect(answer.headers["kvorum-context"]).toBe("AQID");
  expect(lastPut().command).toMatchObject({ kind: "put", value: undefined, ifAbsent: false });
});

test.each(["PUT", "DELETE"])("%s passes context, w, sloppy and timeout to the node", async (method) => {
  const headers = { "kvorum-context": "--__AQ" };
  await api.ask(method, `${KEY}?w=2&sloppy=false&timeout=99&r=1`, { headers });
  expect(Buffer.from(lastPut().command.context).toString("base64url")).toBe("--__AQ");
  expect(lastPut()).toMatchObject({ timeoutMs: 99, command: { w: 2, sloppy: false } });
});

test.each(["not base64!", "AQID=", "AR", "A", "AQ==", "a+b/", "A".repeat(8220), "AQID, AQID"])(
  "an invalid context is refused: %.20s",
  async (context) => {
    const answer = await api.ask("PUT", KEY, { body: "x", headers: { "kvorum-context": context } });
    expect(answer.status).toBe(400);
    expect(answer.json()).toMatchObject({ type: "urn:kvorum:bad-context", effect: "none" });
    expect(api.node.puts.length).toBe(0);
  },
);

test("Kvorum-Changes: unknown keeps the node from making a change record", async () => {
  await api.ask("PUT", KEY, { body: "x" });
  expect(lastPut().command.changes).toBeUndefined();
  await api.ask("PUT", KEY, { body: "x", headers: { "kvorum-changes": "unknown" } });
  expect(lastPut().command.changes).toHaveLength(0);
});

test("Idempotency-Key identifies the write, and Kvorum-Attempt: 1 says that it cannot be a retry", async () => {
  const headers = { "idempotency-key": "order 17" };
  await api.ask("PUT", KEY, { body: "x", headers });
  expect(lastPut().command.operation?.maybeRetry).toBe(true);
  await api.ask("PUT", KEY, { body: "x", headers: { ...headers, "kvorum-attempt": "1" } });
  expect(lastPut().command.operation?.maybeRetry).toBe(false);
  await api.ask("DELETE", KEY, { headers: { ...headers, "kvorum-attempt": "2" } });
  expect(api.node.operations).toEqual([
    { idempotencyKey: "order 17", attempt: undefined },
    { idempotencyKey: "order 17", attempt: 1 },
    { idempotencyKey: "order 17", attempt: 2 },
  ]);
});

test.each([
  [{ "idempotency-key": "" }, "Idempotency-Key"],
  [{ "idempotency-key": "x".repeat(256) }, "Idempotency-Key"],
  [{ "idempotency-key": "\u00e9" }, "Idempotency-Key"],
  [{ "kvorum-changes": "all" }, "Kvorum-Changes"],
  [{ "kvorum-attempt": "0" }, "Kvorum-Attempt"],
  [{ "kvorum-attempt": "first" }, "Kvorum-Attempt"],
  [{ "content-type": "x".repeat(256) }, "Content-Type"],
  [{ "content-type": "caf\u00e9" }, "Content-Type"],
  [{ "if-none-match": '"tag' }, "If-None-Match"],
  [{ "if-match": '*, "tag"' }, "If-Match"],
  [{ "if-match": '"a" "b"' }, "If-Match"],
  [{ "if-match": "" }, "If-Match"],
  [{ "content-range": "bytes 0-1/2" }, "content-range"],
  [{ "content-encoding": "gzip" }, "content-encoding"],
])("a header that the server cannot obey is refused with its name: %j", async (headers, name) => {
  const answer = await api.ask("PUT", KEY, { body: "x", headers });
  expect(answer.status).toBe(400);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:bad-parameter", effect: "none" });
  expect(answer.json()["detail"]).toContain(name);
  expect(api.node.puts.length).toBe(0);
});

test("If-None-Match: * writes only if the key has no value", async () => {
  await api.ask("PUT", KEY, { body: "x", headers: { "if-none-match": "*" } });
  expect(lastPut().command.ifAbsent).toBe(true);
  api.node.put_ = fail("exists", "a quorum read sees a value");
  const answer = await api.ask("PUT", KEY, { body: "x", headers: { "if-none-match": "*" } });
  expect([answer.status, answer.json()["type"]]).toEqual([412, "urn:kvorum:exists"]);
});

const statuses: Readonly<Record<FailureCode, number>> = {
  "bad-parameter": 400,
  "bad-context": 400,
  "too-large": 413,
  overloaded: 503,
  "storage-full": 507,
  "quorum-not-met": 503,
  "idempotency-mismatch": 422,
  exists: 412,
  "too-many-siblings": 409,
  "clock-skew": 503,
  "n-fixed": 409,
  "not-found": 404,
  "not-owner": 503,
  stopping: 503,
  "storage-failed": 503,
  "join-refused": 409,
  "member-alive": 409,
  unauthorized: 401,
  forbidden: 403,
  siblings: 409,
  unpatchable: 422,
  "subscription-ended": 410,
  "bad-value": 422,
  "kind-fixed": 409,
  "needs-index": 400,
  "not-unique": 409,
  "bucket-linked": 409,
  "link-refused": 409,
  "transaction-conflict": 409,
  "condition-failed": 412,
  "outcome-unknown": 409,
  "majority-lost": 409,
};

test.each(failureCodes)("the node's failure is returned with its name, status and effect: %s", async (code) => {
  for (const [method, effect] of [
    ["PUT", "unknown"],
    ["DELETE", "none"],
  ] as const) {
    api.node.put_ = fail(code, "what was wrong", effect, { needed: 2, received: 1 });
    const answer = await api.ask(method, KEY, method === "PUT" ? { body: "x" } : {});
    expect(answer.status).toBe(statuses[code]);
    expect(answer.headers["content-type"]).toBe("application/problem+json");
    expect(answer.json()).toEqual({
      type: `urn:kvorum:${code}`,
      title: expect.any(String) as string,
      status: statuses[code],
      // For some problems, the server adds advice about HTTP headers to the node's text.
      detail: expect.stringMatching(
        /^carts\/alice: what was wrong(; .*(Kvorum-Context|If-None-Match|Idempotency-Key).*)?$/,
      ) as string,
      effect,
      needed: 2,
      received: 1,
    });
    expect(problem.strict().safeParse(answer.json()).success).toBe(true);
  }
});

test("an overloaded node's answer says after how many seconds to try again", async () => {
  api.node.put_ = fail("overloaded", "too much at once", "none", { retryAfterMs: 2500 });
  expect((await api.ask("PUT", KEY, { body: "x" })).headers["retry-after"]).toBe("3");
  api.node.put_ = fail("overloaded", "too much at once");
  expect((await api.ask("PUT", KEY, { body: "x" })).headers["retry-after"]).toBe("1");
});

test('after an internal error the effect is "unknown" if the node had received the write, else "none"', async () => {
  const own = await serveRest();
  own.node.put_ = undefined as never;
  expect((await own.ask("PUT", KEY, { body: "x" })).json()).toMatchObject({ status: 500, effect: "unknown" });
  own.node.operationOf = () => {
    throw new Error("before");
  };
  const answer = await own.ask("PUT", KEY, { body: "x", headers: { "idempotency-key": "k" } });
  expect(answer.json()).toMatchObject({ status: 500, effect: "none" });
  await own.api.close();
});

test.each([
  ["new value", "text/plain; charset=utf-8"],
  ['{"book":1}', "application/json"],
  ["{book}", "text/plain; charset=utf-8"],
  ["\0\0\0\x07", "application/octet-stream"],
  [Uint8Array.of(0xff), "application/octet-stream"],
])("curl -d names a form whatever it sends: %j is stored as %s", async (body, contentType) => {
  const headers = { "content-type": "application/x-www-form-urlencoded", "user-agent": "curl/8.5.0" };
  await api.ask("PUT", KEY, { body, headers });
  expect(lastPut().command.contentType).toBe(contentType);
  await api.ask("PUT", KEY, { body, headers: { ...headers, "user-agent": "a browser" } });
  expect(lastPut().command.contentType).toBe("application/x-www-form-urlencoded");
});

test("a transaction may be a retry unless Kvorum-Attempt says that it is the first", async () => {
  const retries: unknown[] = [];
  const transact: NodeApi["transact"] = (_, { maybeRetry }, reply) => {
    retries.push(maybeRetry);
    reply(ok({ kind: "transacted", failed: [], results: [{}] }));
  };
  Object.assign(api.node, { transact });
  const body = JSON.stringify({ operations: [{ op: "delete", bucket: "seats", key: "k" }] });
  for (const more of [{}, { "kvorum-attempt": "1" }, { "kvorum-attempt": "2" }])
    await api.ask("POST", "/v1/transactions", { body, headers: { "idempotency-key": "one", ...more } });
  expect(retries).toEqual([true, false, true]);
});
