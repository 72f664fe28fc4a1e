/**
 * What an editor needs of the offline store, the storage on the user's device (such as IndexedDB) in which its unsaved
 * changes survive a reload. offline/on-device.ts implements it.
 */
import type { ReadResult } from "../base/results/read-result.js";

/** Stands for the cluster of changes that another user of the device may have made. No cluster has this ID. */
export const DISPUTED = "disputed";

export interface EditorDevice {
  /** Set once the client has turned out to have opened another user's data, which the editor must not show. */
  readonly closure: Error | undefined;
  /**
   * How many of the editor's changes (calls of `set` or `remove`, counted from the first) the offline store has, so
   * that they would survive a reload.
   */
  readonly kept: number;
  /**
   * False once the offline store has been erased, as at sign-out. This editor then writes nothing more to it. From then
   * on, the user's unsaved changes are only in memory.
   */
  readonly isActive: boolean;
  /**
   * Whether the last write of the editor's unsent changes to the offline store has failed, and the older entry there
   * could not be marked as outdated either. If the editor saved its changes to the cluster now, that entry would not
   * say so, and the next editor would send them again after a reload.
   */
  readonly isBehind: boolean;
  readonly error: Error | undefined;
  /**
   * Loads the cached copy of the document from the offline store, and continues from an entry of unsent changes to it,
   * if there is one. The editor of a list's item, and one that only sends changes in the background, load nothing: they
   * continue from the entry that their creator has given them, if any.
   */
  open(): Promise<void>;
  /**
   * Writes the editor's unsaved changes to the offline store, or removes them there once all are saved. Resolves when
   * that has succeeded or failed, and a failure is reported in `error`.
   */
  keep(): Promise<void>;
  /**
   * Caches a state of the document in the offline store, so that it can be shown while the cluster is unreachable. It
   * does nothing for the editor of a list's item, or one that only sends changes in the background, because the code
   * that has created such an editor caches the state.
   */
  keepCopy(read: ReadResult): void;
  /**
   * The ID of the cluster that `read` came from, if that is known. A state from the offline store may come from another
   * cluster than the one that the client reaches now.
   */
  clusterOf(read: ReadResult): string | undefined;
  /**
   * Call it before a save, so that changes are not written in the wrong user's name.
   * @throws KvorumError if one user has made the unsaved changes, and the client is now signed in as another.
   */
  checkUser(): void;
  /**
   * Removes the offline store's entries of unsent changes to this document that are damaged or in an unknown format. It
   * does nothing for the item of a list editor, because the list removes those entries.
   */
  discardUnreadable(): void;
  /**
   * Emits a warning that this editor, which is closed, cannot send its changes because of `error`. The error would
   * otherwise go unnoticed, because a program does not read a closed editor's `error` property.
   */
  warn(error: Error): void;
  /**
   * Call it when the editor has ended. While it runs, an editor writes its cached copy of the document again whenever
   * the browser clears the offline store, and this call ends that.
   */
  close(): void;
}
