/** I640: lists tell the keys that wait for a decision from those that merge, with bounded work. */
import { expect, onTestFinished, test, vi } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { WAITING_SINCE } from "../../../src/merging/read/waiting.js";
import type { ConflictQuery, ConflictViews } from "../../../src/node/api/api.js";
import { TestCluster } from "../cluster.js";

const contentType = "application/json";

/** Every tenth key has a question at `/a`. */
function filled(members: number, keys: number): TestCluster {
  const cluster = TestCluster.of(members);
  for (let at = 0; at < keys; at++)
    for (const value of ['{"a":1}', at % 10 === 0 ? '{"a":2}' : '{"b":2}'])
      cluster.put("n1", `k${at}`, value, { contentType });
  cluster.timeline.run(200);
  return cluster;
}

function listed(cluster: TestCluster, query: Partial<ConflictQuery> = {}): ConflictViews {
  const page = cluster.wait<Outcome<ConflictViews>>((done) =>
    cluster.node("n1").listConflicts({ limit: 100, merges: false, ...query }, 2_000, done),
  );
  if (!page.ok) throw new Error(page.failure.detail);
  return page.value;
}

test("a list merges a bounded number of keys and admits the rest; each key is merged once", () => {
  const cluster = filled(1, 700);
  const merges = vi.spyOn(WAITING_SINCE, "run");
  onTestFinished(() => merges.mockRestore());
  expect(listed(cluster).unchecked).toBe(700 - 512);
  cluster.timeline.run(5_000);
  expect(merges).toHaveBeenCalledTimes(700);
  expect(listed(cluster)).toMatchObject({ total: 70, others: 630, unchecked: 0, conflicts: { length: 70 } });
  expect(listed(cluster, { merges: true })).toMatchObject({ total: 630, others: 70 });
  expect(merges).toHaveBeenCalledTimes(700);
});

test("the count follows writes and rules with a member down, and a carried question keeps its age", () => {
  const cluster = filled(4, 20);
  const [{ since, bucket }] = listed(cluster).conflicts;
  cluster.timeline.run(5_000);
  const patch = { contentType: "application/merge-patch+json", document: { action: "patch" } } as const;
  cluster.put("n1", "k0", '{"later":true}', patch);
  cluster.put("n1", "k1", '{"b":3}', { contentType });
  cluster.timeline.run(200);
  expect(listed(cluster, { ageMs: 4_000 }).conflicts).toMatchObject([{ key: "k0", since }, { key: "k1" }, {}]);
  cluster.kill("n4");
  expect(listed(cluster)).toMatchObject({ total: 3, others: 17, unchecked: 0 });
  cluster.wait((done) => cluster.node("n1").setBucketConfig(bucket, { merge: { "/a": "newest" } }, done));
  cluster.timeline.run(3_000);
  expect(listed(cluster)).toMatchObject({ total: 1, others: 19, conflicts: [{ key: "k1" }] });
});
