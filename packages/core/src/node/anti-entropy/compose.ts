/**
 * Creates the parts that repair replicas in the background: the Merkle trees, their comparison with other members, the
 * scrub, and the repair of damaged records.
 */
import { Forest } from "../../merkle/forest.js";
import type { NodeStats } from "../api/node-stats.js";
import type { Jobs } from "../jobs.js";
import { AntiEntropy, type AntiEntropyOptions } from "./anti-entropy.js";
import { RecordRepair, type RecordRepairOptions } from "./record-repair.js";
import { Scrub, type ScrubOptions } from "./scrub.js";
import { TreeKeeper } from "./tree-keeper.js";

type RepairOptions = AntiEntropyOptions & RecordRepairOptions & Omit<ScrubOptions, "onMismatch">;
type Counted =
  | "antiEntropyBytesSent"
  | "antiEntropyKeysRepaired"
  | "healedRecords"
  | "lostRecords"
  | "treeMismatches"
  | "scrubbedRecords";

export interface Repair {
  readonly antiEntropy: AntiEntropy;
  readonly recordRepair: RecordRepair;
  start(): void;
  stats(): Pick<NodeStats, Counted>;
}

/**
 * Creates the keeper of the Merkle trees. This is separate from `composeRepair`, because it must exist before the
 * replica, which updates the trees, while the other parts need the replica.
 */
export function composeTrees(
  jobs: Jobs,
  { environment, storage, placements }: Pick<RepairOptions, "environment" | "storage" | "placements">,
): TreeKeeper {
  const { clock, log, identity } = environment;
  const forest = new Forest(Math.log2(identity.partitions));
  const trees = new TreeKeeper({ clock, storage, log, forest, isOwned: (partition) => placements.isOwner(partition) });
  jobs.add("hash trees", trees.run());
  return trees;
}

export function composeRepair(jobs: Jobs, options: RepairOptions): Repair {
  const { trees } = options;
  const antiEntropy = new AntiEntropy(options, jobs.scope("anti-entropy"));
  const recordRepair = new RecordRepair(options, jobs.scope("record repair"));
  const scrub = new Scrub({ ...options, onMismatch: (partition) => trees.doubt(partition) }, jobs.scope("scrub"));
  return {
    antiEntropy,
    recordRepair,
    start() {
      antiEntropy.start();
      scrub.start();
    },
    stats: () => ({
      antiEntropyBytesSent: antiEntropy.bytesSent,
      antiEntropyKeysRepaired: antiEntropy.keysRepaired,
      healedRecords: recordRepair.healed,
      lostRecords: recordRepair.lost,
      treeMismatches: trees.mismatches + scrub.mismatches,
      scrubbedRecords: scrub.records,
    }),
  };
}
