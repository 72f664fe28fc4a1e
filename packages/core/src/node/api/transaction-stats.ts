/** What a node counts of transactions, since its start. */
export interface TransactionStats {
  /** Transactions that this node has coordinated: with all conditions met, and with one that failed. */
  committed: number;
  refused: number;
  /** Transactions and single writes that waited for another transaction, and those that gave up at the end of their time. */
  waits: number;
  conflicts: number;
  /** Attempts that this node has aborted because an older transaction or write needed their keys. */
  wounds: number;
  /** Attempts that this node has aborted or finished because their coordinator was silent. */
  takeovers: number;
}
