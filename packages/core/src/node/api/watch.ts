/** Watching keys, as the APIs see it: they ask for one page after the other, each with the cursor of the last. */
import type { Outcome } from "../../base/failure.js";
import type { Hangup } from "../../ports/hangup.js";
import type { ClientWatch, ClientWatched } from "../../wire/watch-messages.js";

export type WatchQuery = Omit<ClientWatch, "kind">;

export interface WatchApi {
  /**
   * Answers with the changes after the cursor, which any node may have given, as soon as there are some. Checks its input
   * itself. After a failure the same cursor is still valid. `hangup` ends the wait.
   */
  watch(query: WatchQuery, reply: (outcome: Outcome<ClientWatched>) => void, hangup?: Hangup): void;
}

export interface WatchStats {
  /** Watchers that wait for a page from this node. */
  watchers: number;
  /** The memory of this node's own notices, and of its copies of other members' notices. */
  bufferBytes: number;
  changesSent: number;
  reads: number;
  resets: number;
}
