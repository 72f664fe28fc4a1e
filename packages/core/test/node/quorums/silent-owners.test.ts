/** A document's requests wait for a busy first owner, and pass a silent one (I634). */
import { expect, test } from "vitest";
import { TestCluster } from "../cluster.js";

const PUT = { contentType: "application/json", document: { action: "put" } } as const;

function setUp() {
  const cluster = TestCluster.of(3);
  const [first, second] = cluster.owners("k") as [string, string];
  const put = (): { at: string | undefined; ms: number } => {
    const begunMs = cluster.timeline.nowMs;
    expect(cluster.put(second, "k", "{}", PUT).ok).toBe(true);
    const ms = cluster.timeline.nowMs - begunMs;
    return { at: cluster.stateOf(cluster.get(second, "k")).siblings[0]?.origin.node, ms };
  };
  put();
  return { cluster, first, second, put };
}

test("a first owner that answers pings keeps a write, however long that waits", () => {
  const { cluster, first, put } = setUp();
  cluster.get(first, "k", { lostForMs: 600 });
  expect(put()).toEqual({ at: first, ms: expect.closeTo(1_200, -2) });
});

test("a silent one delays one write, and is asked again as soon as it answers", () => {
  const { cluster, first, second, put } = setUp();
  cluster.cut(first, second);
  expect(put().at).toBe(second);
  expect(put()).toEqual({ at: second, ms: expect.closeTo(0, -2) });
  cluster.heal(first, second);
  cluster.timeline.run(300);
  expect(put().at).toBe(first);
});

test("an update without a value ends its turn", () => {
  const { cluster, first, put } = setUp();
  cluster.get(first, "k", { lostForMs: 600 });
  cluster.put(first, "k", "", { document: { action: "update" }, context: cluster.contextOf(first, "k") });
  expect(put().ms).toBeLessThan(50);
});

test("a read that has passed a silent first owner is answered once, although that owner replies late", () => {
  const { cluster, first, second } = setUp();
  const wake = cluster.pause(first);
  const answers: boolean[] = [];
  cluster.beginGet(second, "k", ({ ok }) => answers.push(ok), { lostForMs: 0 });
  cluster.timeline.until(() => answers.length > 0, 5_000, "the answer", 1);
  wake();
  cluster.timeline.run(1_000);
  expect([answers, cluster.member(second).fatal]).toEqual([[true], undefined]);
});
