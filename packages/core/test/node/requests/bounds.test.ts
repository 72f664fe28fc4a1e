/** Limits of a node: requests in flight, memory for read repair, and buckets with their own configuration. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { fail, ok, type Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { Promptness } from "../../../src/base/promptness.js";
import { InFlight } from "../../../src/node/requests/in-flight.js";
import { RepairWaits } from "../../../src/node/rpc/repair-waits.js";
import { TestCluster } from "../cluster.js";
import { Timeline } from "../timeline.js";

const timeline = new Timeline();
const clock = {
  monotonicMs: () => timeline.nowMs,
  wallMs: () => timeline.nowMs,
  after: timeline.after.bind(timeline),
};

describe("requests in flight", () => {
  it('are counted until they are answered, and refused with "overloaded" above the limit', () => {
    const gate = new InFlight(2, clock);
    const heard: Outcome<number>[] = [];
    const reply = (outcome: Outcome<number>): void => void heard.push(outcome);
    const first = gate.enter(reply);
    const second = gate.enter(reply);
    expect(gate.enter(reply)).toBe(undefined);
    expect(heard).toMatchObject([{ ok: false, failure: { code: "overloaded", effect: "none", retryAfterMs: 1_000 } }]);
    first?.(ok(1));
    second?.(fail("exists", ""));
    expect(gate.count).toBe(0);
  });

  it("report that none is running before the last one is answered", () => {
    const events: string[] = [];
    const gate = new InFlight(2, clock, () => events.push("idle"));
    const answers = ["first", "second"].map((name) => gate.enter(() => events.push(name)));
    for (const answer of answers) answer?.(ok(1));
    expect(events).toEqual(["first", "idle", "second"]);
  });

  it("wait their turn above the limit, and are refused if it does not come soon", () => {
    const gate = new InFlight(4_000, clock);
    const running: (() => void)[] = [];
    while (running.length < gate.limit) {
      const answer = gate.enter<number>(() => {});
      running.push(() => answer?.(ok(0)));
    }
    const heard: string[] = [];
    const come = (name: string): void =>
      gate.enterInTurn<string>(
        (outcome) => void heard.push(outcome.ok ? outcome.value : `${name} ${outcome.failure.code}`),
        // Answered at once, so that the next one begins while this one ends.
        (answer) => answer(ok(name)),
      );
    for (const name of ["a", "b", "c"]) come(name);
    expect(heard).toEqual([]);
    running.pop()?.();
    expect(heard).toEqual(["a", "b", "c"]);
    running.push(() => {});
    gate.enter(() => {});
    // While the timers are late the limit does not rise.
    come("d");
    for (let i = 0; i < 10; i++) {
      timeline.nowMs += 200;
      timeline.run(0);
    }
    expect(heard.slice(3)).toEqual(["d overloaded"]);
    for (const end of running) end();
  });

  it("are limited to more while the node has time for them, and to fewer while its timers fire late", () => {
    const gate = new InFlight(4_000, clock);
    const least = limits.requestsInFlightMin;
    const askForMore = (turns: number, lateMs: number): void => {
      for (let i = 0; i < turns; i++) {
        while (gate.enter(() => {}) !== undefined);
        timeline.nowMs += lateMs;
        timeline.run(lateMs > 0 ? 0 : 50);
      }
    };
    askForMore(1, 0);
    expect(gate.count).toBe(least);
    askForMore(1_000, 0);
    expect(gate.count).toBe(4_000);
    // A single pause, such as one for garbage collection, changes nothing.
    askForMore(1, 300);
    expect(gate.limit).toBe(4_000);
    askForMore(20, 300);
    expect(gate.limit).toBe(least);
  });
});

describe("lists that many clients ask for at once", () => {
  it("are collected in turn, and refused if too many wait, so that reads go on", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    const most = limits.pagesAtOnceMax + limits.pagesWaitingMax;
    const codes: string[] = [];
    const query = { bucket: "b", prefix: "", limit: 10 };
    for (let i = 0; i < most + 5; i++) {
      cluster.node("n1").listKeys(query, 60_000, (outcome) => codes.push(outcome.ok ? "ok" : outcome.failure.code));
    }
    expect(codes).toEqual(Array(5).fill("overloaded"));
    expect(cluster.node("n1").requestsInFlight).toBe(most);
    cluster.timeline.run(60_000);
    expect(codes.filter((code) => code === "ok")).toHaveLength(most);
    expect(cluster.node("n1").requestsInFlight).toBe(0);
  });

  it("end at their own timeout, also while lists with more time keep them waiting", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    for (const name of ["n2", "n3"]) cluster.member(name).alive = false;
    const node = cluster.node("n1");
    const query = { bucket: "b", prefix: "", limit: 10 };
    for (let i = 0; i < limits.pagesAtOnceMax; i++) node.listKeys(query, 60_000, () => {});
    const heard: Outcome<unknown>[] = [];
    node.listKeys(query, 100, (outcome) => heard.push(outcome));
    cluster.timeline.run(101);
    expect(heard).toMatchObject([{ failure: { code: "overloaded" } }]);
    cluster.timeline.run(60_000);
    expect([heard.length, node.requestsInFlight]).toEqual([1, 0]);
  });
});

describe("after their answer, reads that wait for further replies for read repair", () => {
  it("use a limited amount of memory, which is freed at the end", () => {
    const waits = new RepairWaits(10_000);
    const leaves = [waits.enter(4_000), waits.enter(3_000), waits.enter(4_000)];
    expect(leaves.map((leave) => leave !== undefined)).toEqual([true, true, false]);
    for (const leave of leaves) leave?.();
    expect(waits.bytes).toBe(0);
  });

  it("wait only a short time, even if their deadline is far away", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    // The write's ticks are calls too.
    cluster.timeline.run(500);
    // So are the pings of a member that does not answer.
    const pings = vi.spyOn(Promptness.prototype, "expect").mockReturnValue();
    onTestFinished(() => pings.mockRestore());
    cluster.member("n3").alive = false;
    for (let i = 0; i < 20; i++) cluster.values("n1", "k");
    const pending = (): number => cluster.node("n1").pendingCalls;
    expect(pending()).toBeGreaterThan(0);
    cluster.timeline.run(limits.readRepairWaitMs + 50);
    expect(pending()).toBe(0);
  });
});

describe("after all requests were answered, lost or timed out", () => {
  it("a node has no request or call in flight", () => {
    const cluster = TestCluster.of(5);
    let left = 0;
    for (let i = 0; i < 40; i++) {
      left += 2;
      cluster.begin(`n${(i % 4) + 1}`, `k${i}`, "v", () => left--);
      cluster.node(`n${((i + 1) % 4) + 1}`).listKeys({ bucket: "b", prefix: "", limit: 5 }, 1_000, () => left--);
      if (i === 10) cluster.kill("n5");
      if (i === 20) cluster.cut("n1", "n2");
    }
    cluster.timeline.run(10_000);
    expect(left).toBe(0);
    for (const name of ["n1", "n2", "n3", "n4"]) {
      expect([cluster.node(name).stats().requestsInFlight, cluster.node(name).pendingCalls]).toEqual([0, 0]);
    }
  });
});

describe("a bucket with its own configuration", () => {
  it("is refused if there are as many as all members can store, while existing ones can still be changed", () => {
    const cluster = TestCluster.of(1);
    const codes: string[] = [];
    for (let i = 0; i <= limits.bucketsConfiguredMax; i++) {
      cluster.node("n1").setBucketConfig(`b${i}`, { r: "one" }, (outcome) => {
        codes.push(outcome.ok ? "ok" : outcome.failure.code);
      });
      if (i % 100 === 0) cluster.timeline.run(5);
    }
    cluster.timeline.run(50);
    cluster.node("n1").setBucketConfig("onemore", { r: "one" }, (outcome) => {
      codes.push(outcome.ok ? "ok" : outcome.failure.code);
    });
    expect(codes.at(-1)).toBe("bad-parameter");
    cluster.node("n1").setBucketConfig("b1", { r: "all" }, () => {});
    cluster.timeline.run(50);
    expect(cluster.node("n1").bucketConfig("b1").r).toBe("all");
  });
});
