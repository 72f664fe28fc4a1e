/** Patches at their coordinator: how they share rounds, what they keep, and what they refuse (I290, I291). */
import { expect, it } from "vitest";
import { openAccess } from "../../src/access/access-control.js";
import type { Outcome } from "../../src/base/failure.js";
import { ClientGate } from "../../src/node/access/client-gate.js";
import type { Link } from "../../src/ports/network.js";
import type { PutDone } from "../../src/wire/messages.js";
import { testPrimitives } from "../primitives.js";
import { TestCluster } from "./cluster.js";
import { beginPatch, clusterWithRules, KEY, merged, ONE_MORE, patch, shown, split, type Asked } from "./patching.js";

function together(cluster: TestCluster, patches: readonly (readonly [string, Asked?])[]): Outcome<PutDone>[] {
  const outcomes: Outcome<PutDone>[] = [];
  let open = patches.length;
  patches.forEach(([text, asked], at) =>
    beginPatch(cluster, "n1", text, (outcome) => void ((outcomes[at] = outcome), open--), asked),
  );
  cluster.timeline.until(() => open === 0, 10_000, "all answers");
  return outcomes;
}

const siblingsOf = (cluster: TestCluster) => cluster.stateOf(cluster.get("n1", KEY, { r: "all" })).siblings;

it("patches that wait share their steps, leave one version, and each has its own result", () => {
  const cluster = clusterWithRules(3);
  const startMs = cluster.timeline.nowMs;
  const outcomes = together(
    cluster,
    Array.from({ length: 300 }, (_, at) => [ONE_MORE, { name: `${at}` }] as const),
  );
  // Each message takes a millisecond.
  expect(cluster.timeline.nowMs - startMs).toBeLessThan(100);
  expect(outcomes.map((each) => shown(cluster, each))).toEqual(outcomes.map((_, at) => `{"n":${at + 1}}`));
  expect(siblingsOf(cluster)).toHaveLength(1);
  for (const name of ["0", "150", "299"]) expect(patch(cluster, "n2", ONE_MORE, { name })).toBe('{"n":300}');
});

it("in one round, a refused patch and a retry change nothing, and the others take effect", () => {
  const cluster = clusterWithRules(3);
  const outcomes = together(cluster, [
    ['{"box":7}'],
    [ONE_MORE, { name: "a" }],
    ['{"increment":{"/n":10},"set":{"/box/x":1}}'],
    [ONE_MORE, { name: "a" }],
    [ONE_MORE],
  ]);
  const one = '{"box":7,"n":1}';
  const two = '{"box":7,"n":2}';
  expect(outcomes.map((each) => shown(cluster, each))).toEqual(['{"box":7}', one, "unpatchable", one, two]);
});

it("large values fill a round, and the patches that are left out follow", () => {
  const cluster = clusterWithRules(3);
  patch(cluster, "n1", JSON.stringify({ long: "x".repeat(400_000) }));
  const outcomes = together(
    cluster,
    Array.from({ length: 6 }, () => [ONE_MORE] as const),
  );
  expect(outcomes.map((each) => shown(cluster, each).slice(-2))).toEqual(["1}", "2}", "3}", "4}", "5}", "6}"]);
});

it("a retry does not undo later patches, also after all owners have restarted", () => {
  const cluster = clusterWithRules(4);
  patch(cluster, "n1", '{"status":"paid"}', { name: "pay" });
  for (const node of ["n2", "n3", "n4"]) patch(cluster, node, `{"status":"${node}"}`);
  for (const node of cluster.members.keys()) {
    cluster.kill(node);
    cluster.restart(node);
    cluster.settle();
  }
  for (const node of cluster.members.keys()) {
    expect(patch(cluster, node, '{"status":"paid"}', { name: "pay" })).toBe('{"status":"n4"}');
    expect(patch(cluster, node, '{"status":"lost"}', { name: "pay" })).toBe("idempotency-mismatch");
  }
});

it("without a quorum, every waiting patch is answered in time, and only a possible retry has an unknown effect", () => {
  const cluster = clusterWithRules(3);
  split(cluster, ["n1"], "cut");
  const startMs = cluster.timeline.nowMs;
  const outcomes = together(cluster, [[ONE_MORE], [ONE_MORE, { name: "a" }], [ONE_MORE, { w: "all" }]]);
  expect(cluster.timeline.nowMs - startMs).toBeLessThanOrEqual(2_010);
  expect(outcomes.map((each) => !each.ok && `${each.failure.code} ${each.failure.effect}`)).toEqual(
    ["none", "unknown", "none"].map((effect) => `quorum-not-met ${effect}`),
  );
});

it("a patch keeps the expiry unless it names one; a new value gets the bucket's", () => {
  const cluster = clusterWithRules(3, { ttl: 100 });
  const expiryAfter = (asked?: Asked): number | undefined => {
    cluster.timeline.run(1_000);
    patch(cluster, "n1", ONE_MORE, asked);
    return siblingsOf(cluster)[0]?.expiresAtMs;
  };
  const first = expiryAfter() as number;
  expect([first > 0, expiryAfter()]).toEqual([true, first]);
  expect([expiryAfter({ ttlSeconds: 0 }), expiryAfter()]).toEqual([undefined, undefined]);
  expect(expiryAfter({ ttlSeconds: 1 })).toBeLessThan(first);
  cluster.timeline.run(1_100);
  expect(patch(cluster, "n2", ONE_MORE)).toBe('{"n":1}');
});

it.each([{ conflicts: "lww" }, { changes: "off" }] as const)(
  "a bucket with %o takes only merge patches",
  (settings) => {
    const cluster = clusterWithRules(3, settings);
    expect([patch(cluster, "n1", '{"a":1}'), patch(cluster, "n2", '{"b":2}')]).toEqual(['{"a":1}', '{"a":1,"b":2}']);
    expect(patch(cluster, "n1", ONE_MORE)).toBe("bad-parameter");
  },
);

it("an element that one side of a split removes stays removed", () => {
  const cluster = clusterWithRules(3, { r: 1, w: 1 });
  patch(cluster, "n1", '{"add":{"/tags":["a","b"]}}', { w: "all" });
  split(cluster, ["n1"], "cut");
  patch(cluster, "n1", '{"remove":{"/tags":["a"]}}');
  for (const tag of "cde") patch(cluster, "n2", `{"add":{"/tags":["${tag}"]}}`);
  split(cluster, ["n1"], "heal");
  cluster.settle();
  expect(merged(cluster)).toEqual({ tags: ["b", "c", "d", "e"] });
});

it("a client needs the rights to read and to write for a patch, whose answer shows the value", () => {
  const passes = (rights: readonly string[], asked: Asked): boolean => {
    const caller = { name: "c", isValid: true, buckets: undefined, may: (right: string) => rights.includes(right) };
    const access = { ...openAccess, isRequired: true, identify: () => caller };
    const gate = new ClientGate(
      { access, primitives: testPrimitives, log: () => {} } as never,
      { put: (_, put) => put } as never,
    );
    return "kind" in gate.pass(new TestCluster(1).putCommand(KEY, "{}", asked), { hello: { name: "c" } } as Link);
  };
  const asPatch = { patch: { r: undefined } };
  expect([passes(["write"], {}), passes(["write"], asPatch), passes(["read"], asPatch)]).toEqual([true, false, false]);
  expect(passes(["read", "write"], asPatch)).toBe(true);
});
