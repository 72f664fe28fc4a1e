/**
 * Lets a cluster backup briefly pause the writes that span several keys, so that the snapshots of all members are
 * consistent with each other although they are taken at different times (I487).
 */
import type { Failure } from "../../base/failure.js";

/**
 * Work that must wait during a backup's pause. It must call `ended` once the writes that it sent have received their
 * responses.
 */
export type PausableStep = (ended: () => void) => void;

/**
 * Limits how long a step of a client's request waits for a backup's pause to end, because the client itself waits only
 * until its deadline.
 */
export interface Patience {
  readonly untilMs: number;
  /** Called instead of the step if the pause lasts beyond `untilMs`. */
  readonly giveUp: (failure: Failure) => void;
}

export interface BackupPauseApi {
  /**
   * Begins a pause with the given name. During it, this node holds back transaction commits, stream pages and changes
   * to tables. `done` is called when all such writes that were already sent have received their responses, or when the
   * pause is over. The pause ends by itself after `limits.backupPauseMs`.
   */
  begin(name: string, done: () => void): void;
  /** Ends the pause with this name. Returns false if it had already ended. */
  end(name: string): boolean;
  /** Runs the step at once if this node is not paused for a backup, and otherwise when all pauses have ended. */
  run(step: PausableStep, patience?: Patience): void;
}
