/** Hedged reads, which are sent to a second member when the first is slow, and seeds that do not answer. */
import { describe, expect, onTestFinished, test } from "vitest";
import { connect, json, KvorumError } from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { FakeClock } from "../fake-clock.js";
import { cluster, connected } from "../fake-cluster.js";
import { got, ringOf, type FakeNode } from "../fake-node.js";
import { rejection } from "../rejection.js";

const nothing = new Uint8Array();
const from = (place: number): ReturnType<typeof got> => got(nothing, new Uint8Array([place]));
const settled = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 20));

describe("a hedged read", () => {
  test("goes to a second owner if the first has not answered in time, and returns the first answer", async () => {
    const nodes = await cluster(3);
    const clock = new FakeClock();
    const client = await connected(nodes, { clock });
    const trace = { target: undefined as string | undefined, retries: 0, hedged: false };
    const reading = client.get("b", "k", { hedgeMs: 30, trace });
    const first = await nodes[0]!.inbox.take("get");
    clock.advance(29);
    await settled();
    expect(nodes[0]?.inbox.arrivals).toEqual([]);
    clock.advance(1);
    const second = await nodes[0]!.inbox.take("get");
    expect(second.node).not.toBe(first.node);
    second.reply(from(2));
    expect((await reading).context).toEqual(new Uint8Array([2]));
    expect(trace).toEqual({ target: second.node.address, retries: 0, hedged: true });
    // A late answer is ignored.
    first.reply(from(1));
    await settled();
  });

  test("goes to one owner only if that answers in time", async () => {
    const nodes = await cluster(3);
    const clock = new FakeClock();
    const client = await connected(nodes, { clock });
    const reading = client.get("b", "k", { hedgeMs: 30 });
    (await nodes[0]!.inbox.take("get")).reply(from(1));
    await reading;
    clock.advance(100);
    await settled();
    expect(nodes[0]?.inbox.arrivals).toEqual([]);
  });

  test("waits for the second answer if the first one is an error", async () => {
    const nodes = await cluster(3);
    const clock = new FakeClock();
    const client = await connected(nodes, { clock });
    const reading = client.get("b", "k", { hedgeMs: 30 });
    const first = await nodes[0]!.inbox.take("get");
    clock.advance(30);
    const second = await nodes[0]!.inbox.take("get");
    first.fail({ code: "quorum-not-met", needed: 2, received: 1 });
    await settled();
    second.reply(from(2));
    expect((await reading).context).toEqual(new Uint8Array([2]));
    const failing = client.get("b", "k", { hedgeMs: 30 });
    const third = await nodes[0]!.inbox.take("get");
    clock.advance(30);
    const fourth = await nodes[0]!.inbox.take("get");
    fourth.fail({ code: "quorum-not-met", detail: "the fourth", needed: 2, received: 1 });
    await settled();
    third.fail({ code: "quorum-not-met", detail: "the third", needed: 2, received: 0 });
    expect(await rejection(failing)).toMatchObject({ code: "quorum-not-met", message: "the third" });
  });

  test("fails at once if the first owner refuses it, and ends for both owners if it is aborted", async () => {
    const nodes = await cluster(3);
    const clock = new FakeClock();
    const client = await connected(nodes, { clock });
    const failing = client.get("b", "k", { hedgeMs: 30 });
    (await nodes[0]!.inbox.take("get")).fail({ code: "bad-parameter" });
    expect(await rejection(failing)).toMatchObject({ code: "bad-parameter" });
    const stop = new AbortController();
    const aborted = client.get("b", "k", { hedgeMs: 30, signal: stop.signal });
    await nodes[0]!.inbox.take("get");
    clock.advance(30);
    await nodes[0]!.inbox.take("get");
    stop.abort("enough");
    expect(await rejection(aborted)).toBe("enough");
  });

  test("follows the bucket's `hedge` option, which does not apply to writes", async () => {
    const nodes = await cluster(2);
    const kv = await connect(nodes.map(({ address }) => address));
    onTestFinished(() => kv.close());
    const bucket = kv.bucket("b", { codec: json<number>(), hedge: 10 });
    const reading = bucket.get("k");
    const first = await nodes[0]!.inbox.take("get");
    const second = await nodes[0]!.inbox.take("get");
    expect(second.node).not.toBe(first.node);
    second.reply(got(nothing));
    expect(await reading).toBeUndefined();
    const writing = bucket.delete("k");
    const put = await nodes[0]!.inbox.take("put");
    await new Promise((resolve) => setTimeout(resolve, 40));
    expect(nodes[0]?.inbox.arrivals).toEqual([]);
    put.reply({ kind: "put-done", siblings: 1, context: nothing, needed: 1, received: 1, fallbacks: 0 });
    await writing;
  });
});

describe("connecting", () => {
  test("asks the next seed if one does not answer", async () => {
    const [hanging, well] = (await cluster(2)) as [FakeNode, FakeNode];
    hanging.ring = undefined;
    well.ring = ringOf([well]);
    const client = await RawClient.connect([hanging.address, well.address]);
    onTestFinished(() => client.close());
    expect(client.ring.members).toEqual([well.address]);
  });

  test("fails with a timeout at the end of its time if no seed answers", async () => {
    const nodes = await cluster(2);
    for (const node of nodes) node.ring = undefined;
    const seeds = nodes.map(({ address }) => address);
    const error = await rejection(RawClient.connect(seeds, { timeoutMs: 100 }));
    expect(error).toBeInstanceOf(KvorumError);
    expect(error).toMatchObject({ code: "timeout" });
  });

  test("gives a client that can be closed by `await using`", async () => {
    const nodes = await cluster(1);
    const kv = await connect((nodes[0] as FakeNode).address);
    await kv[Symbol.asyncDispose]();
    expect(await rejection(kv.bucket("b", { codec: json() }).get("k"))).toMatchObject({ code: "closed" });
  });
});
