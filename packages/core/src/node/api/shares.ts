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
 * A limit that a user can reach: one of the pools; `requests`, if a request finds no room in the user's queue or waits
 * there too long; or `writes`, the grant's `writesPerSecond`.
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
   * Whether the request's values are in a frame of the peer protocol. No other memory budget counts that frame while
   * the request is queued.
   */
  readonly isInFrame?: boolean;
  readonly timeoutMs: number;
  /** Signals that the client has disconnected. A request that is still queued is then dropped. */
  readonly hangup?: Hangup | undefined;
}

export const PAGE_WEIGHT = 4;

export interface Shares {
  /**
   * Reserves one of a pool's `placesMax` slots for the user, or fails if the user may have no more. The returned
   * function frees the slot.
   */
  hold(user: Caller, pool: Pool, placesMax: number): Outcome<() => void>;
  /**
   * Queues a user's request, and calls `run` when the request may start. If it cannot start within its timeout, it is
   * refused. The request counts as running until `run` has called its `reply`.
   */
  inTurn<T>(user: Caller, demand: Demand, reply: Reply<T>, run: (reply: Reply<T>, waitedMs: number) => void): void;
  /**
   * Requests the next page of a watch from `watches`, if the user's limit on watches allows it. A watch keeps its slot
   * from one page to the next.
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
