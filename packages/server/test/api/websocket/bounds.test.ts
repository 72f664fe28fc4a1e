// tier: short
/** Clients over a WebSocket at a real HTTP server, with a clock that the test moves: what they can cost (I1041, I1042). */
import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { nodeText } from "@kvorum/client/internal";
import { limits, type Message } from "@kvorum/core";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createRestApi } from "../../../src/api/rest/rest-api.js";
import { HttpServer } from "../../../src/network/http/server.js";
import { NodeMetrics } from "../../../src/observability/metrics/node-metrics.js";
import { WebClients } from "../../../src/api/websocket/web-clients.js";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { FakeNode } from "../rest/fake-node.js";
import { CLUSTER, memberHello } from "../../network/tcp/contract.js";
import { ManualClock } from "../../network/tcp/manual-clock.js";
import { CLIENT, frameOf, Page, soon } from "./page.js";

const KIB = 1024;
const MIB = 1024 * KIB;
const PING: Message = { kind: "ping" };
const putsOf = (bytes: number): Message => ({
  kind: "client-puts",
  bucket: "b",
  contentType: "a/b",
  writer: "",
  withReceipts: false,
  entries: [{ key: new Uint8Array(1), value: new Uint8Array(bytes).fill(7), operationId: new Uint8Array(16) }],
});
/** The node below answers with a text of this length. */
const askFor = (bytes: number): Message => ({ kind: "client-bucket", bucket: String(bytes) });

async function openNode(httpLimits = {}) {
  const clock = new ManualClock();
  const log = vi.fn();
  const node = new FakeNode();
  const got = [] as Message[];
  const metrics = new NodeMetrics(() => node.stats(), false);
  const origins = { hosts: [], corsOrigins: ["https://app.example"] };
  const server = new HttpServer({ clock, metrics, log, origins, limits: httpLimits });
  const receive = ({ requestId, message }, link): void => {
    got.push(message);
    const cursor = message.kind === "client-bucket" ? "x".repeat(Number(message.bucket)) : undefined;
    link.reply(requestId, cursor === undefined ? { kind: "pong" } : { kind: "client-listed", keys: [], cursor });
  };
  const handler = { admit: () => undefined, receive };
  const peerPort = { text: nodeText, hello: () => memberHello("n1"), clusterId: () => CLUSTER, handler, clock, log };
  const webClients = new WebClients(peerPort, server.context);
  const rest = createRestApi(server.context, { node, metrics, primitives, webClients });
  const { port } = await server.listen(rest, "127.0.0.1", 0);
  const { connections } = server.context;
  const stop = async (): Promise<void> => {
    const running = setInterval(() => clock.advance(250), 1);
    rest.close();
    await server.close(() => new Promise((done) => webClients.close(done)));
    clearInterval(running);
  };
  onTestFinished(stop);
  const url = `http://127.0.0.1:${port}`;
  const open = (options = {}, query = "") => Page.open(`${url}/v1/client${query}`, options);
  return {
    url,
    clock,
    log,
    got,
    connections,
    open,
    stop,
    count: () => webClients.stats?.inbound,
    async greeted(options = {}) {
      const page = await open(options);
      expect(await page.greet()).toMatchObject({ kind: "hello" });
      return page;
    },
  };
}

/** Resolves when the node has read all that the page has sent, and the page all that the node has. */
async function settled({ socket }: Page): Promise<void> {
  for (let round = 0; round < 2; round++) {
    socket.ping();
    await once(socket, "pong");
  }
}

test("frames cross in pieces of any size, and no piece from the node is above 64 KiB", async () => {
  const node = await openNode();
  const page = await node.open();
  page.send(frameOf(CLIENT), 1);
  for (const [bytes, pieceBytes] of [
    [2_000, 1],
    [300_000, 999],
    [3 * MIB, 64 * KIB],
  ]) {
    expect(await page.ask(putsOf(bytes), pieceBytes)).toEqual({ kind: "pong" });
    expect(Buffer.compare(frameOf(node.got.pop()), frameOf(putsOf(bytes)))).toBe(0);
  }
  expect((await page.ask(askFor(3 * MIB))).cursor).toHaveLength(3 * MIB);
  expect(Math.max(...page.pieces.map(({ length }) => length))).toBe(64 * KIB);
  await soon(() => expect(node.connections.bytes).toBe(16 * KIB));
});

test("each refusal is in the log, since a page sees no status", async () => {
  const node = await openNode();
  for (const [options, query, status, why] of [
    [{ origin: "https://other.example" }, "", "403", "--cors-origin https://other.example"],
    [{ origin: "null" }, "", "403", "a sandboxed frame cannot be allowed"],
    [{ origin: "http://bound.example", headers: { host: "bound.example" } }, "", "403", "--http-hosts bound.example"],
    [{}, "?token=secret", "400", "takes no parameters"],
    [{}, "/wrong", "404", "no such path"],
  ]) {
    await expect(node.open(options, query)).rejects.toThrow(status);
    const [line] = node.log.mock.calls.splice(0);
    expect(line).toMatchObject(["warn", "a client's WebSocket was refused", { why: expect.stringContaining(why) }]);
    expect(JSON.stringify(line)).not.toContain("secret");
  }
  await fetch(`${node.url}/v1/client`, { headers: { "sec-websocket-protocol": "kvorum-client.1" } });
  expect(node.log.mock.calls[0][2].why).toContain("forward the Upgrade and Connection headers");
  for (const origin of ["https://app.example", node.url]) await node.greeted({ origin });
});

describe("a connection is closed at once", () => {
  const repeat = (times: number, send: () => void): void => void Array.from({ length: times }, send);
  test.each<[string, (page: Page) => void]>([
    ["for text", ({ socket }) => socket.send("hello")],
    ["for a message above 64 KiB", ({ socket }) => socket.send(new Uint8Array(64 * KIB + 1))],
    ["for the header of a frame of 5 MiB", (page) => page.send(frameOf(putsOf(5 * MIB), 1).subarray(0, 24))],
    ["for bytes that are no frame", (page) => page.send(new Uint8Array(24).fill(9))],
    ["for bytes that are no WebSocket", ({ carrier }) => carrier.write(Buffer.alloc(16, 0xff))],
    ["for a flood of pings", ({ socket }) => repeat(40, () => socket.ping())],
    ["for a flood of pongs", ({ socket }) => repeat(40, () => socket.pong())],
    ["for a flood of empty messages", ({ socket }) => repeat(40, () => socket.send(Buffer.alloc(0)))],
    ["for empty fragments", ({ socket }) => repeat(200, () => socket.send(Buffer.alloc(0), { fin: false }))],
    [
      "for empty fragments around each byte of a request",
      ({ carrier }) => {
        // Frames of the WebSocket, with a mask of zeros: a first fragment, further ones, and the last with one byte.
        const fragments = [2, 0x80, 0, 0, 0, 0, ...Array.from({ length: 120 }, () => [0, 0x80, 0, 0, 0, 0]).flat()];
        for (const byte of frameOf(putsOf(MIB), 1).subarray(0, 500))
          carrier.write(Buffer.of(...fragments, 0x80, 0x81, 0, 0, 0, 0, byte));
      },
    ],
  ])("%s", async (_, misbehave) => {
    const node = await openNode();
    for (const page of [await node.open(), await node.greeted()]) {
      misbehave(page);
      await page.closed;
      expect(node.log.mock.calls.splice(0)).toMatchObject([["warn", "a connection sent an invalid message", {}]]);
    }
    await soon(() => expect([node.count(), node.connections.bytes, node.got]).toEqual([0, 0, []]));
  });
});

describe("a connection is closed after its time, and no sooner", () => {
  const partly = (page: Page, second: number): void => page.send(frameOf(putsOf(KIB), 1).subarray(second, second + 1));
  test.each<[string, number, (page: Page, second: number) => void]>([
    ["without a greeting", 10, () => {}],
    ["if it trickles a request", 10, partly],
    [
      "if it ends in a request, behind a complete one",
      10,
      (page, second) => second === 0 && page.send(Buffer.concat([frameOf(PING, 1), frameOf(PING, 2).subarray(0, 9)])),
    ],
    ["if it trickles a message", 10, ({ socket }) => socket.send(Buffer.of(1), { fin: false })],
    ["if it only answers pings", 90, () => {}],
  ])("%s", async (name, seconds, misbehave) => {
    const node = await openNode();
    const page = name.includes("greeting") ? await node.open() : await node.greeted();
    for (let second = 0; second < seconds - 1; second++) {
      misbehave(page, second);
      await settled(page);
      node.clock.advance(1_000);
      expect(node.count()).toBe(1);
    }
    node.clock.advance(1_500);
    expect(node.count()).toBe(0);
  });

  test("if it is dead", async () => {
    const node = await openNode();
    await node.greeted({ autoPong: false });
    node.clock.advance(19_000);
    expect(node.count()).toBe(1);
    node.clock.advance(1_500);
    expect(node.count()).toBe(0);
  });

  test("if it asks on, and reads nothing", async () => {
    const node = await openNode();
    const page = await node.greeted();
    page.socket.pause();
    page.send(frameOf(askFor(32 * MIB), 1));
    await soon(() => expect(node.got).toHaveLength(1));
    node.clock.advance(19_000);
    expect(node.count()).toBe(1);
    // The system's buffers take some pieces first.
    await soon(() => {
      page.send(frameOf(PING, 2));
      node.clock.advance(5_000);
      expect(node.count()).toBe(0);
    });
    expect(node.clock.monotonicMs() - new ManualClock().monotonicMs()).toBeLessThan(limits.webClientIdleMs);
  });
});

test("a page that asks once a minute stays, and a proxy never sees more than 10 s of silence", async () => {
  const node = await openNode();
  const page = await node.greeted();
  const pinged = vi.fn();
  page.socket.on("ping", pinged);
  for (let tens = 1; tens <= 30; tens++) {
    node.clock.advance(10_000);
    await settled(page);
    expect(pinged).toHaveBeenCalledTimes(tens);
    if (tens % 6 === 0) expect(await page.ask(PING)).toEqual({ kind: "pong" });
  }
});

test("a request may arrive at 16 kbit/s", async () => {
  const node = await openNode();
  const page = await node.greeted();
  const frame = frameOf(putsOf(60 * KIB), 1);
  for (let at = 0; at < frame.length; at += 2_000) {
    page.socket.send(frame.subarray(at, at + 2_000), { fin: at + 2_000 >= frame.length });
    await settled(page);
    node.clock.advance(1_000);
  }
  expect(await page.replyTo(1)).toEqual({ kind: "pong" });
});

describe("with little memory", () => {
  const small = { httpBytesMax: MIB, httpShareBytesMax: MIB / 2, httpOverdraftBytesMax: 0 };

  test("pages leave a quarter to other requests, and a place is free again when its page has gone", async () => {
    const node = await openNode(small);
    const pages: Page[] = [];
    while (pages.length < 48) pages.push(await node.greeted());
    expect(await (await node.open()).greet()).toMatchObject({
      kind: "refused",
      reason: expect.stringContaining("--memory"),
    });
    expect((await fetch(`${node.url}/v1/watch/b?key=k`)).status).toBe(503);
    expect((await fetch(`${node.url}/health/live`)).status).toBe(200);
    pages.pop().socket.terminate();
    await soon(() => expect(node.count()).toBe(47));
    await node.greeted();
    for (const page of pages) expect(await page.ask(PING)).toEqual({ kind: "pong" });
  });

  test("incomplete messages count, and connections without a greeting give way", async () => {
    const node = await openNode(small);
    const healthy = await node.greeted();
    for (let each = 0; each < 40; each++) {
      const page = await node.open();
      page.socket.send(new Uint8Array(60 * KIB), { fin: false });
      await settled(page);
      expect(node.connections.bytes).toBeGreaterThanOrEqual((node.count() - 1) * 60 * KIB);
      node.clock.advance(300);
    }
    expect(node.connections.cut).toBeGreaterThan(20);
    expect(await healthy.ask(PING)).toEqual({ kind: "pong" });
  });

  test("unread responses end their connection, and no other", async () => {
    const node = await openNode(small);
    const healthy = await node.greeted();
    const deaf = await node.greeted();
    deaf.socket.pause();
    for (let id = 1; id <= 200; id++) deaf.send(frameOf(askFor(200 * KIB), id));
    await soon(() => expect(node.count()).toBe(1));
    expect(await healthy.ask(PING)).toEqual({ kind: "pong" });
  });
});

test("a stop tells each page its last request, and does not wait for a dead one", async () => {
  const node = await openNode();
  const page = await node.greeted();
  const silent = await node.open();
  const dead = await node.greeted();
  await page.ask(PING);
  dead.socket.pause();
  await nextTurn();
  await node.stop();
  await Promise.all([page.closed, silent.closed]);
  expect(page.received.at(-1).message).toEqual({ kind: "pong", lastRead: 1 });
  expect(silent.received).toMatchObject([{ message: { kind: "refused" } }]);
});
