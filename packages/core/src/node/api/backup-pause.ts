/** How a backup of the cluster makes its members' snapshots fit together (I487). */
import type { Failure } from "../../base/failure.js";

/** Calls `ended` when its writes have been answered. */
export type PausableStep = (ended: () => void) => void;

/** For a step of a request, which cannot wait for longer than its client does. */
export interface Patience {
  readonly untilMs: number;
  /** Called in place of the step. */
  readonly giveUp: (failure: Failure) => void;
}

export interface BackupPauseApi {
  /**
   * Holds back the commits of transactions, the pages of streams and the changes of tables that this node would write. `done` is
   * called when those that it has sent are answered, or when the pause is over. It ends by itself after `limits.backupPauseMs`.
   */
  begin(name: string, done: () => void): void;
  /** False if the pause had ended already. */
  end(name: string): boolean;
  /** Runs the step now, or when no backup pauses this node. */
  run(step: PausableStep, patience?: Patience): void;
}
