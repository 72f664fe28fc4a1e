/**
 * The TCP network against hostile or broken peers: those that send no greeting, send invalid bytes, do not read, or do
 * not answer.
 */
import { connect, createServer, type Server, type Socket } from "node:net";
import { nodeText } from "@kvorum/client/internal";
import {
  allMessages,
  encodeFrame,
  FRAME_HEADER_BYTES,
  FrameParser,
  limits,
  Writer,
  type Frame,
  type Message,
} from "@kvorum/core";
import { afterEach, expect, test } from "vitest";
import type { TransportLimits } from "../../../src/network/tcp/tcp-options.js";
import { ask, CLUSTER } from "./contract.js";
import { ManualClock } from "./manual-clock.js";
import { TcpWorld, type TcpEndpoint } from "./tcp-world.js";

const clock = new ManualClock();
let world: TcpWorld;
const strangers: Socket[] = [];
const servers: Server[] = [];

afterEach(async () => {
  for (const stranger of strangers.splice(0)) stranger.destroy();
  for (const server of servers.splice(0)) server.close();
  await world.close();
});

async function open(bounds: Partial<TransportLimits> = {}): Promise<TcpEndpoint> {
  world = new TcpWorld(bounds, { clock });
  return world.endpoint("a");
}

/** A raw connection that sends the test's bytes and records what it receives. */
class Stranger {
  readonly heard: Message[] = [];
  isClosed = false;

  constructor(readonly socket: Socket) {
    const parser = new FrameParser(allMessages, nodeText, 1e9);
    strangers.push(socket);
    socket.on("data", (chunk: Buffer) => parser.push(chunk, (frame: Frame) => this.heard.push(frame.envelope.message)));
    socket.on("error", () => {});
    socket.on("close", () => (this.isClosed = true));
  }

  say(message: Message, requestId = 0, deadlineMs = 0): void {
    const writer = new Writer(nodeText);
    encodeFrame(allMessages, writer, CLUSTER, { requestId, deadlineMs, message });
    this.socket.write(writer.take());
  }

  greet(role: "member" | "joiner" | "client" = "client"): void {
    this.say({ kind: "hello", role, name: "stranger", instance: 0, process: 0 });
  }
}

const callOn = (endpoint: TcpEndpoint): Stranger => new Stranger(connect(endpoint.port, "127.0.0.1"));

/** A TCP server of the test, to which the tested network connects. */
async function api(onConnection: (stranger: Stranger) => void): Promise<string> {
  const server = createServer((socket) => onConnection(new Stranger(socket)));
  servers.push(server);
  await new Promise<void>((done) => void server.listen(0, "127.0.0.1", done));
  const bound = server.address();
  return `127.0.0.1:${typeof bound === "object" ? bound?.port : 0}`;
}

test("invalid bytes close their own connection only, and are counted", async () => {
  const a = await open();
  const good = callOn(a);
  good.greet();
  await world.until(() => good.heard.length === 1);
  const bad = callOn(a);
  bad.socket.write("SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n");
  await world.until(() => bad.isClosed);
  expect(a.network.stats.malformed).toBe(1);
  good.say({ kind: "ring" });
  await world.until(() => a.received.length === 1);
});

test("an HTTP client learns that this is the peer port, and where HTTP is", async () => {
  world = new TcpWorld({}, { clock, httpAddress: () => "127.0.0.1:7400" });
  const { port } = await world.endpoint("a");
  const url = `http://127.0.0.1:${port}/v1/kv/carts/alice`;
  for (const method of ["GET", "PUT", "HEAD"]) {
    const answer = await fetch(url, { method, ...(method === "PUT" && { body: "x" }) });
    expect([answer.status, answer.headers.get("content-type")]).toEqual([421, "application/problem+json"]);
    const text = await answer.text();
    if (method === "HEAD") expect(text).toBe("");
    else
      expect(JSON.parse(text)).toMatchObject({
        detail: expect.stringMatching(/peer port.*127\.0\.0\.1:7400$/),
        effect: "none",
      });
  }
});

test("a message before the greeting closes the connection and is not delivered", async () => {
  const a = await open();
  const stranger = callOn(a);
  stranger.say({ kind: "ring" });
  await world.until(() => stranger.isClosed);
  expect(a.received).toEqual([]);
  expect(a.network.stats.malformed).toBe(1);
});

test("a connection without a greeting is closed after a while", async () => {
  const a = await open();
  const silent = callOn(a);
  const slow = callOn(a);
  slow.socket.write(Uint8Array.of(0x4b));
  const greeted = callOn(a);
  greeted.greet();
  await world.until(() => greeted.heard.length === 1 && a.network.stats.inbound === 3);
  clock.advance(limits.helloTimeoutMs - 500);
  await world.settle();
  expect(silent.isClosed).toBe(false);
  clock.advance(1_000);
  await world.until(() => silent.isClosed && slow.isClosed);
  expect(greeted.isClosed).toBe(false);
});

test("a greeting that is too large is refused when its header has arrived", async () => {
  const a = await open();
  const stranger = callOn(a);
  stranger.say({ kind: "hello", role: "client", name: "x".repeat(limits.helloBytesMax), instance: 0, process: 0 });
  await world.until(() => stranger.isClosed);
  expect(a.network.stats.malformed).toBe(1);
});

test("a client's frames may be less large than a member's", async () => {
  const a = await open({ clientFrameBytesMax: 10_000 });
  const large: Message = {
    kind: "put",
    id: new Uint8Array(3),
    contentType: "",
    context: new Uint8Array(),
    w: 1,
    sloppy: true,
    ifAbsent: false,
    operation: undefined,
    hops: 0,
    value: new Uint8Array(20_000),
  };
  const member = callOn(a);
  member.greet("member");
  member.say(large);
  await world.until(() => a.received.length === 1);
  const client = callOn(a);
  client.greet();
  client.say(large);
  await world.until(() => client.isClosed);
  expect(a.received.length).toBe(1);
});

test("a message that the sender's role may not send is refused when its header has arrived", async () => {
  const a = await open();
  const heads: [Stranger, Message][] = [];
  const store = { kind: "store", id: new Uint8Array(3), body: new Uint8Array(1_000_000), complete: false } as const;
  const client = callOn(a);
  client.greet("client");
  heads.push([client, { ...store, epoch: 1, phase: 3 }]);
  const joiner = callOn(a);
  joiner.greet("joiner");
  heads.push([joiner, { kind: "risk" }]);
  const member = callOn(a);
  member.greet("member");
  heads.push([member, { kind: "stored", status: "durable" }]);
  heads.push([callOn(a), { kind: "gossip", payload: new Uint8Array(3) }]);
  for (const [stranger, message] of heads) {
    const writer = new Writer(nodeText);
    encodeFrame(allMessages, writer, CLUSTER, { requestId: 1, deadlineMs: 1_000, message });
    stranger.socket.write(writer.take().subarray(0, FRAME_HEADER_BYTES));
    await world.until(() => stranger.isClosed);
  }
  expect(a.network.stats.malformed).toBe(heads.length);
  expect(a.received).toEqual([]);
});

test("an error while a message is handled closes that connection only, and the log has the stack", async () => {
  const lines: { readonly event: string; readonly about: Readonly<Record<string, unknown>> | undefined }[] = [];
  world = new TcpWorld({}, { log: (_, event, about) => void lines.push({ event, about }) });
  const a = await world.endpoint("a");
  a.onReceive = ({ message }, link) => {
    if (message.kind === "risk") throw new TypeError("a mistake of ours");
    link.reply(1, { kind: "stored", status: "full" });
  };
  const victim = callOn(a);
  const other = callOn(a);
  for (const member of [victim, other]) member.greet("member");
  victim.say({ kind: "risk" });
  await world.until(() => victim.isClosed);
  other.say({ kind: "start", instance: 1, starts: [] }, 1, 1_000);
  await world.until(() => other.heard.length === 2);
  expect(a.network.stats.mistakes).toBe(1);
  expect(lines.map(({ event }) => event)).toEqual(["a message could not be handled; its connection was closed"]);
  expect(lines[0]?.about?.["why"]).toMatch(/a mistake of ours\n\s+at /);
});

test("connections that send half a message share one limit of memory, and the slowest are closed first", async () => {
  const a = await open({ peerBytesMax: 4_000_000 });
  const store: Message = {
    kind: "store",
    id: new Uint8Array(3),
    body: new Uint8Array(900_000),
    complete: false,
    epoch: 1,
    phase: 3,
  };
  const writer = new Writer(nodeText);
  encodeFrame(allMessages, writer, CLUSTER, { requestId: 1, deadlineMs: 1_000, message: store });
  const half = writer.take().subarray(0, 800_000);
  const slow: Stranger[] = [];
  for (let i = 0; i < 12; i++) {
    const stranger = callOn(a);
    slow.push(stranger);
    stranger.greet("member");
    stranger.socket.write(half);
    await world.until(() => stranger.isClosed || a.network.stats.bytesReceived >= (i + 1) * half.length);
    clock.advance(15_000);
  }
  expect(a.network.stats.heldBytes).toBeLessThanOrEqual(4_000_000);
  expect(a.network.stats.cut).toBeGreaterThan(5);
  expect(slow.at(-1)?.isClosed).toBe(false);
  const other = callOn(a);
  other.greet("member");
  other.say({ kind: "risk" });
  await world.until(() => a.received.length === 1);
});

test("a connection above the limit gets the reason and is closed, and makes room for others soon", async () => {
  const a = await open({ peerConnectionsMax: 2 });
  const taken = [callOn(a), callOn(a)];
  for (const stranger of taken) stranger.greet();
  await world.until(() => taken.every((stranger) => stranger.heard.length === 1));
  const third = callOn(a);
  await world.until(() => third.isClosed);
  expect(third.heard).toEqual([{ kind: "refused", reason: "too many connections: try another node" }]);
  await world.until(() => a.network.stats.inbound === 2);
  taken[0]?.socket.destroy();
  await world.until(() => a.network.stats.inbound === 1);
  const fourth = callOn(a);
  fourth.greet();
  await world.until(() => fourth.heard[0]?.kind === "hello");
});

test("from a client that does not read its answers no more is read, and after a while it is disconnected", async () => {
  const a = await open({ replyQueueBytesPause: 1_000_000 });
  a.onReceive = (envelope, link) =>
    link.reply(envelope.requestId, { kind: "fetched", status: "state", body: new Uint8Array(100_000) });
  const client = callOn(a);
  client.greet("member");
  await world.until(() => client.heard.length === 1);
  client.socket.pause();
  for (let i = 0; i < 20_000; i++)
    client.say({ kind: "fetch", id: new Uint8Array(100), epoch: 1, phase: 3 }, i + 1, 1_000);
  let before = -1;
  await world.until(() => {
    const stands = a.received.length === before && before > 0;
    before = a.received.length;
    return stands;
  });
  await world.settle();
  expect(a.received.length).toBeLessThan(2_000);
  for (let i = 0; i < 3; i++) {
    clock.advance(limits.stallTimeoutMs);
    await world.settle();
  }
  await world.until(() => a.network.stats.inbound === 0);
});

test("a reply that does not fit into the queue becomes an error; if these do not fit either, the connection is closed", async () => {
  const a = await open({ replyQueueBytesMax: 1_000_000 });
  a.onReceive = (envelope, link) => {
    for (let i = 0; i < 2_000; i++) {
      link.reply(envelope.requestId, { kind: "fetched", status: "state", body: new Uint8Array(100_000) });
    }
  };
  const client = callOn(a);
  client.greet("member");
  client.say({ kind: "fetch", id: new Uint8Array(1), epoch: 1, phase: 3 }, 1, 1_000);
  await world.until(() => a.network.stats.framesRefused > 0);
  await world.until(() => a.network.stats.inbound === 0 && client.isClosed);
});

test("a new connection is opened to a peer that lets a request time out without sending anything", async () => {
  const a = await open();
  const calls: Stranger[] = [];
  const to = await api((stranger) => {
    calls.push(stranger);
    stranger.say({ kind: "hello", role: "member", name: "b", instance: 1, process: 0 });
  });
  a.network.send(to, ask(1));
  await world.until(() => calls[0]?.heard.length === 2);
  clock.advance(500);
  a.network.send(to, ask(2));
  clock.advance(ask(2).deadlineMs);
  expect(a.losses).toEqual([]);
  clock.advance(500);
  expect(a.losses).toEqual([{ to, sent: true }]);
  expect(a.network.send(to, ask(3))).toBe("taken");
  await world.until(() => calls[1]?.heard.length === 2);
});

test("after a failed connection, frames are refused for a pause that doubles up to a second and ends with a greeting", async () => {
  const a = await open({ redialMinMs: 25, redialMaxMs: 1_000 });
  const gone = await world.endpoint("gone");
  await world.kill(gone);
  const pauses: number[] = [];
  for (let round = 0; round < 8; round++) {
    const losses = a.losses.length;
    expect(a.network.send(gone.address, ask(1))).toBe("taken");
    await world.until(() => a.losses.length === losses + 1);
    let pause = 0;
    for (; a.network.send(gone.address, ask(1)) !== "taken"; pause += 5) clock.advance(5);
    await world.until(() => a.losses.length === losses + 2);
    clock.advance(2_000);
    pauses.push(pause);
  }
  // Each round fails twice, so each pause is four times as long as the one before.
  expect(pauses).toEqual([25, 100, 400, 1_000, 1_000, 1_000, 1_000, 1_000]);
  const back = await world.revive(gone);
  expect(a.network.send(gone.address, ask(2))).toBe("taken");
  await world.until(() => back.received.length === 1);
  await world.kill(back);
  await world.until(() => a.losses.at(-1)?.sent === true);
  expect(a.network.send(gone.address, ask(3))).toBe("taken");
});

test("a member that connects to this node ends the pause, so that frames reach it right after its restart", async () => {
  const a = await open({ redialMinMs: 60_000, redialMaxMs: 60_000 });
  const gone = await world.endpoint("gone");
  await world.kill(gone);
  expect(a.network.send(gone.address, ask(1))).toBe("taken");
  await world.until(() => a.losses.length === 1);
  const back = await world.revive(gone);
  callOn(a).greet("client");
  await world.settle();
  expect(a.network.send(gone.address, ask(1))).toBe("closed");
  back.network.send(a.address, ask(2));
  await world.until(() => a.received.length === 1);
  expect(a.network.send(gone.address, ask(3))).toBe("taken");
  await world.until(() => back.received.length === 1);
});

test("frames to an invalid address are refused", async () => {
  const a = await open();
  for (const to of ["", "nowhere", "host:", "host:0", "host:65536", "::1:7400", "[::1]", "host:7400 "]) {
    expect(a.network.send(to, ask(1))).toBe("closed");
  }
});

test("a server that echoes all bytes is not taken for a node", async () => {
  const a = await open();
  const address = await api(({ socket }) => void socket.pipe(socket));
  a.network.send(address, ask(1));
  await world.until(() => a.losses.length === 1);
  await world.settle();
  expect([a.received, a.refusals]).toEqual([[], []]);
});

test("closing the network ends all connections, also if the other side does not close them", async () => {
  const a = await open();
  const server = createServer({ allowHalfOpen: true }, (socket) => strangers.push(socket));
  servers.push(server);
  await new Promise<void>((done) => void server.listen(0, "127.0.0.1", done));
  const bound = server.address();
  a.network.send(`127.0.0.1:${typeof bound === "object" ? bound?.port : 0}`, ask(1));
  await world.until(() => strangers.length === 1);
  let isClosed = false;
  a.network.close(() => (isClosed = true));
  await world.settle();
  expect(isClosed).toBe(false);
  clock.advance(250);
  clock.advance(limits.lingerMs);
  await world.until(() => isClosed);
  expect(a.network.stats.outbound).toBe(0);
});

test("a network whose port could not be opened can still be closed", async () => {
  const { port } = await open();
  const taken = await open();
  await expect(taken.network.listen("127.0.0.1", port)).rejects.toThrow(/EADDRINUSE/);
  await new Promise<void>((done) => taken.network.close(done));
});

test("the counters match the frames and bytes that were sent and received", async () => {
  const a = await open();
  const b = await world.endpoint("b");
  b.onReceive = (envelope, link) => link.reply(envelope.requestId, { kind: "stored", status: "durable" });
  for (let i = 0; i < 10; i++) a.network.send(b.address, ask(i));
  await world.until(() => a.received.length === 10);
  const sent = a.network.stats;
  const took = b.network.stats;
  expect(sent).toMatchObject({ inbound: 0, outbound: 1, framesSent: 11, framesReceived: 11, malformed: 0, refused: 0 });
  expect(took).toMatchObject({ inbound: 1, outbound: 0, framesSent: 11, framesReceived: 11 });
  expect(sent.bytesSent).toBe(took.bytesReceived);
  expect(took.bytesSent).toBe(sent.bytesReceived);
});
