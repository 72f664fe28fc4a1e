/** What all buckets, sessions and editors of one client share. Its innermost transport creates it, and wrappers pass it on. */
import { OpenEditors } from "./open-editors.js";
import { YjsBuckets } from "./yjs-buckets.js";

export class ClientState {
  readonly editors = new OpenEditors();
  readonly yjsBuckets = new YjsBuckets();
  /** The pairs of buckets for which a live query has warned that it reads the second without following it. */
  readonly unfollowed = new Set<string>();
  /** With the option `offline`, the client's `LocalData`. The layers below the editors only close it. */
  local: { close(): Promise<void> } | undefined;
}
