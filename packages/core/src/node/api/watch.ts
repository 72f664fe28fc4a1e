/**
 * The interface through which the APIs watch keys. An API requests one page of changes after another, each with the
 * cursor of the previous page.
 */
import type { Outcome } from "../../base/failure.js";
import type { Hangup } from "../../ports/hangup.js";
import type { ClientWatch, ClientWatched } from "../../wire/watch-messages.js";

export type WatchQuery = Omit<ClientWatch, "kind">;

export interface WatchApi {
  /**
   * Responds with the changes after the query's cursor, as soon as there are any (long polling). The cursor may come
   * from any node, and stays valid after a failure. `hangup` cancels the wait. The method validates its input.
   */
  watch(query: WatchQuery, reply: (outcome: Outcome<ClientWatched>) => void, hangup?: Hangup): void;
}

export interface WatchStats {
  /** Watchers that wait for a page from this node. */
  watchers: number;
  /** The memory used by this node's own change notifications, and by its copies of other members' notifications. */
  bufferBytes: number;
  changesSent: number;
  reads: number;
  resets: number;
}
