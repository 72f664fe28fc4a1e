/** A client avoids a member that is slow, and hedges its reads there, without a setting (I1404, I1406). */
import { expect, onTestFinished, test, vi } from "vitest";
import { RawClient } from "@kvorum/client/internal";
import { balancer } from "../fake-balancer.js";
import { FakeClock } from "../fake-clock.js";
import { bytes, cluster, connected, inboxOf } from "../fake-cluster.js";
import { got, putDone, type FakeNode } from "../fake-node.js";

const SLOW = { kind: "status", diskMs: 0, isSlow: true } as const;

/** The first member owns every partition first. */
async function members() {
  const clock = new FakeClock();
  const nodes = (await cluster(3)) as [FakeNode, FakeNode, FakeNode];
  const client = await connected(nodes, { clock });
  const [first, second, third] = await vi.waitFor(() => {
    const owners: NonNullable<ReturnType<typeof client.session.next>>[] = [];
    for (const node of nodes) {
      owners.push(client.session.next({ partition: 0, isForProposer: true } as never, owners)!);
      expect([owners.at(-1)?.address, owners.at(-1)?.ready]).toEqual([node.address, true]);
    }
    return owners;
  }, 60_000);
  /** Moves the clock only while the other members have answered their pings, however long this machine needs for that. */
  const pass = async (ms: number): Promise<void> => {
    const isQuiet = () => [second!, third!].every(({ promptness }) => promptness.unansweredMs === 0);
    for (let left = ms; left > 0; left -= 20) {
      clock.advance(20);
      await client.session.refreshRing();
      await vi.waitUntil(isQuiet, { timeout: 60_000, interval: 1 });
    }
  };
  return { clock, nodes, inbox: inboxOf(nodes), client, first: first!, pass };
}

test("a read goes to a second member when the first falls behind, and later ones go there at once", async () => {
  const { nodes, inbox, client, pass } = await members();
  const trace = { target: undefined, retries: 0, hedged: false };
  const reading = client.get("b", "k", { trace });
  expect((await inbox.take("get")).node).toBe(nodes[0]);
  nodes[0].status = undefined;
  await pass(200);
  const hedge = await inbox.take("get");
  hedge.reply(got(bytes(), bytes(2)));
  expect([hedge.node, (await reading).context, trace.hedged]).toEqual([nodes[1], bytes(2), true]);
  const next = client.get("b", "k");
  const asked = await inbox.take("get");
  asked.reply(got(bytes()));
  await next;
  expect(asked.node).toBe(nodes[1]);
});

test.each([
  ["a write", "put"],
  ["a read with a `hedge` of its own", "get"],
] as const)("%s waits for its member through half a second", async (_, kind) => {
  const { nodes, inbox, client, first, pass } = await members();
  const called =
    kind === "put"
      ? client.put("b", "k", bytes(1), { operationId: new Uint8Array(16) })
      : client.get("b", "k", { hedgeMs: 2_000 });
  const asked = await inbox.take(kind);
  nodes[0].status = undefined;
  await pass(500);
  expect(first.promptness.isSlow).toBe(true);
  asked.reply(kind === "put" ? putDone() : got(bytes()));
  await called;
  expect(inbox.arrivals.filter(({ envelope }) => envelope.message.kind === kind)).toEqual([]);
});

test("a write goes to another member if the first says that it is slow, and nothing overtakes it", async () => {
  const { nodes, inbox, client } = await members();
  nodes[0].status = SLOW;
  const order: string[] = [];
  for (const node of nodes)
    node.behaviour = ({ envelope: { message }, reply }) => {
      order.push(`${message.kind} at ${nodes.indexOf(node)}`);
      reply(message.kind === "put" ? putDone() : got(bytes()));
    };
  await Promise.all([client.put("b", "k", bytes(1)), client.get("b", "k")]);
  expect([order, inbox.arrivals]).toEqual([["put at 1", "get at 1"], []]);
});

test("a strongly consistent write avoids a late proposer from which the client has not heard lately", async () => {
  const { clock, nodes, inbox, client, first, pass } = await members();
  clock.advance(2_000);
  nodes[0].status = undefined;
  const writing = client.put("b", "k", bytes(1), { consistent: true });
  await pass(160);
  expect(first.promptness).toMatchObject({ isLate: true, isSlow: false });
  const asked = await inbox.take("put");
  asked.reply(putDone());
  await writing;
  expect(asked.node).toBe(nodes[1]);
});

test("overlapping writes of a key leave a slow member only when it has answered those that it has", async () => {
  const { nodes, inbox, client, first } = await members();
  const calls = [client.put("b", "k", bytes(1))];
  const earlier = await inbox.take("put");
  first.blame();
  calls.push(client.put("b", "k", bytes(2)), client.put("b", "k", bytes(3)));
  await client.session.refreshRing();
  expect(inbox.arrivals).toEqual([]);
  earlier.reply(putDone());
  for (const value of [bytes(2), bytes(3)]) {
    const later = await inbox.take("put");
    expect([later.node, Uint8Array.from(later.message.value!)]).toEqual([nodes[1], value]);
    later.reply(putDone());
  }
  await Promise.all(calls);
});

test("a client leaves a URL that hangs just after a large response", async () => {
  const clock = new FakeClock();
  const nodes = await cluster(2);
  const urls = await Promise.all(nodes.map(async (node) => (await balancer([node])).url));
  const client = await RawClient.connect(urls, { clock, timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  const inbox = inboxOf(nodes);
  const large = client.get("b", "large");
  const { node: hanging, reply } = await inbox.take("get");
  reply(got(bytes(), new Uint8Array(20_000)));
  await large;
  hanging.status = undefined;
  const trace = { target: undefined, retries: 0, hedged: false };
  const reading = client.get("b", "k", { trace });
  await inbox.take("get");
  const first = client.session.next({ partition: 0, message: { kind: "get" } } as never, [])!;
  const other = client.session.next({ partition: 0, message: { kind: "get" } } as never, [first])!;
  await vi.waitUntil(() => other.ready, 60_000);
  for (let ms = 0; ms < 200; ms += 20) {
    clock.advance(20);
    await vi.waitUntil(() => other.promptness.unansweredMs === 0, { timeout: 60_000, interval: 1 });
  }
  expect(trace.hedged).toBe(true);
  (await inbox.take("get")).reply(got(bytes()));
  await reading;
});

test.each([
  [0, false],
  [500, true],
])("after a document's write has counted a fallback within %i ms, its member is slow: %s", async (ms, isSlow) => {
  const { inbox, client, first, pass } = await members();
  const writing = client.put("b", "k", bytes(1), { document: { action: "put" } });
  const { reply } = await inbox.take("put");
  vi.spyOn(first.promptness, "judge").mockReturnValue();
  await pass(ms);
  reply({ ...putDone(), fallbacks: 1 });
  await writing;
  expect(first.promptness.isSlow).toBe(isSlow);
});
