/** The interface through which the REST API takes snapshots of the node's data directory. */
import type { Readable } from "node:stream";

export interface Resuming {
  readonly name: string;
  readonly offset: number;
}

/**
 * A range of bytes of a file that the backup destination already has. A file's pieces are consecutive, from its start.
 */
export interface HeldPiece {
  readonly name: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** What the backup destination already has from earlier backups, so that the member can leave it out. */
export interface Held {
  /** The ids of the closed files, which never change again, that the destination has completely. */
  readonly have: readonly string[];
  /** The pieces that the destination has of all other files, such as segments that were still growing. */
  readonly pieces?: readonly HeldPiece[] | undefined;
}

export interface Snapshot {
  readonly kind: "snapshot";
  /**
   * The length of the whole snapshot. `stream` is shorter when a download is resumed, since it begins at the requested
   * offset.
   */
  readonly bytes: number;
  readonly stream: Readable;
  /**
   * Ends the stream and deletes the snapshot. If the client has named the snapshot, it is kept for a while so that the
   * download can be resumed, unless the client has confirmed its end by requesting the offset after its last byte.
   */
  discard(): Promise<void>;
}

export interface Snapshots {
  /**
   * Takes a snapshot and streams it, without the bytes that are `held`. With `cut`, it streams the snapshot that this
   * node took earlier for that cut. The result is `busy` while another snapshot is being sent, and `gone` if the
   * snapshot to resume, or that of the cut, was deleted.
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
