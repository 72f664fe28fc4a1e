/** What an expired version still means: for retries once it is emptied, and beside a later edit (I1165, I1168). */
import { expect, it } from "vitest";
import { withEmptied } from "../../src/versions/emptied.js";
import { operationsOf } from "../../src/versions/retries.js";
import { withSharedExpiry } from "../../src/versions/shared-expiry.js";
import { meet, sites } from "../merging/sites.js";
import { TestCluster } from "../node/cluster.js";

it("I1165: an emptied version still names its write, so a late retry is recognized", () => {
  const cluster = TestCluster.of(1);
  const operation = { id: new Uint8Array(16).fill(1), check: 7n << 40n, maybeRetry: false };
  cluster.put("n1", "k", "v", { ttlSeconds: 2, operation });
  const state = cluster.stateOf(cluster.get("n1", "k"));
  expect(operationsOf(state)).toHaveLength(1);
  expect(operationsOf(withEmptied(state, state.siblings))).toHaveLength(1);
});

it("I1168: an edit that had expired before the upgrade is not prolonged by a concurrent one", () => {
  const [a, b] = sites({ price: 10, n: 0 });
  const [first, second] = meet(a.save({ price: 5 }), b.save({ n: 1 })).state.siblings;
  const expiresAtMs = 1_900_000_000_000;
  const endWith = (upgradedAtMs: number) =>
    withSharedExpiry([{ ...first!, expiresAtMs }, second!], upgradedAtMs)[0]!.expiresAtMs;
  expect([endWith(expiresAtMs - 1), endWith(expiresAtMs)]).toEqual([undefined, expiresAtMs]);
});
