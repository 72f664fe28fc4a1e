/** Counters of a node's work on strongly consistent keys, since the node started. */
export interface ConsensusStats {
  /**
   * How often this node has become the proposer of a partition. `takeovers` counts the cases in which it replaced
   * another proposer.
   */
  terms: number;
  takeovers: number;
  /**
   * This node's attempts to become a proposer, and its proposals, that failed because an owner had promised a higher
   * term.
   */
  outranked: number;
  /**
   * How many states this node has proposed. `readRounds` counts how often it first had to read the key from a majority.
   */
  rounds: number;
  readRounds: number;
  /** Operations that had to wait for an earlier round of their key. */
  contended: number;
  conditionsFailed: number;
  /** Reads that had to go to the proposer, because the owners' responses did not show which state is chosen. */
  writeBacks: number;
  /**
   * Retries that were recognized by the first attempt's receipt, and got that attempt's result. `unsettled` counts the
   * retries that failed with `outcome-unknown`: no receipt was found, but one may have been dropped from the journal.
   */
  repeats: number;
  unsettled: number;
}
