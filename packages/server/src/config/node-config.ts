/** What a node must know to run. These types import nothing but types of ours: programs that use `open` compile them. */
import type { LogLevel } from "@kvorum/core";
import type { Address } from "./address.js";
import type { Engine } from "./engine.js";

export type LogFormat = "text" | "json";

/** Everything that `runNode` needs to know. Times are in milliseconds. */
export interface NodeConfig {
  readonly name: string;
  readonly data: string;
  readonly zone: string;
  /** Move this member to `zone` if it has joined in another. */
  readonly changesZone?: boolean;
  /** Left out if not set: a new member then has the default, and any other keeps its weight. */
  readonly weight?: number;
  /** Give this member `weight` if it has joined with another. */
  readonly changesWeight?: boolean;
  readonly http: Address;
  readonly listen: Address;
  /** Where DynamoDB's API is served, if it is. */
  readonly dynamodb?: Address;
  /** The settings of tables for which the operator vouches. */
  readonly dynamodbProvided?: readonly ("encryption" | "recovery")[];
  /** The account in ARNs, if it is not made from the cluster's id. */
  readonly dynamodbAccount?: string;
  /** The address that this node tells others; undefined for the one it listens on. */
  readonly advertise: Address | undefined;
  readonly httpAdvertise: Address | undefined;
  readonly seeds: readonly Address[];
  /** Further host names by which HTTP clients may address this node. */
  readonly httpHosts: readonly string[];
  /** Origins of web pages that may use this node. */
  readonly corsOrigins: readonly string[];
  /** Undefined if not set: the node then takes the cluster's value, or the default if it founds the cluster. */
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  /** Ask for tokens. */
  readonly auth: boolean;
  /** The folder with this node's certificate; undefined for connections without TLS. */
  readonly tls: string | undefined;
  readonly tlsOptional: boolean;
  /** Other machines may use this node without tokens or TLS. */
  readonly insecure: boolean;
  readonly joinToken: string | undefined;
  readonly newAdminToken: boolean;
  readonly engine: Engine;
  readonly gossipIntervalMs: number;
  readonly antiEntropyIntervalMs: number;
  readonly handoffIntervalMs: number;
  readonly hintTtlMs: number;
  readonly slowRequestMs: number;
  /** After it was told to stop, the node goes on answering until no request has come for this long. */
  readonly drainMs: number;
  readonly logFormat: LogFormat;
  readonly logLevel: LogLevel;
  readonly reapIntervalMs: number;
  readonly messageLifeMs: number;
  /** How long discarded candidates, and overwritten values of last-write-wins buckets, are kept; 0: not at all. */
  readonly lwwHistoryMs: number;
  /** The budget of all caches and buffers; undefined to follow the container's limit. */
  readonly memoryBytes?: number | undefined;
  /** Replaces the order's share of it. */
  readonly orderBytes?: number | undefined;
  readonly requestTimeoutMs: number;
  readonly valueBytesMax: number;
  readonly siblingsMax: number;
  readonly siblingsBytesMax: number;
  readonly hints: boolean;
  readonly readRepair: boolean;
  readonly antiEntropy: boolean;
}
