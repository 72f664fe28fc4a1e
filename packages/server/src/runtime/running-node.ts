/** What `runNode` takes, and the node that it returns. */
import type { Receive } from "@kvorum/client/internal";
import type { Access, NodeApi, Primitives } from "@kvorum/core";
import type { Address } from "../config/address.js";
import type { NodeConfig } from "../config/node-config.js";

/**
 * The configuration of a node. Without `listen`, the address of its peer port, it cannot have other members. Without
 * `http`, it does not serve the REST API.
 */
export interface RunConfig extends Omit<NodeConfig, "http" | "listen"> {
  readonly http: Address | undefined;
  readonly listen: Address | undefined;
  readonly scratch?: Scratch | undefined;
}

/**
 * The settings of a *scratch* node: a member that was restored from a backup, and runs only to be read (I970). Its data
 * has the addresses of the live cluster and of linked sites, which it must not contact, so it connects only to `peers`.
 * It deletes no expired items of DynamoDB tables.
 */
export interface Scratch {
  /** The time at which the node's wall clock stands still, so that no value expires while the backup is read. */
  readonly atMs: number;
  /**
   * The only addresses to which this node may connect: those of the other members that were restored from the same
   * backup to be read. They share this set, and each adds its own address when it starts.
   */
  readonly peers: Set<string>;
}

/** A node that accepts requests. */
export interface RunningNode {
  /** The address of the REST API, as `host:port`; empty if that API is not served. */
  readonly httpAddress: string;
  readonly peerAddress: string;
  /** The address of the DynamoDB API; undefined if it is not served. */
  readonly dynamodbAddress?: string | undefined;
  /** Whether the node serves TLS, so that its URLs begin with `https:`. */
  readonly isSecure: boolean;
  /**
   * Resolves when the node has built its sorted index, or the disk is too full for that. Until then it serves single
   * keys, but does not report that it is ready.
   */
  readonly built: Promise<void>;
  /**
   * Stops the node. If its configuration has a `drainMs` and it has not left its cluster, it first reports that it is
   * not ready, and waits for clients to go to other nodes. Then it refuses new requests, gives running ones a limited
   * time to finish, and closes everything.
   */
  stop(): Promise<void>;
  /** Resolves with the reason if the node cannot continue. */
  readonly failed: Promise<Error>;
  /**
   * Resolves when the node has left its cluster, as an operator asked, and has given its data to the others. It does
   * not stop by itself: the code that started it must call `stop`.
   */
  readonly departed: Promise<"departed">;
}

/** A running node as `runNode` returns it. A program that embeds the node calls it through `receive`, without a network. */
export interface NodeInProcess extends RunningNode, Pick<NodeApi, "cluster" | "links" | "linkAdmin"> {
  readonly receive: Receive;
  /** The node's memory budget for caches and buffers (`--memory`). */
  readonly memoryBytes: number;
  readonly access: Access;
  readonly primitives: Primitives;
}
