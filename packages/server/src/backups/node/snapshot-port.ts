/** The interface through which the HTTP server takes snapshots of the node's data folder. */
import type { Readable } from "node:stream";

export interface Resuming {
  readonly name: string;
  readonly offset: number;
}

/** A stretch of a file. The pieces of one file follow each other from its start. */
export interface HeldPiece {
  readonly name: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** What the reader has from an earlier backup. */
export interface Held {
  /** The ids of closed files. */
  readonly have: readonly string[];
  /** Of the other files. */
  readonly pieces?: readonly HeldPiece[] | undefined;
}

export interface Snapshot {
  readonly kind: "snapshot";
  /** The length of the whole snapshot. The stream begins at the offset that was asked for. */
  readonly bytes: number;
  readonly stream: Readable;
  /** Ends the stream and deletes the snapshot: a named one after a while, unless the reader has asked for its end. */
  discard(): Promise<void>;
}

export interface Snapshots {
  /**
   * Takes a snapshot. There is only one at a time: `busy` means that another one is still being sent. The bytes that are
   * `held` are left out. `gone`: the snapshot of which the reader has a part was deleted.
   * With `cut`, it is the snapshot that this node took for that cut, or `gone`.
   */
  take(
    held?: Held,
    resuming?: Resuming,
    cut?: number,
  ): Promise<
    | Snapshot
    | { readonly kind: "busy" }
    | { readonly kind: "gone" }
    | { readonly kind: "failed"; readonly reason: string }
  >;
}
