/** The statistics of one node, from which its metrics are computed. */
import type { FaultKind } from "../../base/failure.js";
import type { MemberStatus } from "./cluster-views.js";
import type { ConsensusStats } from "./consensus-stats.js";
import type { ShareStats } from "./shares.js";
import type { TransactionStats } from "./transaction-stats.js";
import type { WatchStats } from "./watch.js";

/** Counters and gauges for the metrics page. */
export interface NodeStats {
  /** The number of partitions in the ring. */
  readonly partitions: number;
  /** How many members this node considers up, suspect and so on, itself included. */
  readonly members: Readonly<Record<MemberStatus, number>>;
  /** For each member, itself included, whether this node considers it slow. */
  readonly slowByMember: ReadonlyMap<string, boolean>;
  readonly settled: boolean;
  /**
   * The current rate limit of background work, in bytes per second. `backgroundWaiting` is the number of pieces of work
   * that are queued because of it.
   */
  readonly backgroundBytesPerSecond: number;
  readonly backgroundWaiting: number;
  readonly consensus: Readonly<ConsensusStats>;
  readonly transactions: Readonly<TransactionStats>;
  readonly watch: Readonly<WatchStats>;
  readonly shares: ShareStats;
  /** The fraction of the sorted index and the secondary indexes that is built, from 0 to 1. */
  readonly orderBuilt: number;
  /**
   * How often this node has indexed only part of a document's array, because the array has more distinct elements than
   * an index accepts.
   */
  readonly indexListsCut: number;
  readonly readRepairs: number;
  readonly antiEntropyBytesSent: number;
  readonly antiEntropyKeysRepaired: number;
  /**
   * Damaged records that were repaired from other owners. `lostRecords` counts those of which no other owner had a
   * copy.
   */
  readonly healedRecords: number;
  readonly lostRecords: number;
  /** Merkle trees that were found to differ from the store, and were rebuilt. */
  readonly treeMismatches: number;
  readonly gossipBytesSent: number;
  readonly damagedRecords: number;
  /** Records that the scrub, the background search for damage, has read since the node started. */
  readonly scrubbedRecords: number;
  readonly divergentStates: number;
  readonly siblingWarnings: number;
  readonly retiredActors: number;
  /**
   * Writes to eventually consistent keys that may have been retries, and were applied although it was unknown whether
   * their first attempt had taken effect.
   */
  readonly uncertainRetries: number;
  /**
   * Document updates received by this node that met a concurrent write, and were merged with it instead of being run
   * again.
   */
  readonly mergedUpdates: number;
  readonly journalBytes: number;
  /** How far back the journal has every receipt, in milliseconds; at most ten minutes. */
  readonly journalKeptMs: number;
  readonly conflicts: number;
  readonly liveKeys: number;
  readonly transferKeys: number;
  readonly requestsInFlight: number;
  /** For how many milliseconds the disk has finished nothing although writes are waiting. */
  readonly diskStalledMs: number;
  /** How many faults of each kind have occurred on this node since it started. */
  readonly faults: Readonly<Record<FaultKind, number>>;
  /** How far this machine's wall clock is ahead of the cluster's time; 0 while it agrees. */
  readonly clockAheadMs: number;
  readonly hintsPending: number;
  /** The total size of the key states for which this node holds hints. */
  readonly hintBytes: number;
  /** Milliseconds since the oldest hint was stored; 0 if there are no hints. */
  readonly oldestHintAgeMs: number;
  /** Hints that were delivered, and whose state an owner has confirmed. */
  readonly hintsReplayed: number;
  /**
   * Hints that were not stored for lack of space. `hintsLost` counts those whose state was damaged before it could be
   * delivered.
   */
  readonly hintsRefused: number;
  readonly hintsLost: number;
  /**
   * Tombstones and expired values that this node stores as an owner. `tombstonesReaped` counts those that it has
   * removed.
   */
  readonly tombstones: number;
  readonly tombstonesReaped: number;
  /** When the oldest tombstone was written, in milliseconds since the epoch; 0 if there is none. */
  readonly oldestTombstoneMs: number;
}
