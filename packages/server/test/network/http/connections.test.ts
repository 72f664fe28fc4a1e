/** The memory limit for all connections together: hostile ones delay neither ordinary clients nor health checks. */
import { once } from "node:events";
import type { Socket } from "node:net";
import { ok } from "@kvorum/core";
import { afterEach, expect, test, vi } from "vitest";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { Connection, CONNECTION_BYTES } from "../../../src/network/http/connections.js";
import { RequestGroups } from "../../../src/network/http/request-groups.js";
import { gotOf, serveRest, type Harness } from "../../api/rest/harness.js";

const KIB = 1024;
/** A generous limit for events that a slow machine delays. */
const SOON = { timeout: 30_000 };
const HEADER_BYTES = 32 * KIB;
const HEAD = "PUT /v1/kv/b/k HTTP/1.1\r\nHost: x\r\n";
const GET = "GET /v1/kv/b/k HTTP/1.1\r\nHost: x\r\n\r\n";

let api: Harness;
const sockets: Socket[] = [];

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await api.api.close();
  vi.restoreAllMocks();
});

/** A server with limits for the number of connections, and for the bytes of their requests and answers. */
async function open(
  connections: number,
  bytes: number,
  more: Parameters<typeof serveRest>[0] = {},
  clock = systemClock,
): Promise<void> {
  const httpBytesMax = connections * (CONNECTION_BYTES + HEADER_BYTES) + bytes;
  api = await serveRest(
    { httpBytesMax, httpShareBytesMax: httpBytesMax, httpHeaderBytesMax: HEADER_BYTES, ...more },
    0,
    { clock },
  );
}

async function say(text: string | Uint8Array): Promise<Socket> {
  const socket = api.open();
  sockets.push(socket);
  socket.on("error", () => undefined);
  socket.write(text);
  await once(socket, "connect");
  return socket;
}

async function statusOf(method: string, path: string, body?: string): Promise<number> {
  return (await api.ask(method, path, body === undefined ? {} : { body })).status;
}

test("a PUT ends if its client has disconnected while it waited for its group", async () => {
  await open(10, 100 * KIB);
  const begin = vi.spyOn(RequestGroups.prototype, "begin").mockImplementation(() => {});
  const closed = vi.spyOn(Connection.prototype, "closed");
  const answered = vi.spyOn(Connection.prototype, "answered");
  const socket = await say(`${HEAD}Content-Length: 10\r\n\r\nhalf`);
  await expect.poll(() => begin, SOON).toHaveBeenCalled();
  socket.destroy();
  await expect.poll(() => closed, SOON).toHaveBeenCalled();
  begin.mock.lastCall?.[0]();
  expect(answered).toHaveBeenCalledOnce();
  expect(api.node.puts).toEqual([]);
});

test("a waiting PUT is carried out if its client closes the connection after the whole request", async () => {
  await open(10, 100 * KIB);
  // No group begins by itself.
  vi.useFakeTimers({ toFake: ["setImmediate"] });
  const socket = await say(`${HEAD}Content-Length: 5\r\n\r\nwhole`);
  await once(socket.end().resume(), "close");
  vi.useRealTimers();
  expect(api.node.puts).toHaveLength(1);
});

test("300 clients that announce a body and do not send it do not prevent other writes", async () => {
  await open(400, 100 * KIB);
  for (let i = 0; i < 300; i++) await say(`${HEAD}Content-Length: ${1024 * KIB}\r\n\r\n`);
  expect(await statusOf("PUT", "/v1/kv/b/k", "x".repeat(50 * KIB))).toBe(204);
});

test("a client that sends many GETs at once and does not read gets its answers one after the other", async () => {
  await open(10, 3000 * KIB);
  api.node.got = ok(gotOf({ value: "v".repeat(1024 * KIB) }));
  const greedy = await say(GET.repeat(60));
  greedy.pause();
  await expect.poll(() => api.node.gets.length, SOON).toBeGreaterThan(0);
  // The system's buffers accept some answers. Then no further request must begin.
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect(api.node.gets.length).toBeLessThan(30);
  expect(await statusOf("GET", "/v1/kv/b/k")).toBe(200);
  greedy.resume();
  await expect.poll(() => api.node.gets.length, SOON).toBe(61);
});

test("incomplete requests on every connection do not prevent health checks and writes", async () => {
  await open(50, 100 * KIB);
  const half: Socket[] = [];
  for (let i = 0; i < 49; i++) half.push(await say("GET /v1/kv/b/k HTTP/1.1\r\nHost:"));
  await expect.poll(() => statusOf("GET", "/health/live").catch(() => 0), SOON).toBe(200);
  for (let i = 0; i < 60; i++) {
    half.push(await say("GET /v1/kv/b/k HTTP/1.1\r\nHost:"));
    if (i % 20 === 0) await new Promise((resolve) => setTimeout(resolve, 300));
  }
  await expect.poll(() => statusOf("GET", "/health/live").catch(() => 0), SOON).toBe(200);
  await expect.poll(() => statusOf("PUT", "/v1/kv/b/k", "value").catch(() => 0), SOON).toBe(204);
  expect(half.filter((socket) => socket.destroyed).length).toBeGreaterThan(0);
});

test("writes that the node holds leave memory for a health check", async () => {
  await open(64, 64 * KIB);
  const waiting: (() => void)[] = (api.node.waiting = []);
  const answered = vi.spyOn(Connection.prototype, "answered");
  for (let sent = 1; sent <= 64; sent++) {
    await say(`${HEAD}Content-Length: ${KIB}\r\n\r\n${"x".repeat(KIB)}`);
    await expect.poll(() => waiting.length + answered.mock.calls.length, { ...SOON, interval: 1 }).toBe(sent);
  }
  const status = await statusOf("GET", "/health/live").catch(() => 0);
  for (const answer of waiting) answer();
  expect(status).toBe(200);
});

test("connections whose body stops in the middle are closed if another request needs their memory", async () => {
  await open(20, 300 * KIB);
  for (let i = 0; i < 5; i++) await say(`${HEAD}Content-Length: ${100 * KIB}\r\n\r\n${"x".repeat(60 * KIB)}`);
  await expect.poll(() => statusOf("PUT", "/v1/kv/b/k", "x".repeat(100 * KIB)).catch(() => 0), SOON).toBe(204);
});

test("requests that the node is working on are never cut off; new ones get 503 until there is memory again", async () => {
  await open(4, 250 * KIB);
  api.node.waiting = [];
  const body = "x".repeat(100 * KIB);
  const held = [api.ask("PUT", "/v1/kv/b/1", { body }), api.ask("PUT", "/v1/kv/b/2", { body })];
  await expect.poll(() => api.node.waiting?.length, SOON).toBe(2);
  for (const headers of [{}, { "transfer-encoding": "chunked" }]) {
    const shed = await api.ask("PUT", "/v1/kv/b/3", { body, headers });
    expect(shed.status).toBe(503);
    expect(shed.headers["retry-after"]).toBe("1");
    expect(shed.json()).toMatchObject({ type: "urn:kvorum:overloaded", effect: "none" });
  }
  for (const answer of api.node.waiting) answer();
  api.node.waiting = undefined;
  expect((await Promise.all(held)).map(({ status }) => status)).toEqual([204, 204]);
  expect(await statusOf("PUT", "/v1/kv/b/3", body)).toBe(204);
});

test.each([
  { does: "reads", readBytes: 16 * KIB * KIB, status: 503 },
  { does: "has stopped reading", readBytes: 0, status: 200 },
])("when memory is short, a client that $does a large answer makes the next one get $status", async (each) => {
  let nowMs = 0;
  await open(4, 60 * KIB * KIB, {}, { ...systemClock, monotonicMs: () => nowMs });
  api.node.got = ok(gotOf({ value: new Uint8Array(48 * KIB * KIB) }));
  const socket = await say(GET);
  await once(socket, "readable");
  nowMs += 5_000;
  for (let bytes = 0; bytes < each.readBytes;) {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) await once(socket, "readable");
    else bytes += chunk.length;
  }
  if (each.readBytes > 0) return expect(await statusOf("GET", "/v1/kv/b/k")).toBe(each.status);
  // The system's buffers may still be taking bytes, which counts as reading.
  const next = (): Promise<number> => {
    nowMs += 5_000;
    return statusOf("GET", "/v1/kv/b/k");
  };
  await expect.poll(next, SOON).toBe(each.status);
});

test("an answer that does not fit into the memory limit is replaced by a 503", async () => {
  await open(4, 500 * KIB);
  api.node.got = ok(gotOf({ value: "v".repeat(1024 * KIB) }));
  const answer = await api.ask("GET", "/v1/kv/b/k");
  expect(answer.status).toBe(503);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:overloaded" });
});
