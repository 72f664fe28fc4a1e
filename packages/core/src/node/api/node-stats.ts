/** The numbers of one node, from which its metrics are made. */
import type { FaultKind } from "../../base/failure.js";
import type { MemberStatus } from "./cluster-views.js";
import type { ConsensusStats } from "./consensus-stats.js";
import type { ShareStats } from "./shares.js";
import type { TransactionStats } from "./transaction-stats.js";
import type { WatchStats } from "./watch.js";

/** Counters and gauges for the metrics page. */
export interface NodeStats {
  /** Of the ring. */
  readonly partitions: number;
  /** How many members this node considers up, suspect and so on, itself included. */
  readonly members: Readonly<Record<MemberStatus, number>>;
  /** For each member, itself included, whether this node considers it slow. */
  readonly slowByMember: ReadonlyMap<string, boolean>;
  readonly settled: boolean;
  /** How many bytes a second background work may move now, and how many pieces of it wait for their turn. */
  readonly backgroundBytesPerSecond: number;
  readonly backgroundWaiting: number;
  readonly consensus: Readonly<ConsensusStats>;
  readonly transactions: Readonly<TransactionStats>;
  readonly watch: Readonly<WatchStats>;
  readonly shares: ShareStats;
  /** The share of the order and its indexes that is built, from 0 to 1. */
  readonly orderBuilt: number;
  /** How often this node has stored the entries of a list that has more distinct elements than an index takes. */
  readonly indexListsCut: number;
  readonly readRepairs: number;
  readonly antiEntropyBytesSent: number;
  readonly antiEntropyKeysRepaired: number;
  /** Damaged records that were repaired from other owners, and those of which no other owner had a copy. */
  readonly healedRecords: number;
  readonly lostRecords: number;
  /** Hash trees that differed from the store and were built again. */
  readonly treeMismatches: number;
  readonly gossipBytesSent: number;
  readonly damagedRecords: number;
  /** Records that the scrub has read since the start. */
  readonly scrubbedRecords: number;
  readonly divergentStates: number;
  readonly siblingWarnings: number;
  readonly retiredActors: number;
  /** Possible retries on available keys that ran although their first attempt could not be ruled out. */
  readonly uncertainRetries: number;
  /** Updates of documents that this node has taken, and that were merged with another write instead of running again. */
  readonly mergedUpdates: number;
  readonly journalBytes: number;
  /** For how long back the journal has every receipt; at most ten minutes. */
  readonly journalKeptMs: number;
  readonly conflicts: number;
  readonly liveKeys: number;
  readonly transferKeys: number;
  readonly requestsInFlight: number;
  /** For how many milliseconds the disk has finished nothing although writes are waiting. */
  readonly diskStalledMs: number;
  /** What went wrong on this node since it was started, by kind. */
  readonly faults: Readonly<Record<FaultKind, number>>;
  /** How far this machine's wall clock is ahead of the cluster's time; 0 while it agrees. */
  readonly clockAheadMs: number;
  readonly hintsPending: number;
  /** Bytes of the states that hints name. */
  readonly hintBytes: number;
  /** Milliseconds since the oldest hint was taken; 0 without hints. */
  readonly oldestHintAgeMs: number;
  /** Hints that an owner confirmed. */
  readonly hintsReplayed: number;
  /** Hints for which there was no space, and hints whose state was damaged before it could be handed over. */
  readonly hintsRefused: number;
  readonly hintsLost: number;
  /** Tombstones and expired values that this node has as an owner, and those that it has removed. */
  readonly tombstones: number;
  readonly tombstonesReaped: number;
  /** Milliseconds since the epoch; 0 without one. */
  readonly oldestTombstoneMs: number;
}
