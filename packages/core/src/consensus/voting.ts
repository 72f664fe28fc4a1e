/**
 * How a replica responds to a candidate that wants to become the proposer, and to a proposer. A replica keeps one
 * *promise* for the whole partition: the highest term that it has seen. If it agrees to a request, it raises its
 * promise to that term, and responds once the promise is on disk.
 */
import { compareBallots, compareTerms, type Ballot, type Term } from "./ballot.js";

/**
 * A replica's response to a consensus request:
 * - `agreed`: it accepts the request.
 * - `fenced`: the request's term is from another epoch than the replica's own, so the two may disagree about who the
 *   replicas are.
 * - `outranked`: the replica has promised a higher term, or has a state with a higher ballot.
 */
export type Verdict = "agreed" | "fenced" | "outranked";

/** A replica's consensus state for one partition. `promise` is the highest term that it has agreed to. */
export interface Standing {
  /** The version number of the partition's list of replicas, as this replica knows it. */
  readonly epoch: number;
  readonly promise: Term;
}

/**
 * Decides how this replica responds to a replica that asks to become the proposer for `term` (Paxos's prepare). A term
 * equal to this replica's promise is rejected, because it may have been promised to a different would-be proposer.
 */
export function judgePrepare({ epoch, promise }: Standing, term: Term): Verdict {
  if (term.epoch !== epoch) return "fenced";
  return compareTerms(term, promise) > 0 ? "agreed" : "outranked";
}

/**
 * Decides a proposer's request to read a key's state, which it sends before its first proposal for that key in its
 * term.
 */
export function judgeReadRound({ epoch, promise }: Standing, term: Term): Verdict {
  if (term.epoch !== epoch) return "fenced";
  return compareTerms(term, promise) >= 0 ? "agreed" : "outranked";
}

/**
 * Decides a proposer's request to store a new state with the ballot `proposed` (Paxos's accept). `held` is the ballot
 * of the state that this replica has for the key.
 */
export function judgeAccept(standing: Standing, held: Ballot, proposed: Ballot): Verdict {
  const verdict = judgeReadRound(standing, proposed);
  return verdict === "agreed" && compareBallots(proposed, held) < 0 ? "outranked" : verdict;
}
