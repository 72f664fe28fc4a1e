/**
 * The clock port: the core's only source of time. In production it uses Node's clocks, in the simulator a virtual clock
 * for each node.
 */

export interface Clock {
  /** Milliseconds on a clock that never goes backwards; used for deadlines and intervals. */
  monotonicMs(): number;
  /**
   * Milliseconds since the epoch. A machine's clock may jump or be wrong, so a node's parts use the time that the
   * cluster agrees on instead (node/membership/clock/cluster-clock.ts).
   */
  wallMs(): number;
  /**
   * Whether the wall clock always shows the same time. That is so for a node that is started only to read a backup, so
   * that no value expires meanwhile. The node then uses this time as it is, and does not check it against other
   * members' clocks.
   */
  readonly isStopped?: boolean;
  /**
   * Whether a test may move the wall clock forward. A node then treats a jump ahead as time that has really passed, and
   * not as a faulty clock.
   */
  readonly mayLeap?: boolean;
  /** Calls `run` once after `delayMs`. Returns a function that cancels the call. */
  after(delayMs: number, run: () => void): () => void;
}
