/** What passes the calls that wait in a client (I530). */
import { json, resolvers, type Kvorum } from "@kvorum/client";
import { expect, test, vi } from "vitest";
import { bytes, cluster, connected, inboxOf } from "../fake-cluster.js";
import { putDone } from "../fake-node.js";
import { takeForReal } from "../fake-time.js";
import { linked, type Link } from "../linked.js";
import { collect } from "../typed/support.js";

const codec = json<number>();
const available = (kv: Kvorum) => kv.bucket("available", { codec, resolve: resolvers.max<number>() });
const consistent = (kv: Kvorum) => kv.consistentBucket("consistent", { codec });

/** `jam` fills the client with more calls than it sends. None is answered before `free`. */
async function jammable(link: Link = () => {}, timeout?: number) {
  let free = (): void => {};
  const freed = new Promise<void>((resolve) => (free = resolve));
  const kv = await linked((request, first) => (first === "jam" ? freed : link(request, first)), timeout);
  const bucket = kv.bucket("jam", { codec, timeout: 120_000 });
  const jam = (): void => void Promise.allSettled(Array.from({ length: 520 }, () => bucket.get("k")));
  return { kv, jam, free };
}

test.each<[string, (kv: Kvorum) => Promise<unknown>, object]>([
  ["an update", (kv) => available(kv).update("a", (n = 0) => n + 1), { value: 3 }],
  ["a touch", (kv) => available(kv).touch("a", 600), { siblings: 1 }],
  ["a read that writes back", (kv) => available(kv).get("a", { writeBack: true }), { value: 2 }],
  ["a consistent update", (kv) => consistent(kv).update("a", (n = 0) => n + 1), { value: 2 }],
  ["a list", async (kv) => (await collect(consistent(kv).keys({ pageSize: 1 }))).sort(), ["a", "b"]],
  [
    "a transaction",
    (kv) =>
      kv.transaction(async (tx) => {
        tx.put(consistent(kv), "c", 1);
        return [await tx.get(consistent(kv), "a"), await tx.get(consistent(kv), "b")];
      }),
    [1, 1],
  ],
])("%s goes on after its first request", async (_, call, result) => {
  const once: (() => void)[] = [];
  const { kv, jam } = await jammable(() => once.pop()?.());
  for (const n of [1, 2]) await available(kv).put("a", n, { context: null });
  for (const key of "ab") await consistent(kv).put(key, 1);
  once.push(jam);
  expect(await call(kv)).toMatchObject(result);
});

function useFakeTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  takeForReal();
}

test("a lock is taken, renewed and released, and a watch begins", async () => {
  let puts = 0;
  const { kv, jam } = await jammable((request) => request === "put" && puts++);
  jam();
  expect((await consistent(kv).watch().next()).value).toMatchObject({ type: "ready" });
  useFakeTime();
  const lock = await kv.lock("report", { ttl: 100 });
  const taken = puts;
  vi.advanceTimersByTime(30_000);
  await lock.release();
  expect([puts - taken, lock.signal.aborted]).toEqual([1, false]);
  expect(await kv.tryLock("report")).toBeDefined();
});

test("a transaction waits for its own timeout, not for that of one request", async () => {
  const { kv, jam, free } = await jammable(undefined, 30_000);
  await consistent(kv).put("a", 1);
  useFakeTime();
  jam();
  const reading = kv.transaction((tx) => tx.get(consistent(kv), "a"), { timeout: 120_000 });
  await vi.advanceTimersByTimeAsync(40_000);
  free();
  expect(await reading).toBe(1);
});

test("an urgent request avoids a busy connection, and closing ends both", async () => {
  const nodes = await cluster(1);
  const client = await connected(nodes, { timeoutMs: 120_000 });
  const urgent = async (): Promise<number> => {
    const writing = client.put("b", "k", bytes(1), { isUrgent: true });
    (await inboxOf(nodes).take("put")).reply(putDone(bytes(1)));
    await writing;
    return nodes[0].connections;
  };
  expect(await urgent()).toBe(1);
  void Promise.allSettled(Array.from({ length: 20 }, () => client.get("b", "k")));
  expect([await urgent(), await urgent()]).toEqual([2, 2]);
  await client.close();
  await expect.poll(() => nodes[0].connections, { timeout: 60_000 }).toBe(0);
});
