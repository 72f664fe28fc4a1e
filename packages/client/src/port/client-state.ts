/**
 * The state that all buckets, sessions and editors of one client share. The client's innermost transport creates it,
 * and the transports that wrap that one expose the same object.
 */
import { OpenEditors } from "./open-editors.js";
import { YjsBuckets } from "./yjs-buckets.js";

export class ClientState {
  readonly editors = new OpenEditors();
  readonly yjsBuckets = new YjsBuckets();
  /**
   * The client's storage on the device (`LocalData`), for cached documents and unsent changes, if the client has the
   * option `offline`. Only `close` is declared here, because this layer must not import the offline code, and only has
   * to close that storage.
   */
  local: { close(): Promise<void> } | undefined;
}
