/** Collects the owners' answers to one prepare, read round or accept, until a majority has agreed or none can. */
import { NO_BALLOT, compareBallots, compareTerms, type Ballot, type Term } from "../../consensus/ballot.js";
import { Poll } from "../../consensus/majorities.js";
import type { Heard, Listener } from "./owners.js";
import { retryReasonOf, type RetryReason } from "./retry-reason.js";

export class VoteCount implements Listener {
  readonly #poll: Poll;
  #done: ((voteCount: VoteCount) => void) | undefined;
  /** Why members have not agreed. */
  #refusals: Map<string, Heard["kind"]> | undefined;
  /** The highest promise that an owner has answered with. */
  outrankedBy: Term | undefined;
  /** The highest state that an owner has reported. Its body is empty if the asker has it. */
  highest: { readonly ballot: Ballot; readonly body?: Uint8Array } = { ballot: NO_BALLOT };
  /** Whether an owner has reported anything but a vote for the state that the asker has. */
  hasLaggard = false;
  /** Is told of each member that agrees, also after the end. */
  onAgreed: ((member: string) => void) | undefined;

  /** `done` is called once, when the poll is decided. */
  constructor(sets: readonly (readonly string[])[], done: (voteCount: VoteCount) => void) {
    this.#poll = new Poll(sets);
    this.#done = done;
  }

  get isWon(): boolean {
    return this.#poll.state === "won";
  }

  hear(member: string, heard: Heard): void {
    const done = this.#done;
    const agrees = this.#takes(member, heard);
    if (agrees) this.onAgreed?.(member);
    if (done === undefined || this.#poll.answer(member, agrees) === "open") return;
    this.#done = undefined;
    done(this);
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
