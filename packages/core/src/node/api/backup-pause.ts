/**
 * Lets a cluster backup briefly pause the writes that span several keys, so that the snapshots of all members are
 * consistent with each other although they are taken at different times (I487).
 */
import type { Failure } from "../../base/failure.js";

/**
 * A write, or a group of writes, that must not begin while a cluster backup has paused this node, such as the commit of
 * a transaction. The function must call `ended` once its writes have received their responses, because a new pause
 * waits for that.
 */
export type PausableStep = (ended: () => void) => void;

/**
 * While a cluster backup takes its snapshots, nodes hold back writes that span several keys, such as the commit of a
 * transaction. This limits how long such a write waits for that pause to end, because its client waits only until its
 * own deadline.
 */
export interface Patience {
  readonly untilMs: number;
  /**
   * Called if the backup's pause lasts beyond `untilMs`. The write that was waiting for the pause to end then never
   * runs.
   */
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
