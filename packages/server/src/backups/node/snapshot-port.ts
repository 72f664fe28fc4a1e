/** The interface through which the REST API takes snapshots of the node's data directory. */
import type { Readable } from "node:stream";

export interface Resuming {
  readonly name: string;
  readonly offset: number;
}

/**
 * A range of bytes of the member's file `name`, which the backup destination already has. It needs no offset, because a
 * file's pieces are listed in order, and follow each other from the file's start.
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
  /**
   * The byte ranges that the destination has of the files that are not in `have`, such as segments that were still
   * growing.
   */
  readonly pieces?: readonly HeldPiece[] | undefined;
}

export interface Snapshot {
  readonly kind: "snapshot";
  /**
   * The length of the snapshot's whole backup stream. `stream` is shorter when a download is resumed, since it begins
   * at the requested offset.
   */
  readonly bytes: number;
  readonly stream: Readable;
  /**
   * Ends the stream, and deletes the snapshot. A snapshot that the client has named is instead kept for a while, so
   * that the client can resume the download. That does not apply if this request was for the offset after the last
   * byte, by which the client says that it needs no more.
   */
  discard(): Promise<void>;
}

export interface Snapshots {
  /**
   * Takes a snapshot and streams it, without the bytes that the destination already has (`held`). `resuming` gives the
   * snapshot a name, or continues the download of that name at an offset. With `cut`, it streams the snapshot that this
   * node took earlier for that cut. The result is `busy` while another snapshot is being taken or sent, and `gone` if
   * the snapshot to resume, or that of the cut, was deleted.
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
