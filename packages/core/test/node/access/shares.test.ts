/** One user of a grant cannot take a node from the others (decision 93). All times are virtual. */
import { SignJWT } from "jose";
import { expect, it } from "vitest";
import type { GrantLimits } from "../../../src/access/grant.js";
import type { Caller } from "../../../src/access/rights.js";
import { ok, type Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { Access } from "../../../src/node/access/access.js";
import { defaultSettings } from "../../../src/node/api/settings.js";
import type { Demand } from "../../../src/node/api/shares.js";
import { UserShares } from "../../../src/node/shares/user-shares.js";
import { Hangup } from "../../../src/ports/hangup.js";
import type { MemoryEndpoint } from "../../../src/ports/memory-network.js";
import type { Message } from "../../../src/wire/messages.js";
import { Timeline } from "../timeline.js";
import { create, guarded, tokenOf } from "./guarded.js";

const userOf = (name: string, limits?: GrantLimits): Caller => ({
  name,
  limits,
  isGrant: true,
  isValid: true,
  buckets: undefined,
  may: () => true,
});
const ada = userOf("app/ada");
const bob = userOf("app/bob");

/** The accounts of a node that works on one request at a time, in the order in which they have begun. */
function slowNode(workMs = 5) {
  const timeline = new Timeline();
  timeline.nowMs = 0;
  const clock = { monotonicMs: () => timeline.nowMs, after: (ms: number, run: () => void) => timeline.after(ms, run) };
  const log: unknown[] = [];
  const faults = { report: () => "fault-1" };
  const shares = new UserShares({ clock, faults, settings: defaultSettings, log: (...line) => log.push(line) });
  const node = { timeline, shares, log, running: 0, runningMost: 0, freeAtMs: 0 };
  const ask = (user: Caller, demand: Partial<Demand> = {}, ms?: number) => {
    const seen: { begunMs?: number; endedMs?: number; outcome?: Outcome<true> } = {};
    shares.inTurn<true>(
      user,
      { writes: 1, weight: 1, bytes: 0, timeoutMs: 5_000, ...demand },
      (outcome) => Object.assign(seen, { outcome, endedMs: timeline.nowMs }),
      (reply) => {
        seen.begunMs = timeline.nowMs;
        node.runningMost = Math.max(node.runningMost, ++node.running);
        node.freeAtMs = Math.max(node.freeAtMs, timeline.nowMs) + workMs;
        timeline.after(ms ?? node.freeAtMs - timeline.nowMs, () => {
          node.running--;
          reply(ok(true));
        });
      },
    );
    return seen;
  };
  return Object.assign(node, { ask });
}

const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const overShare = (cause: string) => ({
  failure: { code: "overloaded", effect: "none", reason: "user-share", detail: expect.stringContaining(cause) },
});

it.each([
  ["writes", { writes: 1 }, 4],
  ["large writes", { writes: 1, bytes: 100_000 }, 1],
  ["transactions", { writes: 10, weight: 10 }, 1],
  ["reads", { writes: 0 }, 16],
])("I1269: a write waits for only a few of another user's 200 %s, which all run in their order", (_, demand, few) => {
  const { ask, shares, timeline } = slowNode();
  shares.hold(bob, "web-connections", 100);
  const flood = times(200, () => ask(ada, demand));
  timeline.run(100);
  const write = ask(bob);
  timeline.run(5_000);
  expect(write.endedMs).toBeLessThanOrEqual(100 + (few + 1) * 5);
  expect(flood.map(({ endedMs }) => endedMs)).toEqual(flood.map(({ endedMs = NaN }) => endedMs).sort((a, b) => a - b));
  expect(flood.filter(({ outcome }) => outcome?.ok)).toHaveLength(200);
});

it("I1269: a user who is alone runs many requests at once, and reads do not wait behind writes", () => {
  const node = slowNode(0);
  times(200, () => node.ask(ada, {}, 10));
  expect(node.running).toBe(limits.userRequestsMax);
  expect(node.ask(ada, { writes: 0 }).begunMs).toBe(0);
});

it("I1269: requests that only wait let the user's next ones begin, up to a limit", () => {
  const node = slowNode();
  node.ask(bob, {}, 0);
  const waits = times(100, () => node.ask(ada, {}, 3_000));
  node.timeline.run(2_000);
  expect(waits.slice(0, 9).map(({ begunMs }) => begunMs)).toEqual([0, 0, 0, 0, 50, 50, 50, 50, 100]);
  expect(node.running).toBe(limits.userRequestsMax);
});

it("I1270: writesPerSecond counts each key, also across the grants of a user, and holds back no read", () => {
  const { ask, timeline } = slowNode(0);
  const limited = (): Caller => userOf("app/ada", { writesPerSecond: 10 });
  const asked = [
    ...times(12, () => ask(limited())),
    ask(limited(), { writes: 5, weight: 6 }),
    // More than the writes of a second.
    ask(limited(), { writes: 20, weight: 20 }),
    ask(limited()),
    ask(limited(), { writes: 0 }),
    ask(userOf("app/bob", { writesPerSecond: 10 })),
  ];
  timeline.run(5_000);
  expect(asked.map(({ begunMs }) => begunMs)).toEqual([...times(10, () => 0), 100, 200, 700, 1_700, 2_800, 0, 0]);
});

it("I1271: a request whose turn does not come is refused within its timeout, with the cause, and uses up nothing", () => {
  const { ask, timeline, shares, log } = slowNode(0);
  const slow = userOf("app/ada", { writesPerSecond: 0.5 });
  ask(slow);
  const late = ask(slow, { timeoutMs: 1_000 });
  const next = ask(slow);
  timeline.run(5_000);
  expect(late).toEqual({ endedMs: 750, outcome: expect.objectContaining({ ok: false }) });
  expect(late.outcome).toMatchObject(overShare("0.5 writes per second"));
  expect(next.begunMs).toBe(2_000);
  expect(shares.stats).toMatchObject({ waiting: 0, delayed: 2, refused: { writes: 1, requests: 0 } });
  expect(log).toEqual([["warn", "a user's share is used up", { by: "app/ada", share: "writes" }]]);
});

it("I1271: the frames that wait take a bounded part of the memory, and another user's may still wait", () => {
  const { ask, shares } = slowNode();
  const large = { isInFrame: true, bytes: defaultSettings.peerWritesBytesMax / 10 };
  const flood = times(5, () => ask(ada, large));
  expect(shares.stats.waiting).toBe(2);
  expect(flood[3]?.outcome).toMatchObject(overShare("send fewer at once"));
  times(2, () => ask(bob, large));
  expect(shares.stats.waiting).toBe(3);
});

it("I1272: a waiting request does not begin after its connection has closed, its grant has expired, or the node has stopped", () => {
  const { ask, timeline, shares } = slowNode(0);
  const slow = userOf("app/ada", { writesPerSecond: 1 });
  const hangup = new Hangup();
  const expiring = { ...slow };
  ask(slow);
  const asked = [ask(slow, { hangup }), ask(expiring), ask(slow)];
  hangup.happen();
  expiring.isValid = false;
  timeline.run(1_500);
  shares.stop({ ok: false, failure: { code: "stopping", detail: "", effect: "none" } });
  timeline.run(5_000);
  expect(asked.map(({ begunMs, outcome }) => begunMs ?? (outcome?.ok === false && outcome.failure.code))).toEqual([
    "stopping",
    "unauthorized",
    "stopping",
  ]);
});

it("I1275: an account goes when its user has gone, but not before the user's writes are paid for", () => {
  const { ask, timeline, shares } = slowNode(0);
  const hangup = new Hangup();
  const slow = userOf("app/slow", { writesPerSecond: 0.01 });
  for (const user of times(1_000, (at) => userOf(`app/${at}`))) {
    shares.refusalOfConnection(user, 7, { hangup });
    const page = ok({ kind: "client-watched", isReset: false, changes: [], cursor: "next" } as const);
    shares.watch(user, { watch: (_, reply) => reply(page) }, { cursor: "" }, () => {});
    ask(user);
  }
  const mistaken = (): void => shares.inTurn(ada, { writes: 1, weight: 1, bytes: 0 }, () => {}, JSON.parse);
  expect(mistaken).toThrow(SyntaxError);
  ask(slow);
  timeline.run(30_000);
  expect(shares.stats.users).toBe(1_001);
  hangup.happen();
  timeline.run(30_000);
  expect(shares.stats.users).toBe(1);
  timeline.run(60_000);
  expect(shares.stats.users).toBe(0);
});

it("I1265, I1267: a user has a quarter of the connections, and only a known client may exceed that to renew its grant", () => {
  const { shares } = slowNode();
  const connect = (user: Caller, client: number, hangup = new Hangup()): string | undefined =>
    shares.refusalOfConnection(user, client, { hangup, connectionsMax: 12, isWebSocket: true });
  const first = new Hangup();
  expect([connect(ada, 1, first), connect(ada, 2), connect(ada, 0)]).toEqual([undefined, undefined, undefined]);
  for (const client of [0, 3]) expect(connect(ada, client)).toContain("a quarter of its 12 lasting connections");
  expect(shares.hold(ada, "web-connections", 4)).toMatchObject({ ok: false });
  expect(connect(bob, 3)).toBeUndefined();
  // The leak takes the place before the client has its new grant.
  first.happen();
  expect([connect(ada, 4), connect(ada, 1)]).toEqual([undefined, undefined]);
  expect(times(100, () => connect(ada, 2)).filter((refusal) => refusal === undefined)).toHaveLength(7);
});

/** A node, and clients of its peer port. */
function served(members = 1) {
  const cluster = guarded(members);
  const access = cluster.member("n1").access as Access;
  const token = { ...tokenOf("app", { rights: ["read", "list", "write"] }), grants: true };
  cluster.wait((reply) => access.addToken(token, reply));
  const grantOf = (sub: string, limits?: GrantLimits): Promise<string> =>
    new SignJWT({ sub, limits, allow: [{ buckets: ["b", "c"], prefix: "", rights: ["read", "list", "write"] }] })
      .setExpirationTime(Math.floor(access.nowMs() / 1_000) + 600)
      .setProtectedHeader({ alg: "HS256", kid: token.id })
      .sign(new TextEncoder().encode(access.grantKeyOf(token)));
  let clients = 0;
  const connect = (credential: string) => {
    const answers = new Map<number, Message>();
    let asked = 0;
    const endpoint = cluster.network.endpoint(`client-${++clients}:1`, {
      hello: () => ({ kind: "hello", role: "client", name: "page", instance: 0, process: 5, credential }),
      clusterId: () => (cluster.member("n1").endpoint as MemoryEndpoint).clusterId(),
      handler: {
        admit: () => undefined,
        refused: () => {},
        lost: () => {},
        receive: ({ requestId, message }) => void answers.set(requestId, message),
      },
    });
    /** Returns the function that gives the response, once it has come. */
    return (message: Message, requestId = ++asked): (() => Message | undefined) => {
      endpoint.send("n1:7401", { requestId, deadlineMs: 5_000, message });
      return () => answers.get(requestId);
    };
  };
  const run = (ms = 100): void => cluster.timeline.run(ms);
  return { cluster, grantOf, connect, run };
}

const watch = (cursor = "", waitMs = cursor === "" ? 0 : 5_000): Message => ({
  kind: "client-watch",
  bucket: "b",
  key: "k",
  prefix: "",
  cursor,
  waitMs,
});
const kinds = (answers: readonly (() => Message | undefined)[]): Record<string, number> => {
  const counts: Record<string, number> = {};
  for (const { kind } of answers.map((answer) => answer() ?? { kind: "waits" })) counts[kind] = (counts[kind] ?? 0) + 1;
  return counts;
};
const WATCHES = limits.watchersMax / 4;

it("I1266, I1268: a user has a quarter of the watches, keeps them from page to page, and gets back those that have ended", async () => {
  const { cluster, grantOf, connect, run } = served();
  const grant = await grantOf("ada");
  const page = connect(grant);
  const otherTab = connect(grant);
  const first = times(WATCHES, () => page(watch()));
  run();
  const refused = otherTab(watch());
  run();
  expect(refused()).toMatchObject(overShare("a quarter of its 20000 watches"));
  const cursors = first.map((answer) => answer()?.cursor as string);
  const waiting = cursors.map((cursor) => page(watch(cursor)));
  const ofBob = connect(await grantOf("bob"))(watch());
  const program = connect(create(cluster, "n1", "program"));
  const ofProgram = times(WATCHES + 1, () => program(watch()));
  run();
  expect(kinds(waiting)).toEqual({ waits: WATCHES });
  expect(kinds([ofBob, ...ofProgram])).toEqual({ "client-watched": WATCHES + 2 });

  for (const cursor of cursors.slice(0, 10)) page(watch(cursor, 0), 0);
  const again = times(11, () => page(watch()));
  run();
  expect(kinds(waiting)).toEqual({ "client-watched": 10, waits: WATCHES - 10 });
  expect(cluster.node("n1").stats().watch.watchers).toBe(WATCHES - 10);
  expect(kinds(again)).toEqual({ "client-watched": 10, failed: 1 });
  // Those ten never ask for their next page.
  run(2_000);
  const later = times(11, () => page(watch()));
  run();
  expect(kinds(later)).toEqual({ "client-watched": 10, failed: 1 });
});

it("I1270, I1274: the limits hold for each kind of write in a frame, and not for a token", async () => {
  const { cluster, grantOf, connect, run } = served();
  const page = connect(await grantOf("ada", { writesPerSecond: 2, valueBytes: 10 }));
  const large = cluster.bytes('"123456789"');
  const small = cluster.bytes("{}");
  const tooLarge = [
    cluster.putCommand("k", '"123456789"'),
    cluster.putCommand("k", '{"a":12345}', { patch: { r: undefined } }),
    cluster.putCommand("k", "{}", { document: { action: "update", initial: large } }),
    {
      kind: "transact",
      operations: [small, large].map((value, at) => ({ op: "put", bucket: "b", key: `${at}`, value })),
    },
  ].map((message) => page(message));
  const entries = [small, large].map((value) => ({ key: small, value, operationId: new Uint8Array(16) }));
  const batch = page({ kind: "client-puts", bucket: "b", contentType: "", writer: "", withReceipts: true, entries });
  const writes = ["1234567890", undefined, "3", "4"].map((value, at) => page(cluster.putCommand(`k${at}`, value)));
  const program = connect(create(cluster, "n1", "program", { rights: ["write"] }));
  const ofProgram = times(200, (at) => program(cluster.putCommand(`p${at}`, '"123456789"')));
  run();
  for (const answer of tooLarge)
    expect(answer()).toMatchObject({ failure: { code: "too-large", detail: expect.stringContaining("valueBytes") } });
  expect(batch()).toMatchObject({ results: ["alone", "alone"] });
  expect(kinds(writes)).toEqual({ "put-done": 2, waits: 2 });
  expect(kinds(ofProgram)).toEqual({ "put-done": 200 });
  expect(cluster.node("n1").stats().shares).toMatchObject({ users: 1, delayed: 2 });
  run(500);
  expect(kinds(writes)).toEqual({ "put-done": 3, waits: 1 });
  cluster.stop("n1");
  run();
  expect(cluster.member("n1").timers.size).toBe(0);
});

it("I1274: patches cannot grow a value beyond valueBytes, wherever they are coordinated", async () => {
  const { cluster, grantOf, connect, run } = served(4);
  cluster.wait((reply) => cluster.node("n1").setBucketConfig("c", { consistency: "consistent" }, reply));
  const page = connect(await grantOf("ada", { valueBytes: 20 }));
  const contentType = "application/merge-patch+json";
  const kindsOfPatch = [
    ["b", { patch: { r: undefined } }],
    ["b", { document: { action: "patch" } }],
    ["c", { patch: { r: undefined } }],
  ] as const;
  const isOwner = new Set<boolean>();
  for (const [at, [bucket, more]] of times(8, () => kindsOfPatch)
    .flat()
    .entries()) {
    const { id, partition } = cluster.node("n1").keyOf(bucket, `k${at}`);
    isOwner.add(cluster.node("n1").ownsPartition(partition));
    const answers = ['{"a":1}', '{"b":"12345"}', '{"c":1}'].map((patch) => {
      const answer = page(cluster.putCommand("", patch, { id, contentType, ...more }));
      run();
      return answer()?.failure?.code ?? answer()?.kind;
    });
    expect([at, ...answers]).toEqual([at, "put-done", "put-done", "too-large"]);
  }
  expect(isOwner.size).toBe(2);
});
