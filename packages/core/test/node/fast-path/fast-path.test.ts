/** The fast path of reads and writes (I130 to I134): what owners are asked on it, and when a request leaves it. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import type { MessageKind, OperationTag } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";

const operation = (count: number): OperationTag => ({
  id: new Uint8Array(16).fill(7).fill(count, 15),
  check: BigInt(count),
  maybeRetry: false,
});

/** Among n1, n2 and n3 all keys are on all. Counts what n1 sends to others, by kind. */
function three(): { cluster: TestCluster; sent: (kind: MessageKind) => number } {
  const cluster = TestCluster.of(3);
  const counts = new Map<MessageKind, number>();
  const { endpoint } = cluster.member("n1");
  const send = endpoint?.send.bind(endpoint);
  if (endpoint === undefined || send === undefined) throw new Error("n1 has an endpoint");
  endpoint.send = (to, envelope) => {
    const { kind } = envelope.message;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    return send(to, envelope);
  };
  return { cluster, sent: (kind) => counts.get(kind) ?? 0 };
}

/** Begins puts of several keys in one turn, and waits for all. */
function putAll(cluster: TestCluster, keys: readonly string[], value: string): boolean[] {
  const answers: boolean[] = [];
  for (const key of keys) cluster.begin("n1", key, value, ({ ok }) => answers.push(ok), { w: "all" });
  cluster.timeline.until(() => answers.length === keys.length, 5_000, "all puts are answered");
  return answers;
}

describe("requests of one turn", () => {
  it("ask each other owner in one message, and none of them in another", () => {
    const { cluster, sent } = three();
    const keys = ["a", "b", "c", "d"];
    expect(putAll(cluster, keys, "1")).toEqual([true, true, true, true]);
    expect([sent("stores"), sent("store")]).toEqual([2, 0]);
    for (const key of keys) expect(cluster.values("n3", key, { local: true })).toEqual(["1"]);
    expect(cluster.values("n1", "a")).toEqual(["1"]);
    expect([sent("digests"), sent("digest"), sent("fetch")]).toEqual([2, 0, 0]);
  });

  it("ask in several messages when one would be too large", () => {
    const { cluster, sent } = three();
    expect(putAll(cluster, ["a", "b", "c"], "v".repeat(600_000))).toEqual([true, true, true]);
    expect([sent("stores"), sent("store")]).toEqual([6, 0]);
  });

  it("share their messages also if one of them makes siblings", () => {
    const { cluster, sent } = three();
    cluster.put("n2", "b", "other", { w: "all" });
    putAll(cluster, ["a", "b"], "mine");
    expect([sent("stores"), sent("store")]).toEqual([2, 0]);
    expect(cluster.values("n1", "b")).toEqual(["mine", "other"]);
  });
});

describe("a write on the fast path", () => {
  it("replaces what its context or its client covers, and becomes one version when it arrives twice", () => {
    const { cluster, sent } = three();
    const own = { w: "all", replacesOwn: true } as const;
    cluster.put("n1", "k", "1", { ...own, operation: operation(1) });
    cluster.put("n1", "k", "2", { ...own, operation: operation(2) });
    cluster.put("n1", "k", "3", { w: "all", context: cluster.contextOf("n1", "k"), operation: operation(3) });
    expect([sent("stores"), sent("store")]).toEqual([6, 0]);
    for (const count of [3, 2]) cluster.put("n1", "k", `${count}`, { ...own, operation: operation(count) });
    expect(cluster.values("n2", "k")).toEqual(["3"]);
  });

  it("is brought to a fallback on the general path when too few owners take it", () => {
    const cluster = TestCluster.of(4);
    const [first, ...others] = cluster.owners("k") as [string, string, string];
    for (const name of others) cluster.member(name).storage.flushMs = 60_000;
    expect(cluster.put(first, "k", "v")).toMatchObject({ ok: true, value: { received: 2, fallbacks: 1 } });
  });

  it("leaves a hint for an owner that stays silent, and the owner gets it", () => {
    const { cluster } = three();
    cluster.put("n1", "k", "1", { w: "all" });
    cluster.cut("n1", "n3");
    cluster.put("n1", "k", "2", { context: cluster.contextOf("n2", "k") });
    cluster.timeline.run(limits.hintWaitMs + 100);
    expect(cluster.node("n1").hints.queue.count).toBe(1);
    cluster.heal("n1", "n3");
    cluster.timeline.run(60_000);
    expect(cluster.values("n3", "k", { local: true })).toEqual(["2"]);
    expect(cluster.node("n1").statesInFlight).toBe(0);
  });
});

/** Reads several keys at n1 in one turn, and waits for all. */
function getAll(cluster: TestCluster, keys: readonly string[]): void {
  let answered = 0;
  for (const key of keys) cluster.beginGet("n1", key, ({ ok }) => void (answered += Number(ok)));
  cluster.timeline.until(() => answered === keys.length, 1_000, "all reads are answered");
}

describe("a read on the fast path", () => {
  it("asks all owners now and then, and else only as many as the quorum needs, in one message for a turn", () => {
    const { cluster, sent } = three();
    const keys = ["a", "b", "c", "d"];
    putAll(cluster, keys, "1");
    getAll(cluster, ["a"]);
    expect(sent("digests")).toBe(2);
    getAll(cluster, keys);
    expect(sent("digests")).toBe(3);
  });

  it("asks all owners if reads are few or find differences, and else every 100 ms", () => {
    const { cluster, sent } = three();
    const ownersAskedAfter = (pauseMs: number, keys = ["a"]): number => {
      cluster.timeline.run(pauseMs);
      const before = sent("digests");
      getAll(cluster, keys);
      return sent("digests") - before;
    };
    putAll(cluster, ["a"], "1");
    cluster.put("n1", "stale", "1", { w: "all" });
    const steady = Array.from({ length: 100 }, () => ownersAskedAfter(10));
    expect(steady.slice(0, 20)).not.toContain(1);
    expect(steady.slice(50).filter((asked) => asked === 2).length).toBeOneOf([5, 6, 7]);
    cluster.cut("n1", "n3");
    cluster.put("n1", "stale", "2");
    cluster.heal("n1", "n3");
    expect(ownersAskedAfter(100, ["stale"])).toBe(2);
    expect([ownersAskedAfter(10), ownersAskedAfter(10, Array(20).fill("a")), ownersAskedAfter(10)]).toEqual([2, 2, 1]);
  });

  it.each(["n2", "n3"])("repairs %s at an ordinary rate of reads, whichever owner they ask first", (stale) => {
    const { cluster } = three();
    const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
    putAll(cluster, keys, "1");
    for (const key of keys) {
      cluster.timeline.run(10);
      getAll(cluster, [key]);
    }
    cluster.cut("n1", stale);
    for (const key of keys) cluster.put("n1", key, "2", { context: cluster.contextOf("n1", key) });
    cluster.heal("n1", stale);
    for (const key of keys) {
      cluster.timeline.run(15);
      getAll(cluster, [key]);
    }
    cluster.timeline.run(limits.exchangePauseMs + 50);
    const missed = keys.filter((key) => cluster.values(stale, key, { local: true })?.[0] !== "2");
    expect(missed.length).toBeLessThanOrEqual(100 / 15);
  });

  it.each([
    ["n2", "n3"],
    ["n3", "n2"],
  ])("prefers %s on a busy node, if that owner coordinates reads too", (partner, third) => {
    const { cluster, sent } = three();
    putAll(cluster, ["a"], "1");
    cluster.values(partner, "a");
    getAll(cluster, Array<string>(20).fill("a"));
    cluster.timeline.run(10);
    cluster.cut("n1", third);
    const before = sent("digests");
    getAll(cluster, ["a"]);
    expect(sent("digests") - before).toBe(1);
  });

  it("asks the other owner when the one that it has asked pauses, or has another state", () => {
    const { cluster, sent } = three();
    putAll(cluster, ["a", "b"], "1");
    getAll(cluster, ["a"]);
    for (const name of ["n2", "n3"]) {
      cluster.cut("n1", name);
      const startedAtMs = cluster.timeline.nowMs;
      getAll(cluster, ["a", "b"]);
      expect(cluster.timeline.nowMs - startedAtMs).toBeLessThan(limits.fallbackAfterMs);
      cluster.heal("n1", name);
      cluster.timeline.run(1_000);
    }
    expect(sent("fetch") + sent("digest")).toBe(0);
  });

  it.each([
    ["n2", "n3"],
    ["n3", "n2"],
  ])("does not wait for %s, which pauses, while %s has another state", (pausing, ahead) => {
    const { cluster } = three();
    cluster.put("n1", "k", "old", { w: "all" });
    const context = cluster.contextOf("n1", "k");
    cluster.cut("n1", ahead);
    cluster.put(ahead, "k", "new", { context });
    cluster.timeline.run(20);
    cluster.heal("n1", ahead);
    cluster.member(pausing).alive = false;
    // The read after one that has asked all owners asks only one at first.
    cluster.beginGet("n1", "other", () => {});
    const startedAtMs = cluster.timeline.nowMs;
    expect(cluster.values("n1", "k", { r: 2 })).toEqual(["new"]);
    expect(cluster.timeline.nowMs - startedAtMs).toBeLessThan(limits.fallbackAfterMs / 2);
  });

  it("goes on along the general one when an owner that is needed is silent", () => {
    const { cluster } = three();
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.member("n2").alive = false;
    expect(cluster.get("n1", "k", { r: 2 })).toMatchObject({ ok: true, value: { received: 2 } });
    cluster.member("n3").alive = false;
    expect(cluster.get("n1", "k", { r: 2 })).toMatchObject({ ok: false, failure: { code: "quorum-not-met" } });
  });

  it("shows what reached this node while the others were asked", () => {
    const { cluster } = three();
    cluster.put("n1", "k", "old", { w: "all" });
    const context = cluster.contextOf("n1", "k");
    let shown: string[] | undefined;
    cluster.begin("n2", "k", "new", () => {}, { context });
    const read = (): void => void (shown = cluster.values("n1", "k"));
    cluster.timeline.run(1);
    read();
    expect(["old", "new"]).toContain(shown?.[0]);
    cluster.timeline.run(1_000);
    for (const name of ["n1", "n2", "n3"]) expect(cluster.values(name, "k")).toEqual(["new"]);
  });
});
