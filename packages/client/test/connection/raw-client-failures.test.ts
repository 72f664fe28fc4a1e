/** How the raw client treats members that fail, do not answer, or answer with an error. */
import { describe, expect, onTestFinished, test } from "vitest";
import { limits } from "@kvorum/core";
import {
  KvorumError,
  OverloadedError,
  QuorumNotMetError,
  TimeoutError,
  ValidationError,
} from "@kvorum/client/internal";
import { FakeClock } from "../fake-clock.js";
import { answerAll, bytes, cluster, connected, inboxOf } from "../fake-cluster.js";
import { FakeNode, got, putDone, ringOf } from "../fake-node.js";
import { rejection } from "../rejection.js";

const nothing = got(bytes());

describe("when a member fails", () => {
  test("a read is sent to another owner", async () => {
    const nodes = await cluster(2);
    const client = await connected(nodes);
    const read = client.get("b", "k");
    const { cut } = await inboxOf(nodes).take("get");
    cut();
    const again = await inboxOf(nodes).take("get");
    again.reply(nothing);
    expect((await read).siblings).toEqual([]);
  });

  test('a write that the member may have received is not repeated: it fails with effect "unknown"', async () => {
    const nodes = await cluster(2);
    const client = await connected(nodes);
    const write = rejection(client.put("b", "k", bytes(1)));
    const { cut } = await inboxOf(nodes).take("put");
    cut();
    expect(await write).toMatchObject({ name: "UnreachableError", code: "unreachable", effect: "unknown" });
    expect(inboxOf(nodes).arrivals).toEqual([]);
  });

  test.each(["client-set-bucket", "client-delete-bucket"] as const)(
    'a %s has the effect "unknown" if the member says so, or has not answered',
    async (kind) => {
      const nodes = await cluster(1);
      const client = await connected(nodes);
      const change = (): Promise<unknown> =>
        rejection(kind === "client-set-bucket" ? client.setBucketConfig("b", { ttl: 60 }) : client.deleteBucket("b"));
      for (const effect of ["none", "unknown"] as const) {
        const refused = change();
        (await inboxOf(nodes).take(kind)).fail({ code: "quorum-not-met", effect });
        expect(await refused).toMatchObject({ code: "quorum-not-met", effect });
      }
      const unanswered = change();
      await inboxOf(nodes).take(kind);
      await client.close();
      expect(await unanswered).toMatchObject({ code: "closed", effect: "unknown" });
    },
  );

  test("a write with an idempotency key is repeated, and marked as a possible retry", async () => {
    const nodes = await cluster(2);
    const client = await connected(nodes);
    const write = client.put("b", "k", bytes(1), { idempotencyKey: "order-1", attempt: 1 });
    const first = await inboxOf(nodes).take("put");
    expect(first.message.operation?.maybeRetry).toBe(false);
    first.cut();
    const second = await inboxOf(nodes).take("put");
    expect(second.message.operation).toEqual({
      ...first.message.operation,
      maybeRetry: true,
      ageMs: expect.any(Number),
    });
    second.reply(putDone());
    expect((await write).quorum).toEqual({ needed: 2, received: 3, fallbacks: 0 });
  });

  test("a write that was never sent goes to another member", async () => {
    const nodes = await cluster(3);
    answerAll(nodes);
    const client = await connected(nodes);
    await Promise.all([nodes[0]?.kill(), nodes[1]?.kill()]);
    nodes[2]?.cut();
    // This read notices that all connections are closed, so the first write needs a new one.
    await client.get("b", "k").catch(() => {});
    for (let i = 0; i < 6; i++) expect((await client.put("b", `k${i}`, bytes(1))).context).toEqual(bytes(2));
  });

  test("and no other is left, calls fail at once, and the first member that returns is used", async () => {
    const clock = new FakeClock();
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes, { clock });
    await node.kill();
    // This read notices that the connection is closed. The write after it is never sent.
    expect(await rejection(client.get("b", "k"))).toMatchObject({ code: "unreachable" });
    expect(await rejection(client.put("b", "k", bytes(1)))).toMatchObject({ code: "unreachable", effect: "none" });
    const back = await FakeNode.start(node.port);
    onTestFinished(() => back.kill());
    answerAll([back]);
    await client.get("b", "k");
  });

  test.each(["not-owner", "stopping", "storage-failed"] as const)(
    "with %s, the request goes to another member",
    async (code) => {
      const nodes = await cluster(2);
      const client = await connected(nodes);
      const write = client.put("b", "k", bytes(1));
      (await inboxOf(nodes).take("put")).fail({ code });
      (await inboxOf(nodes).take("put")).reply(putDone());
      await write;
    },
  );

  test('with "storage-failed" in the middle of a write, the write is not repeated, because it may have succeeded', async () => {
    const nodes = await cluster(2);
    const client = await connected(nodes);
    const write = rejection(client.put("b", "k", bytes(1)));
    (await inboxOf(nodes).take("put")).fail({ code: "storage-failed", effect: "unknown" });
    expect(await write).toMatchObject({ code: "storage-failed", effect: "unknown" });
  });
});

describe("a call's timeout", () => {
  test('is sent with the request, and ends the call; a write then has effect "unknown"', async () => {
    const clock = new FakeClock();
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes, { clock });
    const write = rejection(client.put("b", "k", bytes(1), { timeoutMs: 300 }));
    const read = rejection(client.get("b", "k", { timeoutMs: 300 }));
    expect((await node.inbox.take("put")).envelope.deadlineMs).toBe(300);
    await node.inbox.take("get");
    clock.advance(250);
    clock.advance(200);
    expect(await write).toMatchObject({ name: "TimeoutError", code: "timeout", effect: "unknown", timeoutMs: 300 });
    expect(await read).toMatchObject({ name: "TimeoutError", effect: "none" });
  });

  test("leaves the connection usable, and the late answer is ignored", async () => {
    const clock = new FakeClock();
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes, { clock });
    const read = rejection(client.get("b", "k", { timeoutMs: 10 }));
    const late = await node.inbox.take("get");
    clock.advance(200);
    expect(await read).toBeInstanceOf(TimeoutError);
    late.reply(nothing);
    node.behaviour = ({ reply }) => reply(got(bytes(), bytes(9)));
    expect((await client.get("b", "k")).context).toEqual(bytes(9));
    expect(node.greeted.length).toBe(1);
  });

  test("closes the connection if nothing arrived on it, and the next call opens a new one", async () => {
    const clock = new FakeClock();
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes, { clock });
    const read = rejection(client.get("b", "k", { timeoutMs: 1_000 }));
    await node.inbox.take("get");
    clock.advance(1_200);
    expect(await read).toBeInstanceOf(TimeoutError);
    node.behaviour = ({ reply }) => reply(nothing);
    await client.get("b", "k");
    expect(node.greeted.length).toBe(2);
  });

  test("leaves no timer after the call", async () => {
    const clock = new FakeClock();
    const nodes = await cluster(1);
    answerAll(nodes);
    const client = await connected(nodes, { clock });
    await client.get("b", "k");
    clock.advance(100);
    expect(clock.timers).toBe(0);
  });

  test.each([0, -1, NaN, Infinity, limits.requestTimeoutMaxMs + 1])("of %d is refused", async (timeoutMs) => {
    const client = await connected(await cluster(1));
    expect(await rejection(client.get("b", "k", { timeoutMs }))).toBeInstanceOf(ValidationError);
  });
});

describe("an error", () => {
  test.each([
    [{ code: "quorum-not-met", needed: 2, received: 1, effect: "unknown" }, QuorumNotMetError],
    [{ code: "overloaded", retryAfterMs: 250 }, OverloadedError],
    [{ code: "bad-context" }, ValidationError],
    [{ code: "too-large" }, ValidationError],
    [{ code: "too-many-siblings" }, KvorumError],
    [{ code: "clock-skew" }, KvorumError],
  ] as const)("%o has its own class and keeps its code", async (failure, expected) => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    node.behaviour = ({ fail }) => fail(failure);
    const client = await connected(nodes);
    const error = await rejection(client.put("b", "k", bytes(1)));
    expect(error).toBeInstanceOf(expected);
    expect(error).toMatchObject({ effect: "none", ...failure });
    const advice = failure.code === "too-many-siblings" ? "; resolve them with `update`, or" : "";
    expect((error as Error).message.startsWith(`told to${advice}`)).toBe(true);
  });

  test('of code "protocol" ends a call whose answer has the wrong kind', async () => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    node.behaviour = ({ reply }) => reply(putDone());
    const client = await connected(nodes);
    expect(await rejection(client.get("b", "k"))).toMatchObject({ code: "protocol" });
  });

  test.each([
    ["no spaces", "k"],
    ["", "k"],
    ["b", ""],
    ["b", "\ud800"],
    ["b", "k".repeat(limits.orderedKeyBytesMax + 1)],
  ])("for bucket %j or key %.20j is thrown before anything is sent", async (bucket, key) => {
    const nodes = await cluster(1);
    const client = await connected(nodes);
    for (const call of [client.get(bucket, key), client.put(bucket, key, bytes(1)), client.delete(bucket, key)]) {
      expect(await rejection(call)).toMatchObject({ name: "ValidationError", code: "bad-parameter", effect: "none" });
    }
    expect(inboxOf(nodes).arrivals).toEqual([]);
  });

  test("for a value that is too large is thrown by the client, which learns the limit from the cluster", async () => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    answerAll(nodes);
    const client = await connected(nodes);
    const large = new Uint8Array(limits.valueBytesMax + 1);
    const [refused] = await Promise.all([rejection(client.put("b", "k", large)), client.get("b", "k")]);
    expect(refused).toMatchObject({ name: "ValidationError", code: "too-large", effect: "none" });
    node.ring = { ...ringOf(nodes), valueBytesMax: limits.valueBytesCeiling };
    await client.refreshRing();
    await client.put("b", "k", new Uint8Array(limits.valueBytesCeiling));
  });
});
