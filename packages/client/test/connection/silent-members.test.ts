/** A machine that dies closes no connection. Calls whose keys depend on one member must notice its silence in time (I350). */
import { expect, onTestFinished, test, vi } from "vitest";
import { KeepAlive } from "../../src/base/waits/keep-alive.js";
import { RetryingTransport } from "../../src/transports/retrying.js";
import { FakeClock } from "../fake-clock.js";
import { bytes, cluster, connected, inboxOf } from "../fake-cluster.js";
import { got, putDone, type FakeNode } from "../fake-node.js";

/** The first member owns every partition first. The test answers its probes, or does not. */
async function members(count: number) {
  const clock = new FakeClock();
  const nodes = await cluster(count);
  const [first] = nodes as [FakeNode];
  const raw = await connected(nodes, { clock });
  const forProposer = { partition: 0, isForProposer: true } as never;
  await vi.waitFor(() => {
    const owner = raw.session.next(forProposer, [])!;
    expect([owner.address, owner.ready]).toEqual([first.address, true]);
    expect(raw.session.next(forProposer, [owner])?.ready ?? true).toBe(true);
  }, 60_000);
  const ring = first.ring!;
  first.ring = undefined;
  return { clock, nodes, inbox: inboxOf(nodes), first, ring, raw, client: new RetryingTransport(raw, 60_000) };
}

const transact = (client: RetryingTransport) =>
  client.transact([{ op: "get", bucket: "b", key: "k" }], { affinity: 0.5 });
const TRANSACTED = { kind: "transacted", failed: [], results: [] } as const;

test.each([
  ["put", (client: RetryingTransport) => client.put("b", "k", bytes(1), { consistent: true }), putDone()],
  ["get", (client: RetryingTransport) => client.get("b", "k", { consistent: true, lostForMs: 0 }), got(bytes())],
  ["transact", transact, TRANSACTED],
] as const)("a %s leaves a silent member within 0.8 s", async (kind, call, answer) => {
  const { clock, nodes, inbox, client } = await members(2);
  const called = call(client);
  expect((await inbox.take(kind)).node).toBe(nodes[0]);
  nodes[0]!.status = undefined;
  clock.advance(800);
  const again = await inbox.take(kind);
  expect(again.node).toBe(nodes[1]);
  again.reply(answer);
  await called;
});

test("the retry is patient, so that a very slow network can carry its answer", async () => {
  const { clock, inbox, first, ring, raw, client } = await members(1);
  const called = transact(client);
  await inbox.take("transact");
  clock.advance(800);
  first.ring = ring;
  const again = await inbox.take("transact");
  await raw.refreshRing();
  clock.advance(3_000);
  again.reply(TRANSACTED);
  await called;
  expect(first.greeted.length).toBe(2);
});

test("a member that is slow, but answers the probe, is waited for", async () => {
  const { clock, inbox, first, client } = await members(1);
  const called = transact(client);
  const slow = await inbox.take("transact");
  first.status = undefined;
  for (let probes = 0; probes < 5; probes++) {
    clock.advance(300);
    (await inbox.take("ping")).reply({ kind: "pong" });
    // Its answer follows the probe's on the connection.
    const read = client.get("b", "other", {});
    (await inbox.take("get")).reply(got(bytes()));
    await read;
  }
  slow.reply(TRANSACTED);
  await called;
  expect(first.greeted.length).toBe(1);
});

test("requests with one affinity go to one member, also while that is the busiest", async () => {
  const { nodes, inbox, client } = await members(2);
  const calls = [transact(client), transact(client), transact(client)];
  for (const call of calls) {
    const arrival = await inbox.take("transact");
    expect(arrival.node).toBe(nodes[0]);
    arrival.reply(TRANSACTED);
    await call;
  }
});

const ofDocument = { document: { action: "put" } } as const;
const refusal = (code: "overloaded" | "quorum-not-met") =>
  ({ kind: "failed", failure: { code, detail: "no", effect: "none" } }) as const;

test("I634: after a failure, documents stay with the next owner", async () => {
  const { clock, nodes, inbox, client } = await members(2);
  for (const isFirst of [true, false]) {
    const called = client.put("b", "k", bytes(1), ofDocument);
    if (isFirst) (await inbox.take("put")).reply(refusal("quorum-not-met"));
    const asked = await inbox.take("put");
    expect(asked.node).toBe(nodes[1]);
    asked.reply(putDone());
    await called;
    clock.advance(300);
  }
});

test("a document waits for a busy owner, and does not return to one that is cut off", async () => {
  const { clock, nodes, inbox, client } = await members(2);
  const called = client.put("b", "k", bytes(1), ofDocument);
  for (const [at, answer] of [refusal("quorum-not-met"), refusal("overloaded"), putDone()].entries()) {
    const asked = await inbox.take("put");
    expect(asked.node).toBe(nodes[Math.min(at, 1)]);
    clock.advance(10);
    asked.reply(answer);
  }
  await called;
});

const SEND_AGAIN = { kind: "send-again", atMs: 1, deletionsHeard: 0 } as const;

test.each([
  ["falls silent", (node: FakeNode) => void (node.status = undefined)],
  ["loses its connection", (node: FakeNode) => node.cut()],
])("I1141: a bucket's deletion goes to no other member while one that %s may still make it", async (_, fault) => {
  const { clock, nodes, inbox, raw } = await members(2);
  const outcome = raw.deleteBucket("b", { timeoutMs: 3_000 }).catch((error: unknown) => error);
  (await inbox.take("client-delete-bucket")).reply(SEND_AGAIN);
  const { node } = await inbox.take("client-delete-bucket");
  const other = nodes.find((each) => each !== node)!;
  other.behaviour = ({ fail }) => fail({ code: "exists" });
  const startMs = clock.monotonicMs();
  let endMs: number | undefined;
  void outcome.then(() => (endMs = clock.monotonicMs()));
  fault(node);
  await vi.waitFor(
    () => {
      clock.advance(100);
      expect(endMs).toBeDefined();
    },
    { interval: 5, timeout: 60_000 },
  );
  expect(await outcome).toMatchObject({ effect: "unknown", code: expect.stringMatching(/timeout|unreachable/) });
  expect(endMs! - startMs).toBeGreaterThanOrEqual(3_000);
});

test("I2603: a change of a bucket keeps the process alive while it waits after a lost connection", async () => {
  const { inbox, raw } = await members(1);
  const begin = vi.spyOn(KeepAlive.prototype, "begin");
  onTestFinished(() => begin.mockRestore());
  raw.setBucketConfig("b", { ttl: 60 }, { timeoutMs: 3_000 }).catch(() => {});
  const keepAlive = begin.mock.contexts[0] as KeepAlive;
  (await inbox.take("client-set-bucket")).reply(SEND_AGAIN);
  const { node } = await inbox.take("client-set-bucket");
  const member = raw.session.next({ partition: 0, isForProposer: true } as never, [])!;
  node.cut();
  await vi.waitUntil(() => member.pending === 0, 60_000);
  expect(keepAlive.isNeeded()).toBe(true);
});
