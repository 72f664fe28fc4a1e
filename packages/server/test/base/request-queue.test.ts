/** A storm of connections on real sockets (I1100 to I1103). Time stands still unless a test moves it, so only counts decide. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { performance } from "node:perf_hooks";
import { nodeText, systemClock } from "@kvorum/client/internal";
import { allMessages, encodeFrame, FrameParser, Writer, type Envelope, type Message } from "@kvorum/core";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { BEGUN_IN_A_TURN, isTooLate, requestQueue } from "../../src/base/request-queue.js";
import { serveRest } from "../api/rest/harness.js";
import { CLUSTER, memberHello } from "../network/tcp/contract.js";
import { TcpWorld } from "../network/tcp/tcp-world.js";

const SOMAXCONN = "/proc/sys/net/core/somaxconn";
/** More than Node's default backlog, where the system allows that. */
const MANY = existsSync(SOMAXCONN) && Number(readFileSync(SOMAXCONN, "utf8")) >= 1_024 ? 600 : 120;
const FEW = 100;

let nowMs = 0;
let accepted = 0;
let turn = 0;
let onAccept = (): void => {};
let ticker: NodeJS.Immediate;
const clock = { ...systemClock, monotonicMs: () => nowMs };
const sockets: Socket[] = [];
const countAccepted = (): void => {
  accepted++;
  onAccept();
};
const until = (condition: () => boolean): Promise<boolean> => vi.waitUntil(condition, { timeout: 20_000, interval: 5 });

/** What the node knew when it began a request. */
interface Begun {
  readonly accepted: number;
  readonly turn: number;
  readonly timeoutMs: number;
}

interface Port {
  readonly port: number;
  /** The bytes with which a client begins, and those of a read. */
  readonly greeting: Uint8Array;
  request(timeoutMs: number): Uint8Array;
  /** A request that never waits. Resolves when it was handled. */
  urgent(): Promise<unknown>;
  /** Calls `refused` for each response that says "overloaded" and had no effect. */
  watch(socket: Socket, refused: () => void): void;
  close(): Promise<void>;
}

async function httpPort(begin: (timeoutMs: number) => void): Promise<Port> {
  const api = await serveRest({}, 0, { clock });
  const get = api.node.get.bind(api.node);
  api.node.get = (...asked) => {
    get(...asked);
    begin(api.node.gets.at(-1)?.timeoutMs ?? NaN);
  };
  return {
    port: api.port,
    greeting: new Uint8Array(),
    request: (timeoutMs) => Buffer.from(`GET /v1/kv/b/k?timeout=${timeoutMs} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`),
    urgent: () => api.ask("GET", "/health/live"),
    watch: (socket, refused) =>
      void socket.on("data", (chunk) => /^HTTP\/1.1 503.*:overloaded"/s.test(String(chunk)) && refused()),
    close: () => api.api.close(),
  };
}

function frameOf(message: Message, requestId = 0, deadlineMs = 0): Uint8Array {
  const writer = new Writer(nodeText);
  encodeFrame(allMessages, writer, CLUSTER, { requestId, deadlineMs, message });
  return writer.take();
}

async function peerPort(begin: (timeoutMs: number) => void): Promise<Port> {
  const world = new TcpWorld({}, { clock });
  const node = await world.endpoint("a");
  let heardMember = (): void => {};
  node.onReceive = ({ deadlineMs }, link) => (link.hello.role === "member" ? heardMember() : begin(deadlineMs));
  const isRefusal = ({ message }: Envelope): boolean =>
    message.kind === "failed" && message.failure.code === "overloaded" && message.failure.effect === "none";
  return {
    port: node.port,
    greeting: frameOf({ kind: "hello", role: "client", name: "c", instance: 0, process: 0 }),
    request: (timeoutMs) => frameOf({ kind: "ring" }, 1, timeoutMs),
    urgent() {
      dial(node.port).write(Buffer.concat([frameOf(memberHello("b")), frameOf({ kind: "ring" }, 1, 500)]));
      return new Promise<void>((resolve) => (heardMember = resolve));
    },
    watch(socket, refused) {
      const parser = new FrameParser(allMessages, nodeText, 1e6);
      socket.on("data", (chunk: Buffer) => parser.push(chunk, ({ envelope }) => isRefusal(envelope) && refused()));
    },
    close: () => world.close(),
  };
}

function dial(port: number): Socket {
  const socket = connect({ host: "127.0.0.1", port }).on("error", () => {});
  sockets.push(socket);
  return socket;
}

beforeEach(() => {
  nowMs = Math.ceil(performance.now());
  accepted = 0;
  sockets.length = 0;
  onAccept = () => {};
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  subscribe("net.server.socket", countAccepted);
  const tick = (): void => {
    turn++;
    ticker = setImmediate(tick);
  };
  tick();
});

afterEach(() => {
  vi.restoreAllMocks();
  unsubscribe("net.server.socket", countAccepted);
  clearImmediate(ticker);
});

describe.each([
  ["HTTP", httpPort],
  ["the peer port", peerPort],
])("%s", (_, open) => {
  let port: Port;
  let begun: Begun[];
  let refused: number;
  let onBegin: () => void;

  /** Connects so many clients at once. Each sends one request. */
  const storm = (count: number, timeoutMs: number): Socket[] =>
    Array.from({ length: count }, () => {
      const socket = dial(port.port);
      socket.write(Buffer.concat([port.greeting, port.request(timeoutMs)]));
      port.watch(socket, () => refused++);
      return socket;
    });

  beforeEach(async () => {
    refused = 0;
    begun = [];
    onBegin = () => {};
    port = await open((timeoutMs) => {
      begun.push({ accepted, turn, timeoutMs });
      onBegin();
    });
  });

  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    await port.close();
  });

  test("accepts all waiting connections before it begins a request, and then begins a few in each turn", async () => {
    storm(MANY, 500);
    await until(() => begun.length === MANY);
    expect(begun[0]?.accepted).toBe(MANY);
    expect(new Set(begun.map((each) => each.turn)).size).toBeGreaterThanOrEqual(MANY / BEGUN_IN_A_TURN);
  });

  test("begins requests although new connections keep coming", async () => {
    onAccept = () => (nowMs += 50);
    storm(FEW, 5_000);
    await until(() => begun.length === FEW);
    expect(begun[0]?.accepted).toBeLessThan(10);
  });

  test("lets a health check or a member pass the requests that wait", async () => {
    storm(MANY - 1, 500);
    await port.urgent();
    expect(begun.length).toBeLessThan(MANY - 1);
  });

  test("refuses requests that have waited for half of their time, and gives the others what is left", async () => {
    onBegin = () => (nowMs += begun.length === 1 ? 300 : 0);
    storm(FEW / 2, 500);
    storm(FEW / 2, 2_000);
    await until(() => begun.length + refused === FEW);
    expect(begun.map(({ timeoutMs }) => timeoutMs)).toEqual([500, ...Array<number>(FEW / 2).fill(1_700)]);
  });

  test("does nothing for clients that have given up in the backlog", async () => {
    onAccept = () => (nowMs += accepted === 2 ? 101 : 0);
    storm(1, 5_000);
    for (const socket of storm(FEW, 5_000)) socket.end();
    storm(2, 5_000);
    await until(() => accepted === FEW + 3 && sockets.filter(({ closed }) => closed).length === FEW);
    await until(() => begun.length >= 3);
    expect(begun.length).toBeLessThan(10);
  });

  test("begins the request of a client that closes its side at once, also while it accepts others", async () => {
    for (const socket of storm(FEW, 5_000)) socket.end();
    await until(() => begun.length === FEW);
  });
});

test("I2500: during a flood, the requests that begin are fresh", async () => {
  const waits: number[] = [];
  let ended = 0;
  // Each turn takes 100 ms, and brings twice as many requests as may begin.
  for (let step = 0; step < 60; step++) {
    const sinceMs = nowMs;
    const isLate = (): boolean => isTooLate(nowMs - sinceMs, 5_000);
    const proceed = (): void => {
      ended++;
      if (step >= 40 && !isLate()) waits.push(nowMs - sinceMs);
    };
    for (let n = 0; n < 2 * BEGUN_IN_A_TURN; n++) requestQueue.add({ isLate, proceed });
    nowMs += 100;
    await new Promise(setImmediate);
  }
  await until(() => ended === 60 * 2 * BEGUN_IN_A_TURN);
  expect(waits.filter((waitedMs) => waitedMs <= 200).length).toBeGreaterThanOrEqual(19 * BEGUN_IN_A_TURN);
  // All tests of this process share the queue, so leave it with a flood that has long ended by their clocks.
  requestQueue.watch.confirm(-Infinity);
});

test("I2500: the queue sheds when the node is flooded, and tells it how many requests it has withheld", async () => {
  const { withheld } = requestQueue;
  const isLate = (): boolean => isTooLate(200, 5_000);
  expect(isLate()).toBe(false);
  requestQueue.shed();
  const refused = new Promise<void>((proceed) => requestQueue.add({ isLate, proceed }));
  expect(requestQueue.withheld).toBe(withheld + 1);
  await refused;
  expect(requestQueue.withheld).toBe(withheld + 1);
  requestQueue.watch.confirm(-Infinity);
});

test("stops reading a member's requests while many connections wait to be accepted, and reads them all afterwards", async () => {
  const world = new TcpWorld({}, { clock });
  const node = await world.endpoint("a");
  const member = dial(node.port).setNoDelay();
  member.write(Buffer.concat([frameOf(memberHello("b")), frameOf({ kind: "ring" }, 1, 500)]));
  await until(() => node.received.length === 1);
  let readMeanwhile = 0;
  onAccept = () => {
    nowMs += accepted === 3 ? 20 : 0;
    member.write(frameOf({ kind: "ring" }, accepted, 500));
    readMeanwhile = node.received.length;
  };
  for (let i = 0; i < FEW; i++) dial(node.port);
  await until(() => node.received.length === 1 + FEW);
  expect(readMeanwhile).toBeLessThan(10);
  for (const socket of sockets) socket.destroy();
  await world.close();
});
