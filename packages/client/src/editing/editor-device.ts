/**
 * What an editor needs of the offline store, the local storage in which its unsaved changes survive a reload.
 * offline/on-device.ts implements it.
 */
import type { ReadResult } from "../base/results/read-result.js";

export interface EditorDevice {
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
   * Whether the offline store has an outdated version of the editor's unsent changes, and could not mark it as
   * outdated. If the editor saved its changes to the cluster now, the next editor would send them again after a reload.
   */
  readonly isBehind: boolean;
  readonly error: Error | undefined;
  /**
   * Loads the cached copy of the document, and the newest entry of unsent changes to it, from the offline store. An
   * editor that has an `Attachment`, such as that of a list's item, only restores the entry that it was given.
   */
  open(): Promise<void>;
  /**
   * Writes the editor's unsaved changes to the offline store, or removes them there once all are saved. Resolves when
   * that has succeeded or failed, and a failure is reported in `error`.
   */
  keep(): Promise<void>;
  /**
   * Caches a state of the document in the offline store, so that it can be shown while the cluster is unreachable. It
   * does nothing in an editor that has an `Attachment`, such as that of a list's item, whose creator caches the state.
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
   * Emits a warning that this editor, which is closed, cannot send its changes because of `error`. It needs a warning
   * because the program no longer reads the `error` property of a closed editor.
   */
  warn(error: Error): void;
  /**
   * Call it when the editor has ended. While it runs, an editor writes its cached copy of the document again whenever
   * the browser clears the offline store, and this call ends that.
   */
  close(): void;
}
