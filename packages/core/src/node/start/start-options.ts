/** What a node needs to start, and the callbacks that report the result. */
import type { Primitives } from "../../base/primitives.js";
import type { Rng } from "../../base/rng.js";
import type { KeyFunction } from "../api/functions.js";
import type { Clock } from "../../ports/clock.js";
import type { Faults } from "../../ports/faults.js";
import type { Network } from "../../ports/network.js";
import type { Storage } from "../../ports/storage.js";
import type { TableNames } from "../access/access.js";
import type { IndexesOf } from "../api/ranges.js";
import type { AdvertisedAddresses, NodeSettings } from "../api/settings.js";
import type { RecorderOf } from "../api/streams.js";
import type { Hmac } from "../access/grants.js";
import type { Log } from "../environment.js";
import type { Node } from "../node.js";
import type { DismissClients } from "../rebalancing/departure.js";

/** How a node proves who it is, and whether its cluster asks others to. */
export interface AccessOptions {
  /** From now on the whole cluster asks for credentials. */
  readonly isWanted: boolean;
  /** The token with which an empty node joins. */
  readonly joinToken: string | undefined;
  /** The key by which members know each other, as it was kept. It is not in the store, so that no backup contains it. */
  readonly memberKey: Uint8Array | undefined;
  /** `done` is called when the key is on disk, or could not be written. */
  readonly keepMemberKey: (key: Uint8Array, done: (isKept: boolean) => void) => void;
  /** For grants and their keys. */
  readonly hmac: Hmac;
}

export interface StartOptions {
  readonly primitives: Primitives;
  /** The APIs' own functions on registers. Any member may have to run them, so all must have the same. */
  readonly functions?: readonly KeyFunction[];
  /** Says which buckets have a stream. */
  readonly recorderOf?: RecorderOf;
  /** Whether release 0.2 or an earlier one was the last to use the data folder. */
  readonly isFromRelease02?: boolean;
  readonly tables?: TableNames;
  readonly clock: Clock;
  /** Random numbers for all purposes except secrets and ids, which come from `entropy`. */
  readonly rng: Rng;
  /** Returns this many random bytes of cryptographic quality. */
  readonly entropy: (count: number) => Uint8Array;
  readonly storage: Storage;
  readonly network: Network;
  readonly log: Log;
  /** Counts faults for the metrics and the log; undefined if only the node itself reports them. */
  readonly faults?: Faults;
  /** Must be the same function on all members. Without it, no bucket has an index. */
  readonly indexesOf?: IndexesOf;
  readonly name: string;
  readonly settings: NodeSettings;
  /** Undefined in the simulator: its members prove nothing. */
  readonly access?: AccessOptions;
  /** Q and N for a new cluster; undefined for the defaults. */
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  /**
   * Called when the node exists. The caller opens its addresses and passes them to `begin`. From then on the node takes
   * part in the cluster.
   */
  readonly onNode: (node: Node, begin: (whereabouts: AdvertisedAddresses) => void) => void;
  /** Called when a leaving node has handed over its data. It serves requests until its clients have gone. */
  readonly dismissClients?: DismissClients | undefined;
  /** Called when the node has left the cluster on request, and the other members have its data. */
  readonly onDeparted?: () => void;
  /**
   * Called when the node cannot start or continue. `config`: the settings contradict the data folder or the cluster.
   * `folder`: this data folder must not be used. `storage`: the disk failed. `identity`: the cluster does not accept
   * this member. `copy`: another process runs as the same member, or was started later; `reinstate` allows the folder
   * again.
   */
  readonly onFatal: (kind: "config" | "folder" | "storage" | "identity" | "copy", reason: string) => void;
}
