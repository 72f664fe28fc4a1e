/** What an editor needs of the device on which it keeps its changes. offline/on-device.ts implements it. */
import type { ReadResult } from "../base/results/read-result.js";

export interface EditorDevice {
  /** How many of the editor's changes are stored on the device. */
  readonly kept: number;
  /** False once the store has been erased. Nothing is written from then on. */
  readonly isActive: boolean;
  /**
   * Whether the device has an outdated record that would be trusted after a reload. Changes that are sent now could
   * then be sent a second time.
   */
  readonly isBehind: boolean;
  readonly error: Error | undefined;
  /** Loads the editor's local copy and unsent changes. */
  open(): Promise<void>;
  /** Writes the editor's unsaved changes, and resolves when that has succeeded or failed. */
  keep(): Promise<void>;
  /** Writes a state from the cluster as the document's local copy. */
  keepCopy(read: ReadResult): void;
  /** The ID of the cluster that a state came from, if that is known. */
  clusterOf(read: ReadResult): string | undefined;
  /** @throws KvorumError if the unsaved changes are those of another user than the client's. */
  checkUser(): void;
  /** Removes the document's records that cannot be read. */
  discardUnreadable(): void;
  /** Warns that a closed editor cannot send its changes. No program reads its `error` any more. */
  warn(error: Error): void;
  /** Call it when the editor has ended. */
  close(): void;
}
