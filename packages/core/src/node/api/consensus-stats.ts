/** What a node counts of its work on registers, since its start. */
export interface ConsensusStats {
  /** Terms that this node has won, and those of them in which it replaced another proposer. */
  terms: number;
  takeovers: number;
  /** Prepares and proposals of this node that failed because an owner had promised a higher term. */
  outranked: number;
  /** Proposals, and those that needed a read round first. */
  rounds: number;
  readRounds: number;
  /** Operations that had to wait for an earlier round of their key. */
  contended: number;
  conditionsFailed: number;
  /** Reads that the owners' reports did not decide, so that they went to the proposer. */
  writeBacks: number;
  /** Retries that were answered from a receipt, and those whose receipt may have been dropped. */
  repeats: number;
  unsettled: number;
}
