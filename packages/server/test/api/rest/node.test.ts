/** Health, metrics and the start page; unknown paths; requests that are not valid HTTP; and how the server stops. */
import { once } from "node:events";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { fail, ok } from "@kvorum/core";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import type { Table } from "../../../src/dynamodb/model/table.js";
import { nothing } from "./fake-node.js";
import { gotOf, serveRest, untilClosed } from "./harness.js";
import type { Harness } from "./harness.js";

let api: Harness;

beforeAll(async () => {
  api = await serveRest();
});
afterAll(() => api.api.close());

test("/health/live says that the process answers, /health/ready that it accepts requests", async () => {
  expect((await api.ask("GET", "/health/live")).json()).toEqual({ status: "live" });
  expect((await api.ask("GET", "/health/ready")).json()).toEqual({ status: "ready" });
  api.node.isReady = false;
  const answer = await api.ask("GET", "/health/ready");
  expect([answer.status, answer.json()["type"]]).toEqual([503, "urn:kvorum:not-ready"]);
  expect((await api.ask("GET", "/health/live")).status).toBe(200);
  api.node.isReady = true;
});

test("a node is ready again when its leave is taken back, unless it is about to stop too", async () => {
  const own = await serveRest();
  onTestFinished(() => own.api.close());
  const readiness = async (): Promise<number> => (await own.ask("GET", "/health/ready")).status;
  const first = new AbortController();
  const second = new AbortController();
  const waiting = own.api.leave(3_600_000, first.signal);
  expect(await readiness()).toBe(503);
  first.abort();
  await waiting;
  expect(await readiness()).toBe(200);
  await Promise.all([own.api.leave(1, second.signal), own.api.leave(1)]);
  second.abort();
  expect(await readiness()).toBe(503);
});

test("I445: settings and tables are looked up when the node has caught up", async () => {
  let bucket = "old";
  const catalog = { find: () => ({ bucket }) as Table, ofBucket: () => undefined };
  const own = await serveRest({}, 0, { tables: { catalog, open: () => undefined as never } });
  own.node.isCaughtUp = () => false;
  own.node.whenCaughtUp = (run) =>
    setImmediate(() => {
      own.node.config = { ...own.node.config, ttl: 60 };
      bucket = "new";
      run();
    });
  expect((await own.ask("GET", "/v1/buckets/b")).json()).toMatchObject({ ttl: 60 });
  bucket = "old";
  expect((await own.ask("GET", "/v1/tables/orders")).json()).toEqual({ name: "orders", bucket: "new" });
  expect((await own.ask("GET", "/v1/buckets/b?unknown")).status).toBe(400);
  await own.api.close();
});

test.each([
  ["GET", "/v1/kv/b/k?sort=s", undefined],
  ["PUT", "/v1/kv/b/k?sort=s", "v"],
  ["PUT", "/v1/kv/b/k", "v"],
  ["POST", "/v1/batch", JSON.stringify({ operations: [{ op: "get", bucket: "b", key: "k", sort: "s" }] })],
])("I445: %s %s finds that its bucket has become ordered in a pause", async (method, path, body) => {
  const own = await serveRest();
  onTestFinished(() => own.api.close());
  const keyOf = vi.spyOn(own.node, "keyOf");
  own.node.isCaughtUp = () => false;
  own.node.whenCaughtUp = (run) =>
    setImmediate(() => {
      own.node.config = { ...own.node.config, ordered: true };
      run();
    });
  await own.ask(method, path, { body });
  expect(keyOf.mock.calls.map(([, , , sort]) => sort)).toEqual([path === "/v1/kv/b/k" ? "" : "s"]);
});

test.each([
  ["?timeout=300", 150, 150],
  ["?timeout=5000", 1_000, 4_000],
])("a request with %s waits %i ms for a node that hears no other, and has %i left", async (query, waitMs, leftMs) => {
  let nowMs = 0;
  const own = await serveRest({}, 0, { clock: { ...systemClock, monotonicMs: () => nowMs } });
  onTestFinished(() => own.api.close());
  own.node.isCaughtUp = () => false;
  own.node.whenCaughtUp = (run, withinMs) => {
    nowMs += withinMs;
    run();
  };
  await own.ask("PUT", `/v1/kv/b/k${query}`, { body: "v" });
  expect([nowMs, own.node.puts[0]?.timeoutMs]).toEqual([waitMs, leftMs]);
});

test("metrics have the documented names and count the answers", async () => {
  const own = await serveRest();
  own.node.got = ok(gotOf({ value: "a" }, { value: "b" }));
  await own.ask("GET", "/v1/kv/b/k");
  own.node.got = ok(nothing);
  await own.ask("HEAD", "/v1/kv/b/k");
  own.node.put_ = fail("quorum-not-met", "", "unknown");
  await own.ask("PUT", "/v1/kv/b/k", { body: "x" });
  await own.ask("DELETE", "/v1/kv/b/k?w=9");
  await own.ask("GET", "/nowhere");

  const answer = await own.ask("GET", "/metrics");
  expect(answer.headers["content-type"]).toMatch(/^text\/plain/);
  const lines = answer.body.toString().split("\n");
  for (const line of [
    'kvorum_requests_total{op="get",result="ok"} 1',
    'kvorum_requests_total{op="get",result="not-found"} 1',
    'kvorum_requests_total{op="put",result="quorum-not-met"} 1',
    'kvorum_requests_total{op="delete",result="bad-parameter"} 1',
    'kvorum_requests_total{op="other",result="no-such-route"} 1',
    'kvorum_request_seconds_count{op="get"} 2',
    'kvorum_siblings_bucket{le="1"} 0',
    'kvorum_siblings_bucket{le="2"} 1',
    "kvorum_siblings_count 1",
    "kvorum_read_repairs_total 1",
    "kvorum_gossip_bytes_sent_total 2",
    "kvorum_conflicts 7",
    "kvorum_keys 8",
    "kvorum_transfer_keys_total 10",
    "kvorum_hints_pending 11",
    "kvorum_hints_oldest_seconds 13.5",
    "kvorum_hints_replayed_total 14",
    'kvorum_user_refusals_total{share="watches"} 3',
  ]) {
    expect(lines).toContain(line);
  }
  own.node.nodeStats = { ...own.node.nodeStats, readRepairs: 41 };
  expect((await own.ask("GET", "/metrics")).body.toString()).toContain("kvorum_read_repairs_total 41\n");
  expect((await api.ask("GET", "/metrics")).body.toString()).not.toContain("quorum-not-met");
  await own.api.close();
});

test.each(["/v1/kv/b/k/", "/v1/kv/b/a/b", "/v1/v1/kv/b/k", "//v1/kv/b/k", "/kv/b/k", "/db/v1/kv/b/k"])(
  "%s was meant for a key, so it is not 404",
  async (path) => {
    for (const method of ["GET", "HEAD", "PUT", "DELETE"]) expect((await api.ask(method, path)).status).toBe(400);
  },
);

test("a path that differs from the one in Kvorum-Path is refused", async () => {
  const statusOf = async (path: string, sent: string) =>
    (await api.ask("PUT", path, { headers: { "kvorum-path": sent }, body: "x" })).status;
  expect(await statusOf("/v1/kv/b/a", "/v1/kv/b/%2Fa")).toBe(400);
  expect(await statusOf("/v1/kv/b/%2fa?w=1", "/v1/kv/b/%2Fa")).toBe(204);
});

test("HEAD /v1/events answers with the headers", async () => {
  const { status, headers } = await api.ask("HEAD", "/v1/events");
  expect([status, headers["content-type"]]).toEqual([200, "text/event-stream"]);
});

test.each([
  ["GET", "/nowhere"],
  ["GET", "/v1"],
  ["GET", "//v1/cluster"],
  ["PUT", "/v2/kv/b/k"],
  ["PROPFIND", "/nowhere"],
  ["GET", "/v1/nothing"],
  ["POST", "/v1/nothing"],
  ["POST", "/v1/cluster/members/n1/stay"],
  ["DELETE", "/v1/cluster/members"],
])('%s %s does not exist: 404, for writes with effect "none"', async (method, path) => {
  const answer = await api.ask(method, path);
  expect(answer.status).toBe(404);
  expect(answer.headers["content-type"]).toBe("application/problem+json");
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:no-such-route", status: 404 });
  expect(answer.json()["effect"]).toBe(method === "GET" ? undefined : "none");
});

test.each([
  ["POST", "/v1/kv/b/k", "DELETE, GET, HEAD, PATCH, PUT"],
  ["PROPFIND", "/v1/kv/b/k", "DELETE, GET, HEAD, PATCH, PUT"],
  ["OPTIONS", "/v1/buckets/b", "DELETE, GET, HEAD, PATCH, PUT"],
  ["DELETE", "/v1/cluster", "GET, HEAD"],
  ["POST", "/", "GET, HEAD"],
])("%s on %s is refused with 405 and the allowed methods", async (method, path, allow) => {
  const answer = await api.ask(method, path, { body: "x", headers: { "content-type": "nonsense" } });
  expect(answer.status).toBe(405);
  expect(answer.headers["allow"]).toBe(allow);
  expect(answer.json()["type"]).toBe("urn:kvorum:method-not-allowed");
});

test.each([
  ["not HTTP at all\r\n\r\n", 400, "malformed-request"],
  ["GET /v1/kv/b/caf\u00e9 HTTP/1.1\r\nHost: x\r\n\r\n", 400, "malformed-request"],
  ["GET /v1/kv/b/a b HTTP/1.1\r\nHost: x\r\n\r\n", 400, "malformed-request"],
  ["PUT /v1/kv/b/k HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n", 400, "malformed-request"],
  [`GET / HTTP/1.1\r\nHost: x\r\nX: ${"x".repeat(40_000)}\r\n\r\n`, 431, "headers-too-large"],
])("invalid HTTP is answered with a problem document: %.50j", async (text, status, name) => {
  const said = await api.raw(text);
  expect(said).toMatch(new RegExp(`^HTTP/1\\.1 ${status} `));
  expect(said).toContain("Content-Type: application/problem+json");
  expect(JSON.parse(said.slice(said.indexOf("\r\n\r\n")))).toMatchObject({
    type: `urn:kvorum:${name}`,
    status,
    effect: "none",
  });
});

test("the server continues if a client has left before its answer was ready", async () => {
  const own = await serveRest();
  own.node.waiting = [];
  own.node.got = ok(gotOf({ value: Buffer.alloc(1024 * 1024) }));
  const socket = own.open();
  socket.write("GET /v1/kv/b/k HTTP/1.1\r\nHost: x\r\n\r\n");
  await expect.poll(() => own.node.waiting?.length).toBe(1);
  const gone = once(socket, "close");
  socket.resetAndDestroy();
  await gone;
  await own.ask("GET", "/health/live");
  for (const answer of own.node.waiting) answer();
  expect((await own.ask("GET", "/health/live")).status).toBe(200);
  await own.api.close();
});

test("at the limit, a new connection replaces one that has sent nothing", async () => {
  const own = await serveRest({ httpConnectionsMax: 1 });
  const silent = own.open();
  silent.on("error", () => undefined);
  const closed = new Promise((resolve) => silent.once("close", resolve));
  await once(silent, "connect");
  await expect
    .poll(async () => (await own.ask("GET", "/health/live").catch(() => undefined))?.status, { timeout: 30_000 })
    .toBe(200);
  await closed;
  await own.api.close();
});

test("stopping waits for requests in flight, refuses new ones, and then closes all connections", async () => {
  const own = await serveRest();
  own.node.waiting = [];
  own.node.got = ok(gotOf({ value: "kept" }));
  const inFlight = own.ask("GET", "/v1/kv/b/k");
  await expect.poll(() => own.node.waiting?.length).toBe(1);
  const idle = own.open();
  await once(idle, "connect");

  const closed = own.api.close();
  idle.write("PUT /v1/kv/b/k HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx");
  const refused = await untilClosed(idle);
  expect(refused).toMatch(/^HTTP\/1\.1 503 /);
  expect(refused).toContain("urn:kvorum:stopping");
  expect(refused).toContain('"effect":"none"');

  for (const answer of own.node.waiting) answer();
  expect((await inFlight).body.toString()).toBe("kept");
  await closed;
  await expect(own.ask("GET", "/health/live")).rejects.toThrow(/ECONNREFUSED/);
});

test("stopping waits until a slow reader has received its answer", async () => {
  const own = await serveRest();
  const value = Buffer.alloc(8 * 1024 * 1024, "v");
  own.node.got = ok(gotOf({ value }));
  const socket = own.open();
  socket.pause();
  socket.write("GET /v1/kv/b/k HTTP/1.1\r\nHost: x\r\n\r\n");
  await expect.poll(() => own.node.gets.length).toBe(1);
  const closed = own.api.close();
  const said = untilClosed(socket.resume());
  expect((await said).length).toBeGreaterThan(value.length);
  await closed;
});

test("stopping does not wait for a client that never finishes its request", async () => {
  const own = await serveRest({ httpStopGraceMs: 50 });
  const socket = own.open();
  socket.on("error", () => undefined);
  socket.write("PUT /v1/kv/b/k HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\npart");
  await once(socket, "connect");
  await own.api.close();
  expect(own.node.puts.length).toBe(0);
});

test("a second request on a connection starts when the first is answered", async () => {
  const own = await serveRest();
  const waiting: (() => void)[] = [];
  own.node.waiting = waiting;
  const all = own.raw(
    "PUT /v1/kv/b/k HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n1GET /v1/kv/b/k HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
  );
  await expect.poll(() => waiting.length).toBe(1);
  expect([own.node.puts.length, own.node.gets.length]).toEqual([1, 0]);
  own.node.waiting = undefined;
  waiting[0]?.();
  expect((await all).match(/HTTP\/1\.1 \d+/g)).toEqual(["HTTP/1.1 204", "HTTP/1.1 404"]);
  expect(own.node.gets.length).toBe(1);
  await own.api.close();
});

test("a client that sends too many requests without waiting is disconnected", async () => {
  const own = await serveRest({ httpPipelinedMax: 10 });
  const waiting: (() => void)[] = [];
  own.node.waiting = waiting;
  const sent = "PUT /v1/kv/b/k HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n";
  expect(await own.raw(sent.repeat(12))).toBe("");
  for (const answer of waiting) answer();
  expect(own.node.puts.length, "and nothing of it begins").toBe(1);
  await own.api.close();
});

test("a port that is in use makes `listen` fail with the system's error", async () => {
  await expect(serveRest({}, api.port)).rejects.toThrow(/EADDRINUSE/);
});
