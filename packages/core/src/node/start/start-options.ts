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

/** How a node authenticates to other members, and whether its cluster requires authentication. */
export interface AccessOptions {
  /** If true, the whole cluster requires credentials from now on. */
  readonly isWanted: boolean;
  /** The token with which a node with an empty data directory joins the cluster. */
  readonly joinToken: string | undefined;
  /**
   * The shared key with which members authenticate to each other, if this node has stored one. It is kept outside the
   * store, so that no backup contains it.
   */
  readonly memberKey: Uint8Array | undefined;
  /**
   * Stores the shared key with which members authenticate to each other. `done` gets true when the key is on disk, or
   * false if it could not be written.
   */
  readonly keepMemberKey: (key: Uint8Array, done: (isKept: boolean) => void) => void;
  /** The HMAC function for users' grants, and for the keys that sign them. */
  readonly hmac: Hmac;
}

export interface StartOptions {
  readonly primitives: Primitives;
  /**
   * The functions that the APIs run on keys. Any member may have to run them, so all members must have the same ones.
   */
  readonly functions?: readonly KeyFunction[];
  /** Tells which buckets have a change stream, and how their changes become stream records. */
  readonly recorderOf?: RecorderOf;
  /** Whether the data directory was last used by release 0.2 or an earlier one. */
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
  /**
   * The object that counts faults, such as a full disk, for the metrics and the log. Pass one if code outside the node
   * reports faults too. Otherwise the node creates its own.
   */
  readonly faults?: Faults;
  /**
   * Defines the indexes of buckets that have none in their settings, such as the DynamoDB API's tables. It must be the
   * same function on all members.
   */
  readonly indexesOf?: IndexesOf;
  readonly name: string;
  readonly settings: NodeSettings;
  /** Undefined in the simulator, whose members do not authenticate. */
  readonly access?: AccessOptions;
  /**
   * The number of partitions (Q) for a new cluster, and in `replicas` the number of replicas (N). Undefined means the
   * default.
   */
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  /**
   * Called when the node has been created. The caller must start listening, and pass its addresses to `begin`. From
   * then on the node takes part in the cluster.
   */
  readonly onNode: (node: Node, begin: (whereabouts: AdvertisedAddresses) => void) => void;
  /**
   * Called when a leaving node has handed over its data, to send its clients to other nodes. The node keeps serving
   * requests until they have gone.
   */
  readonly dismissClients?: DismissClients | undefined;
  /** Called when the node has left the cluster on request, and the other members have its data. */
  readonly onDeparted?: () => void;
  /**
   * Called when the node cannot start or continue. The kinds are:
   *
   * - `config`: the settings contradict the data directory or the cluster.
   * - `folder`: this data directory must not be used.
   * - `storage`: the disk has failed.
   * - `identity`: the cluster does not accept this member.
   * - `copy`: another process runs as the same member, or was started later from a copy.
   *
   * The operator's command `kvorum reinstate` makes a directory usable again after `copy`, and after `folder` if the
   * cause is that a part of the store was lost.
   */
  readonly onFatal: (kind: "config" | "folder" | "storage" | "identity" | "copy", reason: string) => void;
}
