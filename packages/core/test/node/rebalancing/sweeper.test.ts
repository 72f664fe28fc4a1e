/** What it costs to give up copies, and what holds it up (I614 to I617). The simulator's scenarios have the lost disks. */
import { describe, expect, it, vi } from "vitest";
import type { Message } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";

const NO_HEALERS = { hints: false, antiEntropy: false, readRepair: false };

/** Shows each request that the member sends, just before it leaves. */
function onSend(cluster: TestCluster, name: string, see: (message: Message) => void): void {
  const endpoint = cluster.member(name).endpoint!;
  const send = endpoint.send.bind(endpoint);
  vi.spyOn(endpoint, "send").mockImplementation((to, envelope) => {
    see(envelope.message);
    return send(to, envelope);
  });
}

const holds = (cluster: TestCluster, name: string, key: string): boolean =>
  cluster.member(name).storage.peek(cluster.place(key)) !== "absent";

/** The only owner that has `k` begins to leave. Some of the two that stay have full disks. */
function leaveBesideFullDisks(count: number) {
  const cluster = TestCluster.of(4, 1, NO_HEALERS);
  const [leaver = "", ...staying] = cluster.owners("k");
  for (const name of staying) cluster.cut(leaver, name);
  expect(cluster.put(leaver, "k", "v", { w: 1 }).ok).toBe(true);
  cluster.timeline.run(3_000);
  for (const name of staying) cluster.heal(leaver, name);
  cluster.settle();
  // As in the log engine, facts still find room.
  const refusals = staying.slice(0, count).map((name) => {
    const { storage } = cluster.member(name);
    const apply = storage.apply.bind(storage);
    return vi
      .spyOn(storage, "apply")
      .mockImplementation((batch, done) => (batch.records?.length ? done("full") : apply(batch, done)));
  });
  cluster.wait((done) => cluster.node(leaver).leave(leaver, done));
  return { cluster, leaver, staying, refusals, hasLeft: () => cluster.member(leaver).departed === true };
}

describe("a former owner", () => {
  it("asks each owner once for many copies, and sends no state that they have", () => {
    const cluster = TestCluster.of(3, 1, NO_HEALERS);
    const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
    for (const key of keys) cluster.put("n1", key, "v", { w: "all" });
    const sent: string[] = [];
    onSend(cluster, "n1", ({ kind }) => sent.push(kind));
    cluster.start("n4");
    cluster.settle();
    cluster.timeline.until(() => !cluster.node("n1").owesCopies, 5_000, "swept");
    const moved = keys.filter((key) => !cluster.owners(key).includes("n1"));
    const partitions = new Set(moved.map((key) => cluster.place(key).partition)).size;
    expect(moved.length).toBeGreaterThan(5 * partitions);
    expect(moved.filter((key) => holds(cluster, "n1", key))).toEqual([]);
    expect(sent).not.toContain("store");
    // An owner that is an epoch behind is asked twice.
    expect(sent.filter((kind) => kind === "verify").length).toBeLessThanOrEqual(4 * partitions);
  });

  it("leaves although one owner has no room for a write that it lacks", () => {
    const { cluster, staying, hasLeft } = leaveBesideFullDisks(1);
    cluster.timeline.until(hasLeft, 10_000, "left", 10);
    expect(staying.map((name) => holds(cluster, name, "k"))).toEqual([false, true]);
  });

  it("keeps its copy while two have none, and leaves when one has", () => {
    const { cluster, leaver, refusals, hasLeft } = leaveBesideFullDisks(2);
    cluster.timeline.run(10_000);
    expect(cluster.owners("k")).not.toContain(leaver);
    expect([hasLeft(), holds(cluster, leaver, "k")]).toEqual([false, true]);
    refusals[0]?.mockRestore();
    cluster.timeline.until(hasLeft, 15_000, "left", 10);
  });

  it("sends a record again that is damaged on the only new owner", () => {
    const cluster = new TestCluster(1, NO_HEALERS, { partitions: 64, replicas: 1 });
    for (const name of ["n1", "n2"]) cluster.start(name);
    cluster.settle();
    const key = ["a", "b", "c", "d", "e", "f"].find((each) => cluster.owners(each).includes("n2")) as string;
    cluster.put("n2", key, "the value");
    const { storage } = cluster.member("n1");
    let isDamaged = false;
    onSend(cluster, "n2", ({ kind }) => void (isDamaged ||= kind === "verify" && storage.damage(cluster.place(key))));
    cluster.leave("n2");
    expect(isDamaged).toBe(true);
    expect(cluster.values("n1", key, { local: true })).toEqual(["the value"]);
  });
});
