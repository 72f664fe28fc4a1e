/** How a backup of the cluster makes its members' snapshots fit together (I487). */
export interface BackupPauseApi {
  /**
   * Holds back the commits of transactions and the pages of streams that this node would write. `done` is called when those
   * that it has sent are answered, or when the pause is over. It ends by itself after `limits.backupPauseMs`.
   */
  begin(name: string, done: () => void): void;
  /** False if the pause had ended already. */
  end(name: string): boolean;
}
