/** Event handlers that connect the parts of a node: what some parts must do when something happens in another. */
import type { Journal } from "../../receipts/journal.js";
import { isRegister, type KeyId } from "../../base/key-id.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Repair } from "../anti-entropy/compose.js";
import type { Boot } from "../boot/boot.js";
import type { Ticks } from "../boot/ticks.js";
import type { Registers } from "../consensus/registers.js";
import type { EntryCount } from "../expiry/entry-count.js";
import type { FeedLosses } from "../feeds/feed-losses.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Streams } from "../streams/streams.js";
import type { Upkeep } from "../consensus/upkeep.js";
import type { Environment } from "../environment.js";
import type { Hints } from "../handoff/hints.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import type { Backlog } from "../membership/gossip/backlog-report.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { SlowLog } from "../membership/slow-log.js";
import type { Rebalancing } from "../rebalancing/compose.js";
import type { KnownBuckets } from "../plans/known-buckets.js";
import type { Followers } from "../membership/followers.js";
import type { OwnChanges } from "../watch/own-changes.js";

interface Parts {
  readonly environment: Environment;
  readonly assignments: AssignmentTable;
  readonly epochs: InFlightEpochs;
  readonly membership: Membership;
  readonly slowLog: SlowLog;
  readonly registers: Registers;
  readonly upkeep: Upkeep;
  readonly streams: Streams;
  readonly buckets: Buckets;
  readonly knownBuckets: KnownBuckets;
  readonly journal: Journal;
  readonly changes: OwnChanges;
  readonly entryCount: EntryCount;
  readonly boot: Boot;
  readonly ticks: Ticks;
  readonly placements: Placements;
  readonly followers: Followers;
  readonly feedLosses: FeedLosses;
  readonly hints: Hints;
  readonly repair: Repair;
  readonly rebalancing: Rebalancing;
}

/** The work that this member still owes to others: hints to deliver, and partition transfers. */
export function backlog(parts: Parts): Backlog {
  return { ...parts.hints.backlog, oldestTransferMs: parts.rebalancing.transfers.oldestSinceMs ?? 0 };
}

export function gossipRound(parts: Parts, lateMs: number): void {
  const { clock, settings } = parts.environment;
  // A round of gossip that is this late shows that the process was paused. Messages that arrived meanwhile are handled
  // only now, and may be older than the maximum age on which the removal of tombstones relies.
  if (lateMs > settings.messageLifeMs / 2) parts.epochs.stalled(clock.monotonicMs());
  parts.knownBuckets.tick();
  parts.registers.tick();
  parts.streams.tick();
  parts.boot.ask();
  parts.ticks.look();
  parts.slowLog.look();
}

export function reportProgress(parts: Parts): void {
  const { assignments, membership, rebalancing } = parts;
  membership.reportProgress({
    assignments: assignments.digest,
    changing: rebalancing.partitionsChanging,
    syncing: rebalancing.transfers.partitionsSyncing,
  });
}

/**
 * Called when entries of the sorted index have changed without their listeners being told, because they were repaired,
 * or rolled back on a full disk. Everything that is derived from them is computed again.
 */
export function entriesChanged(parts: Parts): void {
  parts.entryCount.recount();
  parts.upkeep.reload();
}

/**
 * Called when the time has gone back, because a clock that was ahead has been corrected. Keys that were counted as
 * expired may be alive again.
 */
export function timeWentBack(parts: Parts): void {
  parts.environment.log("warn", "the time went back, because a clock was ahead; keys are counted again");
  parts.changes.invalidate();
  parts.entryCount.recount();
}

/**
 * Called when a damaged record is found. The lost record may have had dots that other members know. So all of this
 * node's actors are retired, or one of them could create the same dot again (I5).
 */
export function foundDamage(parts: Parts, key: KeyId): void {
  parts.environment.log("error", "damaged record", { partition: key.partition });
  parts.journal.loseStates(key.id.length === 0 ? undefined : isRegister(key.id) ? "ballot" : "dot");
  parts.boot.retireActors();
  parts.repair.recordRepair.found(key);
  if (parts.placements.of(key.partition).all.length === 1) lostRecord(parts, key);
}

/**
 * Called when a key's record is lost on all its owners, so that only a linked site may still have it. The key's `id` is
 * empty if that was lost too.
 */
export function lostRecord(parts: Parts, { id }: KeyId): void {
  if (id.length === 0 || parts.followers.isFollowed(parts.buckets.nameOf(id))) parts.feedLosses.found();
}

/**
 * Called when a partition has unreadable records whose keys are unknown, so that any of its keys may be lost. This node
 * then reports none of them as absent until it has merged the partition from the other owners again (I27).
 */
export function foundUnreadable(parts: Parts, partition: number): void {
  parts.environment.log("error", "records that cannot be read", { partition });
  parts.journal.loseStates();
  parts.boot.retireActors();
  parts.rebalancing.transfers.resync(partition);
  parts.feedLosses.found();
}

/**
 * Called when this node's data directory turns out to be an old copy, but the node keeps running. It may lack any write
 * or vote from before the copy was restored. So it neither votes nor reports a key as absent until it has merged each
 * partition from the other owners (I1533). `witness` is the member that revealed this.
 */
export function foundMissingWrites(parts: Parts, witness: string): void {
  const { log, identity } = parts.environment;
  const event = "this data directory may lack writes from before it was put back; merging them from the other members";
  log("warn", event, { witness });
  parts.journal.loseStates();
  for (let partition = 0; partition < identity.partitions; partition++) parts.rebalancing.transfers.resync(partition);
  parts.feedLosses.found();
}
