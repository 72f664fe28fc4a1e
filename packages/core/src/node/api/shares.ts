/** How an API keeps the user of a grant within that user's share of the node (decision 93). Other callers never come here. */
import type { Caller } from "../../access/rights.js";
import type { Outcome } from "../../base/failure.js";
import type { Hangup } from "../../ports/hangup.js";
import type { ClientWatched } from "../../wire/watch-messages.js";
import type { WatchApi, WatchQuery } from "./watch.js";

type Reply<T> = (outcome: Outcome<T>) => void;

/** What a node has a limited number of, with its name for people. */
export const pools = {
  "peer-connections": "connections to the peer port",
  "web-connections": "lasting connections to the HTTP port",
  "http-requests": "open HTTP requests",
  "http-watches": "watches over HTTP",
  watches: "watches",
} as const;
export type Pool = keyof typeof pools;

/** What a user can run out of. `requests`: the time or the room to wait for a turn. `writes`: the grant's `writesPerSecond`. */
export type Share = Pool | "requests" | "writes";

/** What a request asks of the node. */
export interface Demand {
  /** How many keys it writes or deletes. */
  readonly writes: number;
  /** Its work: 1 for each key that it names, and {@link PAGE_WEIGHT} for a page of a list. */
  readonly weight: number;
  /** The size of its values. */
  readonly bytes: number;
  /** Whether those are in a frame, whose memory no other budget counts while it waits. */
  readonly isInFrame?: boolean;
  readonly timeoutMs: number;
  /** A request that still waits is dropped when this happens. */
  readonly hangup?: Hangup | undefined;
}

export const PAGE_WEIGHT = 4;

export interface Shares {
  /** Takes one of the `placesMax` places of a pool, until the returned function is called. */
  hold(user: Caller, pool: Pool, placesMax: number): Outcome<() => void>;
  /** Calls `run` when it is the request's turn, or refuses it within its timeout. The turn lasts until `run` has answered. */
  inTurn<T>(user: Caller, demand: Demand, reply: Reply<T>, run: (reply: Reply<T>, waitedMs: number) => void): void;
  /** Asks `watches` for a page, if the watch has a place. It keeps that from one page to the next. */
  watch(user: Caller, watches: WatchApi, query: WatchQuery, reply: Reply<ClientWatched>, hangup?: Hangup): void;
}

export interface ShareStats {
  /** The users that this node has an account for. */
  readonly users: number;
  readonly waiting: number;
  readonly delayed: number;
  readonly refused: Readonly<Record<Share, number>>;
}
