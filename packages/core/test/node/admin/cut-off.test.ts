/** A stop ends the tasks of administrative requests, and their callers get one answer all the same (I933). */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { Node } from "../../../src/node/node.js";
import { TestCluster } from "../cluster.js";

type Ask = (node: Node, reply: (outcome: Outcome<unknown>) => void) => void;

/** An orderly stop does not wait for these. */
const REQUESTS: [name: string, effect: string, ask: Ask][] = [
  ["a leave", "unknown", (node, reply) => node.leave("n3", reply)],
  ["a plan", "none", (node, reply) => node.planChange({ change: "leave", name: "n3" }, reply)],
  ["a report", "none", (node, reply) => node.jobs(10_000, reply)],
  ["a backup's cut", "none", (node, reply) => node.cuts.take(reply)],
];

test.each(REQUESTS)("%s that a stop cuts off is answered once, with the effect %s", (_, effect, ask) => {
  const cluster = TestCluster.of(3);
  const outcomes: Outcome<unknown>[] = [];
  // Members that hang keep their connections, so the request waits.
  for (const name of ["n2", "n3"]) cluster.member(name).alive = false;
  ask(cluster.node("n1"), (outcome) => outcomes.push(outcome));
  expect(outcomes).toEqual([]);
  cluster.wait<true>((done) => cluster.node("n1").stop(() => done(true)));
  const stopped = { ok: false, failure: { code: "stopping", effect } };
  expect(outcomes).toMatchObject([stopped]);
  cluster.timeline.run(30_000);
  ask(cluster.node("n1"), (outcome) => outcomes.push(outcome));
  expect(outcomes).toMatchObject([stopped, { ok: false, failure: { code: "stopping", effect: "none" } }]);
});
