/** The peer port with TLS: the same contract, and only members whose certificate names them. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { createSecureContext } from "node:tls";
import { namedIn } from "@kvorum/client/internal";
import { afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { issueAuthority, issueFor, type Issue } from "../../../src/network/tls/issue.js";
import type { PeerTls } from "../../../src/network/tcp/tcp-options.js";
import { ask, networkContract, type TestEndpoint } from "./contract.js";
import { TcpWorld } from "./tcp-world.js";

const NAMES = ["a", "b", "c", "n1", "n2", "n9"];
let authority: Issue;
const issues = new Map<string, Issue>();

beforeAll(async () => {
  authority = await issueAuthority(1);
  for (const name of NAMES) issues.set(name, await issueFor({ role: "member", names: [name] }, [], authority, 1));
  issues.set("client", await issueFor({ role: "client", names: ["a"] }, [], authority, 1));
  const other = await issueAuthority(1);
  issues.set("foreign", { ...(await issueFor({ role: "member", names: ["a"] }, [], other, 1)) });
});

function tlsFor(name: string, isOptional = false): PeerTls {
  const options = { ca: authority.cert, ...issues.get(name) };
  return { context: createSecureContext(options), follow: (use) => use(options), isOptional };
}

networkContract("TCP with TLS", (peerQueueBytesMax, frameBytesMax) => {
  return new TcpWorld({ peerQueueBytesMax, frameBytesMax, replyQueueBytesMax: peerQueueBytesMax }, {}, tlsFor);
});

let world: TcpWorld;
afterEach(() => world?.close());

/** Two endpoints that greet as `a` and `b`, and show the certificates of these names. */
async function pair(a: PeerTls | undefined, b: PeerTls | undefined): Promise<[TestEndpoint, TestEndpoint]> {
  world = new TcpWorld({}, {}, (name) => (name === "a" ? a : b));
  return [await world.endpoint("a"), await world.endpoint("b")];
}

describe("a member", () => {
  it("is known by its certificate", async () => {
    const [a, b] = await pair(tlsFor("a"), tlsFor("b"));
    a.network.send(b.address, ask(1));
    await world.until(() => b.received.length === 1);
    expect(b.received[0]?.link.certified).toEqual({ role: "member", names: ["a"] });
  });

  it.each([
    ["another member", "c"],
    ["a client of that name", "client"],
    ["a member of another authority", "foreign"],
  ])("with the certificate of %s is refused, whichever side opens the connection", async (_whom, certificate) => {
    const [a, b] = await pair(tlsFor(certificate), tlsFor("b"));
    a.network.send(b.address, ask(1));
    b.network.send(a.address, ask(2));
    await world.until(() => a.refusals.length + a.losses.length > 0 && b.refusals.length + b.losses.length > 0);
    await world.settle();
    expect(b.received).toHaveLength(0);
    // A member of the cluster may get requests before its greeting has shown that its name is wrong; others get nothing.
    expect(a.received).toHaveLength(certificate === "c" ? 1 : 0);
  });

  it("without TLS is not heard", async () => {
    const [a, b] = await pair(undefined, tlsFor("b"));
    a.network.send(b.address, ask(1));
    await world.until(() => a.losses.length === 1);
    expect(b.received).toHaveLength(0);
  });
});

it("both sides log the reason for which TLS refuses a certificate", async () => {
  const lines: string[] = [];
  const log = (_level: string, event: string, about?: object) => void lines.push(`${event} ${JSON.stringify(about)}`);
  world = new TcpWorld({}, { log }, (name) => tlsFor(name === "a" ? "foreign" : name));
  const a = await world.endpoint("a");
  const b = await world.endpoint("b");
  a.network.send(b.address, ask(1));
  b.network.send(a.address, ask(2));
  await world.until(() => a.refusals.length > 0 && b.losses.length > 0);
  expect(a.refusals[0]).toMatch(/TLS refuses the certificate of .*\([A-Z_]+\)/);
  expect(lines.join("\n")).toMatch(/TLS refuses the certificate of a connection.*\([A-Z_]+\)/);
  expect(lines.join("\n")).toMatch(/cannot connect to a member.*certificate/);
  expect(b.network.obstacle).toContain("certificate");
});

it.each([
  ["not yet valid", 3],
  ["has expired", -30],
])("I984: both sides know what keeps them apart: a certificate %s", async (words, hours) => {
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.now() + hours * 3_600_000);
  issues.set(
    "dated",
    await issueFor({ role: "member", names: ["a"] }, [], authority, 1).finally(() => now.mockRestore()),
  );
  const lines = new Map<string, object | undefined>();
  const log = (_level: string, event: string, about?: object) => void lines.set(event, about);
  world = new TcpWorld({}, { log }, (name) => tlsFor(name === "a" ? "dated" : name));
  const a = await world.endpoint("a");
  const b = await world.endpoint("b");
  a.network.send(b.address, ask(1));
  b.network.send(a.address, ask(2));
  await world.until(() => a.refusals.length > 0 && b.losses.length > 0);
  for (const why of [a.network.obstacleAt?.(b.address), b.network.obstacleAt?.(a.address)])
    expect(why).toMatch(new RegExp(`${words}.*shows \\d{4}-.*clocks`));
  for (const event of ["cannot connect to a member", "TLS refuses the certificate of a connection"])
    expect(lines.get(event)).toMatchObject({ names: "a", validFrom: expect.any(String), validTo: expect.any(String) });
});

describe("while a cluster turns TLS on", () => {
  it.each([
    ["without TLS", undefined],
    ["with TLS only", "b"],
    ["with both", "optional"],
  ])("a member that accepts both talks with one %s, in both directions", async (_kind, other) => {
    const b = other === "optional" ? tlsFor("b", true) : other && tlsFor(other);
    const [first, second] = await pair(tlsFor("a", true), b || undefined);
    await world.until(() => {
      first.network.send(second.address, ask(1));
      second.network.send(first.address, ask(2));
      return first.received.length > 0 && second.received.length > 0;
    });
  });
});

it("connections that do not finish their handshakes do not keep others out", async () => {
  const [a, b] = await pair(tlsFor("a"), tlsFor("b"));
  const port = Number(b.address.split(":")[1]);
  const idle: Socket[] = [];
  let closed = 0;
  while (idle.length < 1_100) {
    const some = Array.from({ length: 100 }, () => connect(port, "127.0.0.1").on("error", () => {}));
    for (const socket of some) socket.on("close", () => closed++);
    idle.push(...some);
    await Promise.all(some.map((socket) => once(socket, "connect")));
  }
  await world.until(() => closed >= idle.length - 1_024);
  a.network.send(b.address, ask(1));
  await world.until(() => b.received.length === 1);
  for (const socket of idle) socket.destroy();
});

it("a name that imitates another one in a certificate counts for nothing", () => {
  expect(namedIn("DNS:localhost, URI:kvorum:member:n1")).toEqual({ role: "member", names: ["n1"] });
  expect(namedIn('DNS:"x, URI:kvorum:member:n1, y"')).toBeUndefined();
  expect(namedIn("URI:kvorum:member:n1, URI:kvorum:member:n2")?.names).toEqual(["n1", "n2"]);
  expect(namedIn("URI:kvorum:member:n1, URI:kvorum:client:n2")).toBeUndefined();
  expect(namedIn("URI:kvorum:client:n1, URI:kvorum:client:n2")).toBeUndefined();
  expect(namedIn("DNS:n1")).toBeUndefined();
  expect(namedIn(undefined)).toBeUndefined();
});
