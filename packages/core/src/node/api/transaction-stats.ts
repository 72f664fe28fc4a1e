/** Counters of a node's work on transactions, since the node started. */
export interface TransactionStats {
  /**
   * Transactions that this node has coordinated, and that committed. `refused` counts those that it coordinated, but
   * that did not commit because a condition failed.
   */
  committed: number;
  refused: number;
  /**
   * Transactions and single writes that had to wait for another transaction. `conflicts` counts those that gave up at
   * their deadline.
   */
  waits: number;
  conflicts: number;
  /**
   * Transaction attempts that this node has aborted because an older transaction or write needed their keys
   * (wound-wait).
   */
  wounds: number;
  /** Transaction attempts that this node has aborted or finished because their coordinator seemed dead. */
  takeovers: number;
}
