/**
 * A member that has not heard of a table, a bucket's kind or a token may only have missed its creation. So it hears a
 * majority before it says that there is none (I520).
 */
import { fail } from "../../base/failure.js";
import { majority } from "../../quorum/needed.js";
import type { Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { CatchUp } from "../membership/catch-up.js";
import type { Membership } from "../membership/membership.js";

export interface ConfirmationsOptions {
  readonly environment: Environment;
  readonly catchUp: CatchUp;
  readonly membership: Membership;
  readonly hearMajority: (reply: Reply<true>) => void;
}

const UNHEARD = fail(
  "quorum-not-met",
  "this member hears no majority, so it may have missed a new table, bucket or token; ask another member, or try again",
);

export class Confirmations {
  readonly #options: ConfirmationsOptions;
  /** They share the next exchange: the running one may have begun before the change that they ask about. */
  readonly #waiting = new Set<Reply<true>>();
  #isRunning = false;

  constructor(options: ConfirmationsOptions) {
    this.#options = options;
  }

  /** For a decision that cannot wait. It is false until the silence of the others is noticed. */
  seemsCutOff(): boolean {
    const { catchUp, membership } = this.#options;
    return !catchUp.isDone() || !this.#areMost((name) => membership.seemsAlive(name));
  }

  confirm(timeoutMs: number, reply: Reply<true>): void {
    const { environment, catchUp, membership } = this.#options;
    if (catchUp.isDone() && !this.#areMost((name) => membership.seemsOf(name) !== "down")) return reply(UNHEARD);
    let isAnswered = false;
    const answer: Reply<true> = (outcome) => {
      if (isAnswered) return;
      isAnswered = true;
      cancel();
      this.#waiting.delete(answer);
      reply(outcome);
    };
    const cancel = environment.clock.after(timeoutMs, () => answer(UNHEARD));
    this.#waiting.add(answer);
    this.#run();
  }

  #run(): void {
    if (this.#isRunning || this.#waiting.size === 0) return;
    const served = [...this.#waiting];
    this.#isRunning = true;
    this.#options.hearMajority((outcome) => {
      for (const answer of served) answer(outcome.ok ? outcome : UNHEARD);
      this.#isRunning = false;
      this.#run();
    });
  }

  #areMost(counts: (name: string) => boolean): boolean {
    const { environment, membership } = this.#options;
    const members = membership.memberTable.members();
    return members.filter(({ name }) => name === environment.self || counts(name)).length >= majority(members.length);
  }
}
