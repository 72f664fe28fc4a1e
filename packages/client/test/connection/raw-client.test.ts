/** The raw client and fake members: connecting, choosing a member for each request, and closing. */
import { describe, expect, onTestFinished, test } from "vitest";
import { ClosedError, RawClient, RetryingTransport, UnreachableError } from "@kvorum/client/internal";
import { FakeClock } from "../fake-clock.js";
import { answerAll, bytes, cluster, connected, inboxOf } from "../fake-cluster.js";
import { type FakeNode, got, ringOf } from "../fake-node.js";
import { rejection } from "../rejection.js";

const nothing = got(bytes());

describe("connecting", () => {
  test("sends a greeting as a client, and gets the cluster's id and ring from a seed", async () => {
    const [node] = await cluster(1);
    const client = await connected([node as FakeNode], { name: "shop" });
    expect(client.ring.partitions).toBe(64);
    expect(client.ring.members).toEqual([node?.address]);
    expect(node?.greeted).toEqual([
      { kind: "hello", role: "client", name: "shop", instance: 0, process: 0, protocol: 8 },
    ]);
  });

  test("tries the next seed if one is down", async () => {
    const [up, down] = (await cluster(2)) as [FakeNode, FakeNode];
    await down.kill();
    const client = await RawClient.connect([down.address, up.address]);
    await client.close();
  });

  test("fails with the reason for each seed if none can be reached", async () => {
    const [a, b] = (await cluster(2)) as [FakeNode, FakeNode];
    const seeds = [a.address, b.address];
    await Promise.all([a.kill(), b.kill()]);
    const error = await rejection(RawClient.connect(seeds));
    expect(error).toBeInstanceOf(UnreachableError);
    expect(String(error)).toContain(seeds[0]);
    expect(String(error)).toContain(seeds[1]);
  });

  test.each(["", "localhost", "localhost:0", "localhost:65536", "a:b:c:1"])("refuses the seed %j", async (seed) => {
    expect(await rejection(RawClient.connect([seed]))).toMatchObject({
      name: "ValidationError",
      code: "bad-parameter",
    });
  });

  test("belongs to the first cluster that answers, and no request goes to a member of another cluster", async () => {
    const [mine, foreign] = (await cluster(2)) as [FakeNode, FakeNode];
    answerAll([mine, foreign]);
    foreign.clusterId = 8n;
    const client = await RawClient.connect([mine.address]);
    onTestFinished(() => client.close());
    for (let i = 0; i < 8; i++) expect((await client.get("b", `k${i}`)).context).toEqual(bytes(0));
    expect(foreign.inbox.arrivals).toEqual([]);
  });

  test("says to connect again, without retries, if only another cluster answers at its addresses", async () => {
    const nodes = await cluster(3);
    answerAll(nodes);
    const client = await connected(nodes);
    for (const node of nodes) {
      node.clusterId = 8n;
      node.cut();
    }
    await nodes[2]?.kill();
    const trace = { target: undefined, retries: 0, hedged: false };
    const error = await rejection(new RetryingTransport(client, 60_000).get("b", "k", { trace }));
    expect(error).toMatchObject({ code: "cluster-changed", message: expect.stringContaining("connect again") });
    expect(await rejection(client.put("b", "k", bytes(1)))).toMatchObject({ code: "cluster-changed", effect: "none" });
    expect(trace.retries).toBeLessThan(6);
  });
});

describe("a request", () => {
  test("goes to the first owner of its partition, and to the next one if the first is gone", async () => {
    const nodes = await cluster(4);
    answerAll(nodes);
    // The last member owns nothing.
    const ring = { ...ringOf(nodes), owners: ringOf(nodes.slice(0, 3)).owners };
    for (const node of nodes) node.ring = ring;
    const client = await connected(nodes);
    const answeredBy = async (): Promise<number[]> => {
      // One after another: router.test.ts shows where many reads at once go.
      const places = new Set<number>();
      for (let i = 0; i < 40; i++) places.add((await client.get("b", `k${i}`)).context[0] as number);
      return [...places].sort((a, b) => a - b);
    };
    expect(await answeredBy()).toEqual([0]);
    await nodes[0]?.kill();
    expect(await answeredBy()).toEqual([1]);
  });

  test("goes to any other member if no owner can be reached", async () => {
    const nodes = await cluster(3);
    answerAll(nodes);
    const ring = { ...ringOf(nodes), owners: ringOf(nodes.slice(0, 2)).owners };
    for (const node of nodes) node.ring = ring;
    const client = await connected(nodes);
    await Promise.all([nodes[0]?.kill(), nodes[1]?.kill()]);
    expect((await client.get("b", "k")).context).toEqual(bytes(2));
    expect((await client.put("b", "k", bytes(1))).context).toEqual(bytes(2));
  });

  test("gets its own answer, in any order of the answers", async () => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes);
    const reads = [client.get("b", "k1"), client.get("b", "k2"), client.get("b", "k3")];
    const arrivals = [await node.inbox.take("get"), await node.inbox.take("get"), await node.inbox.take("get")];
    arrivals.forEach((arrival, i) => setImmediate(() => arrival.reply(got(bytes(), bytes(i)))));
    arrivals.reverse();
    expect((await Promise.all(reads)).map((read) => read.context)).toEqual([bytes(0), bytes(1), bytes(2)]);
  });

  test("goes to the new owner after the client has replaced its old ring", async () => {
    const clock = new FakeClock();
    const [old, fresh] = (await cluster(2)) as [FakeNode, FakeNode];
    answerAll([old, fresh]);
    old.ring = ringOf([old], "1");
    const client = await RawClient.connect([old.address], { clock, ringMaxAgeMs: 5_000 });
    onTestFinished(() => client.close());
    old.ring = fresh.ring = ringOf([fresh], "2");
    clock.advance(4_999);
    expect((await client.get("b", "k")).context).toEqual(bytes(0));
    expect(client.ring.version).toBe("1");
    clock.advance(1);
    await client.get("b", "k");
    await client.refreshRing();
    expect(client.ring.version).toBe("2");
    expect((await client.get("b", "k")).context).toEqual(bytes(1));
  });
});

test("a member is found at its new address, although the ring has the same version", async () => {
  const [seed, before, after] = (await cluster(3)) as [FakeNode, FakeNode, FakeNode];
  answerAll([seed, before, after]);
  const owners = ringOf([seed]).owners.map(() => [1]);
  seed.ring = { ...ringOf([seed, before]), owners };
  const client = await RawClient.connect([seed.address]);
  onTestFinished(() => client.close());
  expect((await client.get("b", "k")).context).toEqual(bytes(1));
  seed.ring = { ...ringOf([seed, after]), owners };
  before.ring = seed.ring;
  await client.refreshRing();
  expect((await client.get("b", "k")).context).toEqual(bytes(2));
});

describe("ending", () => {
  test("a call by its signal rejects with the signal's reason, and a later answer is ignored", async () => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes);
    const controller = new AbortController();
    const reason = new Error("enough");
    const read = rejection(client.get("b", "k", { signal: controller.signal }));
    const arrival = await node.inbox.take("get");
    controller.abort(reason);
    expect(await read).toBe(reason);
    arrival.reply(nothing);
    expect(await rejection(client.get("b", "k", { signal: controller.signal }))).toBe(reason);
  });

  test('the client rejects its pending calls, with effect "unknown" for writes', async () => {
    const nodes = await cluster(2);
    const client = await connected(nodes);
    const read = rejection(client.get("b", "k"));
    const write = rejection(client.put("b", "k", bytes(1)));
    await inboxOf(nodes).take("put");
    await client.close();
    expect(await read).toMatchObject({ name: "ClosedError", effect: "none" });
    expect(await write).toMatchObject({ name: "ClosedError", effect: "unknown" });
    expect(await rejection(client.get("b", "k"))).toBeInstanceOf(ClosedError);
  });
});
