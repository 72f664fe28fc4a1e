/**
 * The validated configuration of a node. This file must import no types of other libraries, such as zod, because the
 * programs that embed a node with `open` compile against it, and would then need those types too.
 */
import type { LogLevel } from "@kvorum/core";
import type { Address } from "./address.js";
import type { Engine } from "./engine.js";

export type LogFormat = "text" | "json";

/** The settings with which a node runs, whether from `kvorum start` or from `open`. Times are in milliseconds. */
export interface NodeConfig {
  readonly name: string;
  readonly data: string;
  readonly zone: string;
  /** Moves a member that has already joined its cluster to the failure domain `zone` (`--change-zone`). */
  readonly changesZone?: boolean;
  /**
   * The member's share of the data, relative to the others. A new member gets the default if this is not set. An
   * existing one keeps the weight that it has, unless `changesWeight` is set.
   */
  readonly weight?: number;
  /** Changes the weight of a member that has already joined its cluster to `weight` (`--change-weight`). */
  readonly changesWeight?: boolean;
  readonly http: Address;
  readonly listen: Address;
  /** The address of the DynamoDB API. Without it, that API is not served. */
  readonly dynamodb?: Address;
  /**
   * What the operator declares to provide outside of Kvorum: encrypted disks, or backups. The DynamoDB API then accepts
   * and reports the table settings for encryption and for point-in-time recovery.
   */
  readonly dynamodbProvided?: readonly ("encryption" | "recovery")[];
  /** The AWS account id in ARNs. Without it, one is derived from the cluster's id. */
  readonly dynamodbAccount?: string;
  /** The peer address that this node tells the other members. Undefined to tell them the one that it listens on. */
  readonly advertise: Address | undefined;
  readonly httpAdvertise: Address | undefined;
  readonly seeds: readonly Address[];
  /**
   * Host names by which HTTP clients may address this node besides its own, such as that of a load balancer. To prevent
   * DNS rebinding, the node refuses a request whose `Host` is an unknown name that anyone could have registered in the
   * DNS.
   */
  readonly httpHosts: readonly string[];
  /** The origins, such as `https://app.example`, whose web pages may send HTTP requests to this node (CORS). */
  readonly corsOrigins: readonly string[];
  /**
   * The number of partitions in the ring. It is set when a cluster is bootstrapped, to the default if this is
   * undefined. A node that joins ignores it, and a restart fails if it differs from the cluster's number.
   */
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  /**
   * Turns on authentication with tokens. Once one node has started with this, it applies to the whole cluster
   * permanently.
   */
  readonly auth: boolean;
  /** The directory with this node's TLS certificate. Undefined to run without TLS. */
  readonly tls: string | undefined;
  readonly tlsOptional: boolean;
  /**
   * Lets the node start although other machines could use it without a token, or read its traffic. It also lets the
   * node's links connect to other machines without TLS.
   */
  readonly insecure: boolean;
  readonly joinToken: string | undefined;
  readonly newAdminToken: boolean;
  readonly engine: Engine;
  readonly gossipIntervalMs: number;
  readonly antiEntropyIntervalMs: number;
  readonly handoffIntervalMs: number;
  readonly hintTtlMs: number;
  readonly slowRequestMs: number;
  /**
   * After the node is told to stop, or when it is about to leave its cluster, it keeps serving until clients have sent
   * no HTTP request for this long, so that they can move to other nodes. Health checks and the like do not count. If
   * requests keep coming, the wait ends after ten times as long.
   */
  readonly drainMs: number;
  readonly logFormat: LogFormat;
  readonly logLevel: LogLevel;
  readonly reapIntervalMs: number;
  readonly messageLifeMs: number;
  /**
   * How long the node keeps, for people to restore, the values that were overwritten under last-write-wins, and the
   * conflicting values of documents that a write has discarded without its writer having seen them. 0 turns that off.
   */
  readonly lwwHistoryMs: number;
  /**
   * The memory budget of all caches and buffers. Undefined to derive it from the container's limit or the machine's
   * memory.
   */
  readonly memoryBytes?: number | undefined;
  /**
   * The memory for the sorted index, which serves ranges, listings and secondary indexes. If it is set, it overrides
   * that index's share of `memoryBytes`.
   */
  readonly orderBytes?: number | undefined;
  readonly requestTimeoutMs: number;
  readonly valueBytesMax: number;
  readonly siblingsMax: number;
  readonly siblingsBytesMax: number;
  readonly hints: boolean;
  readonly readRepair: boolean;
  readonly antiEntropy: boolean;
}
