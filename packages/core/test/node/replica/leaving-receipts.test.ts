/** The receipts of a record that goes with its table (I955). */
import { expect, test } from "vitest";
import { LeavingReceipts } from "../../../src/node/replica/leaving-receipts.js";
import { Journal } from "../../../src/receipts/journal.js";
import { testPrimitives as primitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

/** Sweeps one record with a receipt. No write has been refused yet, so only the engine knows whether the disk has room. */
function swept(hasRoom: boolean) {
  const cluster = TestCluster.of(1);
  const { timeline } = cluster;
  const node = cluster.node("n1");
  cluster.put("n1", "k", "v", { operation: node.operationOf("call", cluster.putCommand("k", "v")) });
  const { body } = valueOf(cluster.get("n1", "k"));

  const journal = new Journal({
    primitives,
    storage: Object.assign(cluster.emptyStorage(), { hasRoom: () => hasRoom }),
    clock: {
      wallMs: () => 1_700_000_000_000 + timeline.nowMs,
      monotonicMs: () => timeline.nowMs,
      after: (ms, run) => timeline.after(ms, run),
    },
    settings: node.settings,
    partitions: cluster.founding.partitions,
  });
  cluster.wait<void>((done) => journal.load({ isFirstStart: true, hasLosses: false }, done));
  const deleted = { deletions: { isDropped: () => true }, isUnswept: () => true, remainsOf: () => undefined };
  const leaving = new LeavingReceipts(journal, node.states, deleted as never, new Set());
  const additions = leaving.ofDeleted(node.keyOf("b", "k"), body);
  return { additions: additions.length, isLossNoted: journal.dot.horizon !== undefined };
}

test("the sweep of a deleted table moves its receipts to the journal", () => {
  expect(swept(true)).toEqual({ additions: 1, isLossNoted: false });
});

test("the sweep of a deleted table writes no receipts to a disk without room, and notes that they are lost", () => {
  expect(swept(false)).toEqual({ additions: 0, isLossNoted: true });
});
