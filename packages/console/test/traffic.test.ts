/** How the console adds up the members' traffic, and the texts that it shows. */
import type { Trace, TracedCall } from "@kvorum/core";
import { expect, test } from "vitest";
import { marks, roundUp } from "../src/pages/traffic/axis.js";
import { hotKeysOf, hourOf, totalOf } from "../src/pages/traffic/hour.js";
import { storyOf } from "../src/pages/traffic/trace-story.js";
import type { MemberTraffic } from "../src/pages/traffic/types.js";

const EVERY_MS = 15_000;

function member(node: string, slot: number, reads: readonly (number | null)[], readP99 = reads): MemberTraffic {
  const none = reads.map(() => null);
  const rest = {
    writes: none,
    failed: none,
    refused: none,
    conflicts: none,
    readP50: none,
    writeP50: none,
    writeP99: none,
  };
  return { node, everyMs: EVERY_MS, since: slot * EVERY_MS, reads, readP99, ...rest };
}

test("request rates of the same time are added, latencies are those of the slowest member, and gaps remain gaps", () => {
  const hour = hourOf([member("n1", 1_000, [1, 2, null, 4]), member("n2", 1_002, [null, 10, 20], [null, 3, 5])]);
  expect(hour?.of.reads.slice(-5)).toEqual([1, 2, null, 14, 20]);
  expect(hour?.of.readP99.slice(-5)).toEqual([1, 2, null, 4, 5]);
  expect(hour?.sinceMs).toBe((1_005 - 12) * EVERY_MS);
  expect(hour && totalOf(hour, "reads")).toBe(37 * 15);
  expect(hourOf([])).toBeUndefined();
});

test("of a member that remembers more than an hour, only the last hour is shown", () => {
  const hour = hourOf([member("n1", 0, Array<number>(250).fill(1))]);
  expect(hour?.of.reads).toHaveLength(240);
  expect(hour?.sinceMs).toBe(10 * EVERY_MS);
});

test("an axis ends at a round number, and has its marks at round places", () => {
  expect([0, 0.03, 0.3, 1, 1.2, 20, 51, 4_100].map(roundUp)).toEqual([1, 0.05, 0.5, 1, 2, 20, 100, 5_000]);
  expect(marks(7, 22, 5)).toEqual([10, 15, 20]);
});

test("a key that is hot on two members is listed once, with its share of all requests", () => {
  const hot = { bucket: "b", key: "k", reads: 5, writes: 1 };
  const members = [
    { node: "n1", requests: 10, keys: [hot] },
    { node: "n2", requests: 14, keys: [{ ...hot, key: "other" }, hot] },
  ];
  expect(hotKeysOf({ members }, 1)).toEqual([
    { bucket: "b", key: "k", reads: 10, writes: 2, share: 0.5, nodes: ["n1", "n2"] },
  ]);
});

const call = (node: string, more: Partial<TracedCall>): TracedCall => ({
  node,
  role: "primary",
  asked: "store",
  askedMs: 0,
  answeredMs: 2,
  answer: "durable",
  counted: true,
  ...more,
});
const traceOf = (answeredMs: number, ...replicas: TracedCall[]): Trace => ({
  coordinator: "n1",
  partition: 1,
  preferenceList: ["n1", "n2", "n3"],
  answeredMs,
  replicas,
  repaired: [],
  hints: [],
});

test.each([
  [traceOf(40, call("n1", {}), call("n2", { answeredMs: 40 })), "ok", "It waited for n2, which responded after 40 ms."],
  [
    traceOf(40, call("n1", { answeredMs: 40 }), call("n2", {})),
    "ok",
    "It waited for n1 itself, which responded after 40 ms.",
  ],
  [
    traceOf(40, call("n1", { askedMs: 38, answeredMs: 39 }), call("n2", { askedMs: 38, answeredMs: 40 })),
    "ok",
    "n1 was busy, and started processing it after 38 ms.",
  ],
  [
    traceOf(
      254,
      call("n1", {}),
      call("n3", { answeredMs: null, gaveUpMs: 250, answer: "none", counted: false }),
      call("n4", { role: "fallback", askedMs: 250, answeredMs: 254 }),
    ),
    "ok",
    "It waited 250 ms for n3, which did not respond. Then it fell back to n4.",
  ],
  [
    traceOf(1_200, call("n1", {}), call("n2", { answeredMs: null, gaveUpMs: 1_200, answer: "none", counted: false })),
    "quorum-not-met",
    "It failed after 1.2 s: n2 did not respond.",
  ],
])("the reason for a slow request is explained from its trace: %#", (trace, result, story) => {
  expect(storyOf(trace, result)).toBe(story);
});
