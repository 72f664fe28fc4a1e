/** What the other members do while one is slow: its roles move, reads pass it, and nothing is written twice (I1402 to I1405). */
import { afterEach, expect, test, vi } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { Calls } from "../../../src/node/rpc/calls.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { RegisterCluster, tag, valueOf } from "../consensus/register-cluster.js";
import { Library } from "../indexes/library.js";

afterEach(() => vi.restoreAllMocks());

/** With the fast gossip of other tests, a member that pauses would soon count as down. */
const SHIPPED = { gossipIntervalMs: limits.gossipIntervalMs };
const DOCUMENT: Partial<PutCommand> = { contentType: "application/json", document: { action: "put" } };
const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`);

/** Lets the member stand still for 500 ms of each 600, until the result is called. */
function limp(cluster: TestCluster, name: string): () => void {
  let isOver = false;
  const pause = (): void => {
    if (isOver) return;
    const wake = cluster.pause(name);
    cluster.timeline.after(500, () => wake());
    cluster.timeline.after(600, pause);
  };
  pause();
  return () => (isOver = true);
}

function timed(cluster: TestCluster, run: () => unknown): number {
  const startMs = cluster.timeline.nowMs;
  run();
  return cluster.timeline.nowMs - startMs;
}

/** The addresses to which requests of these kinds go from now on. */
function sentTo(...kinds: string[]): () => string[] {
  const asks = vi.spyOn(Calls.prototype, "ask");
  return () => asks.mock.calls.filter(([, { kind }]) => kinds.includes(kind)).map(([{ address }]) => address);
}

const outsiderOf = (cluster: TestCluster, key: string): string =>
  [...cluster.members.keys()].find((name) => !cluster.owners(key).includes(name)) as string;

test.each([
  ["limps", limp],
  ["hangs", (cluster: TestCluster, name: string) => cluster.pause(name)],
])("I1402: after a member %s for two seconds in an idle cluster, no write of a document waits for it", (_, fault) => {
  const cluster = TestCluster.of(4, 1, SHIPPED);
  // Half of the partitions' permits have never been asked for.
  for (const key of KEYS.slice(20)) valueOf(cluster.put("n1", key, "{}", DOCUMENT));
  cluster.timeline.run(30_000);
  fault(cluster, "n2");
  cluster.timeline.run(2_000);
  for (const [n, key] of KEYS.entries()) {
    const write = () => valueOf(cluster.put("n1", key, '{"a":1}', { ...DOCUMENT, operation: tag(n) }));
    expect(timed(cluster, write), key).toBeLessThan(50);
  }
});

test("I1402: a slow member passes on the documents that it is given, and takes no permit back", () => {
  const cluster = TestCluster.of(3, 1, SHIPPED);
  cluster.member("n2").storage.flushMs = 400;
  for (let n = 0; n < 200; n++) valueOf(cluster.put("n1", "other", "v", { operation: tag(n) }));
  cluster.timeline.run(1_500);
  for (const key of KEYS) valueOf(cluster.put("n1", key, "{}", DOCUMENT));
  const asked = sentTo("ask-permit");
  for (const key of KEYS) for (const via of ["n2", "n3"]) valueOf(cluster.put(via, key, "{}", DOCUMENT));
  expect(asked()).toEqual([]);
});

test("I1403: a slow proposer is replaced once, and gets its partition back after it has recovered", () => {
  const registers = new RegisterCluster(4, SHIPPED);
  const { cluster } = registers;
  const [first, second, third] = registers.owners("k");
  const write = (via: string): number => timed(cluster, () => valueOf(registers.put(via, "k", "v")));
  write(first);
  const recover = limp(cluster, first);
  cluster.timeline.run(2_000);
  for (let n = 0; n < 100; n++) {
    expect(write(n % 2 === 0 ? second : third)).toBeLessThan(50);
    cluster.timeline.run(100);
  }
  expect(registers.count("takeovers")).toBe(1);
  recover();
  cluster.timeline.run(8_000);
  write(first);
  expect(registers.count("takeovers")).toBe(2);
});

test("I1404: a forwarded read is hedged when its owner stands still", () => {
  const cluster = TestCluster.of(4, 1, SHIPPED);
  valueOf(cluster.put("n1", "k", "v", { w: "all" }));
  const via = outsiderOf(cluster, "k");
  cluster.pause(cluster.owners("k")[0] as string);
  const times = KEYS.map(() => timed(cluster, () => expect(cluster.values(via, "k")).toEqual(["v"])));
  expect(times.filter((ms) => ms > 80)).toHaveLength(1);
  expect(Math.max(...times)).toBeLessThan(150);
});

test("I1404: a read does not wait for a slow owner when the prompt one has the record only on its disk", () => {
  const cluster = TestCluster.of(3, 1, SHIPPED);
  valueOf(cluster.put("n1", "k", "v", { w: "all" }));
  cluster.pause("n3");
  cluster.timeline.run(2_000);
  cluster.member("n2").storage.readDelayMs = 1;
  expect(timed(cluster, () => expect(cluster.values("n1", "k")).toEqual(["v"]))).toBeLessThan(150);
});

test("I1404: a forwarded write is not hedged, and waits through a pause of its owner", () => {
  const cluster = TestCluster.of(4, 1, SHIPPED);
  const via = outsiderOf(cluster, "k");
  const first = cluster.owners("k")[0] as string;
  valueOf(cluster.put(via, "k", "{}", { ...DOCUMENT, operation: tag(1) }));
  const asked = sentTo("put");
  const wake = cluster.pause(first);
  cluster.timeline.after(500, () => wake());
  valueOf(cluster.put(via, "k", '{"a":1}', { ...DOCUMENT, operation: tag(2) }));
  expect(asked()).toEqual([cluster.member(first).address]);
});

test("a forwarded write leaves an owner that hangs as soon as that is silent", () => {
  const cluster = TestCluster.of(4, 1, SHIPPED);
  const via = outsiderOf(cluster, "k");
  const write = (n: number): unknown =>
    valueOf(
      cluster.wait((done) => {
        const command = cluster.putCommand("k", "v", { operation: tag(n) });
        const node = cluster.node(via);
        node.put(node.request(command.id, { via: "client", timeoutMs: 6_000 }), command, done);
      }),
    );
  for (let n = 0; n < 10; n++) write(n);
  // Writes go to any owner, so it takes a few until one meets the owner that hangs.
  const times = KEYS.slice(0, 12).map((_, n) => {
    const wake = cluster.pause(cluster.owners("k")[0] as string);
    const tookMs = timed(cluster, () => write(10 + n));
    wake();
    return tookMs;
  });
  expect(Math.max(...times)).toBeGreaterThan(700);
  expect(Math.max(...times)).toBeLessThan(900);
});

function indexed(members: number): Library {
  const library = new Library("plain", { members, ...SHIPPED });
  valueOf(library.configure({ indexes: { byN: { paths: ["/n"] } } }));
  KEYS.forEach((key, n) => library.save(key, { n }));
  library.cluster.timeline.run(1_000);
  return library;
}

test("I1404: a find asks further members when one stands still", () => {
  const library = indexed(5);
  library.cluster.pause("n3");
  const find = () => expect(library.found({ index: "byN" })).toEqual(KEYS);
  for (let n = 0; n < 10; n++) expect(timed(library.cluster, find)).toBeLessThan(150);
});

test("I1405: the finds that enter at one member ask the others about equally often", () => {
  const library = indexed(3);
  const asked = sentTo("candidates");
  for (let n = 0; n < 100; n++) library.found({ index: "byN", limit: 100 });
  for (const address of ["n2:7401", "n3:7401"])
    expect(asked().filter((each) => each === address).length).toBeGreaterThan(30);
});

test("I1400: an idle cluster sends no ping, also some time after a member was slow", () => {
  const cluster = TestCluster.of(5, 1, SHIPPED);
  const recover = limp(cluster, "n2");
  const during = sentTo("ping");
  cluster.timeline.run(5_000);
  expect(during().length).toBeGreaterThan(0);
  recover();
  cluster.timeline.run(15_000);
  const settled = during().length;
  cluster.timeline.run(60_000);
  expect(during().length).toBe(settled);
});
