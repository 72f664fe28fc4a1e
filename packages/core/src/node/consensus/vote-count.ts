/**
 * Counts the owners' responses to one request of a proposer: for their promises, for their states of a key, or for
 * their votes. The count ends when a majority has agreed, or no majority is possible any more.
 */
import { NO_BALLOT, compareBallots, compareTerms, type Ballot, type Term } from "../../consensus/ballot.js";
import { Poll } from "../../consensus/majorities.js";
import type { Heard, Listener } from "./owners.js";
import { retryReasonOf, type RetryReason } from "./retry-reason.js";

export class VoteCount implements Listener {
  readonly #poll: Poll;
  #done: ((voteCount: VoteCount) => void) | undefined;
  /** For each member that has not agreed, the kind of its response. */
  #refusals: Map<string, Heard["kind"]> | undefined;
  /**
   * An owner refuses a proposer's request if it has promised a higher term, and names that term in its response. This
   * is the highest term that any owner has named.
   */
  outrankedBy: Term | undefined;
  /**
   * The state with the highest ballot that an owner has reported. Its `body` is empty if the requester already has that
   * state.
   */
  highest: { readonly ballot: Ballot; readonly body?: Uint8Array } = { ballot: NO_BALLOT };
  /**
   * When a proposer reads a key's state from the owners: whether one of them has responded with anything other than a
   * vote for the state that the proposer itself has.
   */
  hasLaggard = false;
  /** Called for each member that agrees, even after the outcome is decided. */
  onAgreed: ((member: string) => void) | undefined;
  /** Called for each member that has promised a higher term, while the others could still form a majority. */
  onOutranked: (() => void) | undefined;

  /**
   * `sets` are the groups of owners that must each have a majority. `done` is called once, when they all have one, or
   * when that has become impossible.
   */
  constructor(sets: readonly (readonly string[])[], done: (voteCount: VoteCount) => void) {
    this.#poll = new Poll(sets);
    this.#done = done;
  }

  /** Whether the member has neither agreed nor refused, while the outcome is still open. */
  awaits(member: string): boolean {
    const { agreed, refused } = this.#poll;
    return this.#done !== undefined && !agreed.includes(member) && !refused.includes(member);
  }

  get isWon(): boolean {
    return this.#poll.state === "won";
  }

  hear(member: string, heard: Heard): void {
    const done = this.#done;
    const agrees = this.#takes(member, heard);
    if (agrees) this.onAgreed?.(member);
    if (done === undefined) return;
    if (this.#poll.answer(member, agrees) !== "open") {
      this.#done = undefined;
      done(this);
    } else if (heard.kind === "outranked") this.onOutranked?.();
  }

  get retryReason(): RetryReason {
    return retryReasonOf([...(this.#refusals ?? [])], this.#poll.count);
  }

  #takes(member: string, heard: Heard): boolean {
    if (heard.kind === "agreed") return true;
    if (heard.kind === "vote" || heard.kind === "copy" || heard.kind === "nothing") {
      this.hasLaggard ||= heard.kind !== "vote" || heard.body.length > 0;
      if ("ballot" in heard && compareBallots(heard.ballot, this.highest.ballot) > 0) this.highest = heard;
      return true;
    }
    if (heard.kind === "outranked" && compareTerms(heard.promise, this.outrankedBy ?? NO_BALLOT) >= 0)
      this.outrankedBy = heard.promise;
    (this.#refusals ??= new Map()).set(member, heard.kind);
    return false;
  }
}
