/**
 * Per-user limits: lets an API keep each user who authenticates with a grant within a fair share of the node (decision
 * 93). Callers without a grant are not limited here.
 */
import type { Caller } from "../../access/rights.js";
import type { Outcome } from "../../base/failure.js";
import type { Hangup } from "../../ports/hangup.js";
import type { ClientWatched } from "../../wire/watch-messages.js";
import type { WatchApi, WatchQuery } from "./watch.js";

type Reply<T> = (outcome: Outcome<T>) => void;

/** The resources of which a node has a limited number (*pools*), each with its human-readable name. */
export const pools = {
  "peer-connections": "connections to the peer port",
  "web-connections": "lasting connections to the HTTP port",
  "http-requests": "open HTTP requests",
  "http-watches": "watches over HTTP",
  watches: "watches",
} as const;
export type Pool = keyof typeof pools;

/**
 * Names a per-user limit for which a request can be refused:
 *
 * - one of the {@link pools}, such as connections or watches, if the user holds too many of those;
 * - `requests`, if a request finds no room in the user's queue, or waits there too long;
 * - `writes`, if the user exceeds the `writesPerSecond` of their grant.
 */
export type Share = Pool | "requests" | "writes";

/** The resources that one request needs, which are charged to its user's share of the node. */
export interface Demand {
  /** How many keys the request writes or deletes. */
  readonly writes: number;
  /** An estimate of the request's work: 1 for each key that it names, and {@link PAGE_WEIGHT} for a page of a list. */
  readonly weight: number;
  /** The total size of the values in the request. */
  readonly bytes: number;
  /**
   * Whether the request arrived in a frame of the peer protocol, which stays in memory while the request waits in its
   * user's queue. That memory must be counted here, because no other budget of the node counts it.
   */
  readonly isInFrame?: boolean;
  readonly timeoutMs: number;
  /** Signals that the client has disconnected. A request that is still queued is then dropped. */
  readonly hangup?: Hangup | undefined;
}

export const PAGE_WEIGHT = 4;

export interface Shares {
  /**
   * Reserves one unit of a limited resource (`pool`), such as a connection or a watch, for the user. The node has
   * `placesMax` units for all users together. Fails if this user may have no more of them. The returned function frees
   * the unit.
   */
  hold(user: Caller, pool: Pool, placesMax: number): Outcome<() => void>;
  /**
   * Queues a user's request, and calls `run` when the request may start. If it cannot start within its timeout, it is
   * refused. The request counts as running until `run` has called its `reply`.
   */
  inTurn<T>(user: Caller, demand: Demand, reply: Reply<T>, run: (reply: Reply<T>, waitedMs: number) => void): void;
  /**
   * Requests the next page of changes for a user's watch from `watches`, unless the user has too many watches. A watch
   * counts against that limit between two pages too.
   */
  watch(user: Caller, watches: WatchApi, query: WatchQuery, reply: Reply<ClientWatched>, hangup?: Hangup): void;
}

export interface ShareStats {
  /** The number of users whose use of this node is currently tracked. */
  readonly users: number;
  readonly waiting: number;
  readonly delayed: number;
  readonly refused: Readonly<Record<Share, number>>;
}
