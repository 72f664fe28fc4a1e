/** Operators see what the members' background jobs wait for (I933). */
import { expect, test, vi } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { JobsView } from "../../../src/node/api/jobs.js";
import { TestCluster } from "../cluster.js";

const EXPIRY = "expiry of bucket deletions";

function membersOf(cluster: TestCluster, through = "n1"): JobsView["members"] {
  const outcome = cluster.wait<Outcome<JobsView>>((done) => cluster.node(through).jobs(1_000, done));
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value.members;
}

const jobOf = (cluster: TestCluster, node: string, name: string) =>
  membersOf(cluster)
    .find((member) => member.node === node)
    ?.jobs.find((job) => job.name === name);

test("each member reports its jobs, and the report does not show itself", () => {
  const cluster = TestCluster.of(3);
  for (const node of ["n1", "n2", "n3"]) {
    expect(jobOf(cluster, node, EXPIRY)).toMatchObject({ waitsFor: null, tasks: 0, lastFailure: null });
    expect(jobOf(cluster, node, "administrative requests")).toMatchObject({ waitsFor: null, since: null, tasks: 0 });
  }
});

test.each([1, 3])("I1247: on a healthy cluster of %i, all jobs are idle", (count) => {
  const cluster = TestCluster.of(count);
  cluster.put("n1", "lasting", "1");
  cluster.put("n1", "expiring", "1", { ttlSeconds: 86_400 });
  cluster.timeline.run(20_000);
  // A job may be at work at any one moment.
  const looks = Array.from({ length: 5 }, () => {
    cluster.timeline.run(137);
    return cluster
      .node("n1")
      .ownJobs()
      .jobs.flatMap(({ name, waitsFor }) => (waitsFor === null ? [] : `${name}: ${waitsFor}`));
  });
  expect(looks.toSorted((a, b) => a.length - b.length)[0]).toEqual([]);
});

test("a change that is held up shows whom it waits for, and since when", () => {
  const cluster = TestCluster.of(3);
  for (const name of ["n1", "n3"]) cluster.member(name).storage.flushMs = 5_000;
  const { now } = cluster.node("n2").ownJobs();
  cluster.node("n2").setBucketConfig("b", { ttl: 5 }, () => {});
  cluster.timeline.run(500);
  const job = jobOf(cluster, "n2", "administrative requests");
  expect(job?.waitsFor).toMatch(/majority|respon/);
  expect((job?.since ?? 0) - now).toBeGreaterThanOrEqual(0);
  expect((job?.since ?? 0) - now).toBeLessThan(100);
});

test("a member that is down is named as unreachable, and as the reason why a job has failed", () => {
  const cluster = TestCluster.of(3);
  cluster.kill("n3");
  expect(cluster.wait<Outcome<unknown>>((done) => cluster.node("n2").deleteBucket("b", done)).ok).toBe(true);
  cluster.timeline.run(60_000);
  expect(membersOf(cluster).at(-1)).toEqual({ node: "n3", state: "unreachable", jobs: [] });
  expect(jobOf(cluster, "n2", EXPIRY)?.lastFailure?.reason).toContain("n3");
});

test("a member that answers with a report of another form counts as unreachable", () => {
  const json = '[{"name":"scrub"}]';
  const cluster = TestCluster.of(2);
  vi.spyOn(cluster.node("n2").apiReports, "own").mockReturnValue({ kind: "report-said", json });
  expect(membersOf(cluster).map(({ state }) => state)).toEqual(["reported", "unreachable"]);
});
