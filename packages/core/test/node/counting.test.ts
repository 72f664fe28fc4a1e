/** An increment counts once, however often it is retried and applied (I292), and what that takes stays bounded (I293). */
import { expect, it } from "vitest";
import { limits } from "../../src/base/limits.js";
import { Rng } from "../../src/base/rng.js";
import { count } from "../counts.js";
import type { TestCluster } from "./cluster.js";
import { beginPatch, clusterWithRules, KEY, merged, ONE_MORE, patch, split } from "./patching.js";

let named = 0;

/** Sends so many increments at once, each under a new name. */
function burst(cluster: TestCluster, node: string, times: number): void {
  for (let left = times; left > 0; left -= 250) {
    let open = Math.min(left, 250);
    for (let at = open; at > 0; at--)
      beginPatch(cluster, node, ONE_MORE, ({ ok }) => (open -= Number(ok)), { name: `${named++}` });
    cluster.timeline.until(() => open === 0, 10_000, "the increments");
  }
}

const stateBytes = (cluster: TestCluster, node: string): number => {
  const got = cluster.get(node, KEY, { local: true });
  return got.ok ? got.value.body.length : Number.NaN;
};

it("an increment that both sides of a split have applied and built on counts once, also if two nodes merge them", () => {
  const cluster = clusterWithRules(3, { r: 1, w: 1 });
  split(cluster, ["n1"], "cut");
  for (const node of ["n1", "n2"]) {
    expect(patch(cluster, node, '{"increment":{"/n":1000}}', { name: "twice" })).toBe('{"n":1000}');
    burst(cluster, node, 40);
    cluster.kill(node);
    cluster.restart(node);
    cluster.timeline.run(1_000);
  }
  split(cluster, ["n1"], "heal");
  cluster.settle();
  expect(merged(cluster)).toEqual({ n: 1080 });
  cluster.timeline.run(1_000);
  split(cluster, ["n1"], "cut");
  for (const node of ["n1", "n2"]) expect(patch(cluster, node, ONE_MORE)).toBe('{"n":1081}');
  split(cluster, ["n1"], "heal");
  cluster.settle();
  expect(merged(cluster)).toEqual({ n: 1082 });
});

it("a first attempt on a node that stays away counts once after any number of increments, and the receipts stay bounded", () => {
  const cluster = clusterWithRules(3);
  burst(cluster, "n2", 1_000);
  expect(stateBytes(cluster, "n2")).toBeLessThan(3 * limits.receiptsBytesUsual);
  split(cluster, ["n1"], "cut");
  expect(patch(cluster, "n1", ONE_MORE, { name: "twice", patch: { r: 1 } })).toBe("quorum-not-met");
  expect(patch(cluster, "n2", ONE_MORE, { name: "twice" })).toBe('{"n":1001}');
  const away = count(250, 30_000);
  burst(cluster, "n2", away);
  expect(stateBytes(cluster, "n2")).toBeLessThan(limits.receiptsBytesMax + 2 * limits.receiptsBytesUsual);
  split(cluster, ["n1"], "heal");
  cluster.settle();
  cluster.timeline.run(limits.receiptsPauseMs);
  for (let times = 0; times < 8; times++) patch(cluster, "n3", ONE_MORE);
  expect(merged(cluster)).toEqual({ n: 1_009 + away });
  expect(stateBytes(cluster, "n3")).toBeLessThan(2 * limits.receiptsBytesUsual);
});

it("an owner that has missed an increment recognises its retry after the receipt was dropped", () => {
  const cluster = clusterWithRules(3);
  split(cluster, ["n3"], "cut");
  patch(cluster, "n1", ONE_MORE, { name: "late" });
  burst(cluster, "n1", 700);
  split(cluster, ["n3"], "heal");
  expect(merged(cluster)).toEqual({ n: 701 });
  cluster.timeline.run(limits.receiptsPauseMs);
  patch(cluster, "n1", ONE_MORE, { w: "all" });
  expect(stateBytes(cluster, "n3")).toBeLessThan(limits.receiptsBytesUsual);
  split(cluster, ["n3"], "cut");
  expect(patch(cluster, "n3", ONE_MORE, { name: "late", patch: { r: 1 }, w: 1 })).toBe('{"n":702}');
});

const INCREMENTS = count(700, 10_000);
const SETTINGS = [
  { members: 3, quorum: "one" },
  { members: 3, quorum: "quorum" },
  { members: 5, quorum: "quorum" },
] as const;
const runs = Array.from({ length: count(1, 18) }, (_, at) => ({ seed: at + 1, ...SETTINGS[at % SETTINGS.length]! }));

it.each(runs)(
  `${INCREMENTS} increments with splits, kills and retries add up: $members members, r = w = $quorum, seed $seed`,
  ({ seed, members, quorum }) => {
    const rng = new Rng(seed);
    const cluster = clusterWithRules(members, { r: quorum, w: quorum }, seed);
    const { timeline } = cluster;
    const names = [...cluster.members.keys()];
    let [begun, done, total] = [0, 0, 0];

    /** A client gives up on an attempt after some time, and loses some answers. */
    const attempt = (name: string, text: string, pauseMs = 20): void => {
      let isOver = false;
      const again = (): void => {
        if (!isOver) timeline.after(rng.below(pauseMs), () => attempt(name, text, Math.min(500, pauseMs * 2)));
        isOver = true;
      };
      const node = rng.pick(names);
      if (!cluster.member(node).alive || cluster.member(node).node === undefined) return again();
      timeline.after(rng.pick([3, 300, 300, 2_500]), again);
      const answered = (isDone: boolean): void => {
        if (isOver || !isDone || rng.chance(0.2)) return again();
        isOver = true;
        done++;
        timeline.after(rng.below(30), next);
      };
      beginPatch(cluster, node, text, ({ ok }) => answered(ok), { name });
    };
    const next = (): void => {
      if (begun === INCREMENTS) return;
      const by = rng.pick([1, 1, 2, -3, 1_000]);
      total += by;
      attempt(`${begun++}`, `{"increment":{"/n":${by}}}`);
    };
    for (let client = 0; client < 16; client++) next();

    const some = (): void => {
      const target = Math.min(INCREMENTS, done + rng.below(INCREMENTS / 10));
      const endMs = timeline.nowMs + 4_000;
      timeline.until(() => done >= target || timeline.nowMs >= endMs, 5_000, "some increments");
    };
    while (done < INCREMENTS) {
      const side = rng.shuffle(names).slice(0, members >> 1);
      const victim = rng.pick(names);
      const faults = [
        () => split(cluster, side, "cut"),
        () => (rng.chance(0.5) ? cluster.kill(victim) : cluster.cutPower(victim)),
      ];
      const repairs = [() => split(cluster, side, "heal"), () => cluster.restart(victim)];
      for (const step of [...rng.shuffle(faults), ...rng.shuffle(repairs)]) {
        some();
        step();
      }
      cluster.settle();
    }
    // Fallbacks hand over what they keep.
    timeline.run(10_000);
    expect(merged(cluster)).toEqual({ n: total });
  },
  600_000,
);
