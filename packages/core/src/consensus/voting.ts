/**
 * What an owner answers to a candidate or a proposer. It has one promise for the whole partition: the highest term that
 * it has seen. An owner that agrees raises its promise to the term, and answers when that is on its disk.
 */
import { compareBallots, compareTerms, type Ballot, type Term } from "./ballot.js";

/**
 * - `agreed`
 * - `fenced`: the term belongs to another assignment than the owner's, so the two may not mean the same majorities.
 * - `outranked`: the owner has promised a higher term, or holds a higher ballot.
 */
export type Verdict = "agreed" | "fenced" | "outranked";

/** What an owner knows of a partition. */
export interface Standing {
  /** Of its assignment. */
  readonly epoch: number;
  readonly promise: Term;
}

/** A candidate asks for a term. An equal one is refused, because it was promised to another candidate. */
export function judgePrepare({ epoch, promise }: Standing, term: Term): Verdict {
  if (term.epoch !== epoch) return "fenced";
  return compareTerms(term, promise) > 0 ? "agreed" : "outranked";
}

/** The winner of a term asks for the state of a key, before its first proposal for it. */
export function judgeReadRound({ epoch, promise }: Standing, term: Term): Verdict {
  if (term.epoch !== epoch) return "fenced";
  return compareTerms(term, promise) >= 0 ? "agreed" : "outranked";
}

/** The winner of a term proposes a state. `held`: the ballot of the state that the owner has of the key. */
export function judgeAccept(standing: Standing, held: Ballot, proposed: Ballot): Verdict {
  const verdict = judgeReadRound(standing, proposed);
  return verdict === "agreed" && compareBallots(proposed, held) < 0 ? "outranked" : verdict;
}
