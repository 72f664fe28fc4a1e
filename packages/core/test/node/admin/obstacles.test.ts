/** What keeps a node from connecting to a member is told wherever that member is called down. */
import { expect, test } from "vitest";
import { TestCluster } from "../cluster.js";

test("the log and the risk report say why a member is down, also if the cause shows later", () => {
  const cluster = TestCluster.of(2);
  cluster.kill("n2");
  cluster.timeline.run(30_000);
  cluster.obstacles.set(cluster.member("n2").address, "certificate is not yet valid");
  cluster.timeline.run(10_000);
  expect(cluster.log.filter((line) => /member down.*not yet valid/.test(line))).toHaveLength(1);
  expect(cluster.wait((done) => cluster.node("n1").risk(2_000, done))).toMatchObject({
    value: { lines: expect.arrayContaining(["connections to n2 fail: certificate is not yet valid"]) },
  });
});
