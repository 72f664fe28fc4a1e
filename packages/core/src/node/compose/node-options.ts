/**
 * What a node is built from: its ports, the metadata that was read from the data directory at startup, and the
 * functions of its APIs.
 */
import type { Journal } from "../../receipts/journal.js";
import type { KeyFunction } from "../api/functions.js";
import type { Network } from "../../ports/network.js";
import type { QueuedHint } from "../../replication/hint-queue.js";
import type { IndexesOf } from "../api/ranges.js";
import type { Promises } from "../consensus/promises.js";
import type { RecorderOf } from "../api/streams.js";
import type { SyncedPartitions } from "../rebalancing/synced-partitions.js";
import type { Tick, TickMark } from "../../wire/start-messages.js";
import type { Environment } from "../environment.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import type { AddressRecord } from "../membership/members/original-addresses.js";
import type { FoundMarks } from "../order/build-marks.js";
import type { Checkpoints } from "../rebalancing/checkpoints.js";
import type { DismissClients } from "../rebalancing/departure.js";
import type { BootRecord } from "../replica/actors.js";
import type { BucketTags } from "../replica/bucket-tags.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import type { FoundNotes } from "../tombstones/note-blocks.js";

export interface NodeOptions {
  readonly environment: Environment;
  readonly storage: WatchedStorage;
  readonly network: Network;
  readonly indexesOf: IndexesOf | undefined;
  readonly functions: readonly KeyFunction[];
  readonly recorderOf: RecorderOf | undefined;
  readonly isFromRelease02?: boolean | undefined;
  /**
   * The metadata record that counts how often the node has started. It includes this start, and is already on disk. A
   * node that is started from a copy of the data directory would reach the same count, so the field `start` has a
   * random number that tells the two apart.
   */
  readonly boot: BootRecord;
  /**
   * The last *tick* of each of this node's earlier runs. A tick is a counter that a node advances as it writes, so that
   * other members can detect an old copy of its disk. `witnessed` has the ticks that this node remembers of other
   * members, by instance ID.
   */
  readonly ticks: readonly Tick[];
  readonly witnessed: Map<number, readonly TickMark[]>;
  readonly start: number;
  readonly addresses: AddressRecord;
  readonly facts: FactStore;
  readonly assignments: AssignmentTable;
  readonly checkpoints: Checkpoints;
  readonly synced: SyncedPartitions;
  readonly tags: BucketTags;
  readonly journal: Journal;
  readonly marks: FoundMarks;
  readonly promises: Promises;
  /** The hints that are on disk. */
  readonly hints: readonly QueuedHint[];
  readonly notes: FoundNotes;
  readonly dismissClients: DismissClients | undefined;
  /** Called when the node has left the cluster, so that the process may end. */
  readonly onDeparted: () => void;
  /** Called when the node cannot continue. `reason` is text for people. */
  readonly onFatal: (kind: "storage" | "identity" | "copy", reason: string) => void;
}
