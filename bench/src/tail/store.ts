/** A store whose tail latency is measured: a cluster on this machine, its callers, and what can be done to its nodes. */
import type { Child } from "../child.js";
import type { Requests } from "./requests.js";

/** How often a store is asked whether it has recovered. These requests are load too, so they are rare. */
export const POLL_MS = 250;

export interface StoreOptions {
  readonly members: number;
  readonly records: number;
}

export interface Victim {
  readonly node: string;
  /** The number of nodes that this one stands for in the percentiles. */
  readonly weight: number;
  /** What the node is to the callers, if it differs from the others. */
  readonly role?: "leader" | "follower" | "node of the URL client" | undefined;
}

export interface Store {
  /** By the title of their rows in the table. */
  readonly callers: ReadonlyMap<string, Requests>;
  /** The node for the next turn of an event, after the `earlier` ones. Undefined if the event has had all its turns. */
  nextVictim(earlier: readonly Victim[], isLeaving: boolean): Promise<Victim | undefined>;
  processOf(node: string): Child;
  /** Starts a stopped node on its data directory, and resolves when it accepts requests. */
  start(node: string): Promise<void>;
  /** Adds a node, and resolves when it has its data. */
  join(): Promise<void>;
  /** Removes a node in order, and resolves when its process has ended. */
  leave(node: string): Promise<void>;
  /** Resolves when all nodes are healthy. */
  recovered(): Promise<void>;
  close(): Promise<void>;
}
