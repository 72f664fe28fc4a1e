/**
 * A member that has not heard of a table, a bucket's kind or a token may only have missed its creation. So it hears a
 * majority before it says that there is none (I520).
 */
import { fail, type Outcome } from "../../base/failure.js";
import type { Scope } from "../../base/scope.js";
import { first, sleep, waitFor, type Task } from "../../base/task.js";
import { majority } from "../../quorum/needed.js";
import type { Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { CatchUp } from "../membership/catch-up.js";
import type { Membership } from "../membership/membership.js";
import type { AdminQuorum } from "./admin-quorum.js";

export interface ConfirmationsOptions {
  readonly environment: Environment;
  readonly catchUp: CatchUp;
  readonly membership: Membership;
  readonly scope: Scope;
  readonly quorum: AdminQuorum;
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
    return !catchUp.isDone() || !membership.seesMajority();
  }

  *confirm(timeoutMs: number): Task<Outcome<true>> {
    const { catchUp, membership } = this.#options;
    if (catchUp.isDone() && !this.#areMost((name) => membership.seemsOf(name) !== "down")) return UNHEARD;
    return yield* first(this.#giveUpAfter(timeoutMs), this.#nextExchange());
  }

  *#giveUpAfter(timeoutMs: number): Task<Outcome<true>> {
    yield* sleep(this.#options.environment.clock, timeoutMs, undefined);
    return UNHEARD;
  }

  #nextExchange(): Task<Outcome<true>> {
    return waitFor("a majority to tell its changes", (done) => {
      this.#waiting.add(done);
      if (!this.#isRunning) this.#options.scope.start(this.#exchangeWhileAwaited());
      return () => void this.#waiting.delete(done);
    });
  }

  *#exchangeWhileAwaited(): Task {
    this.#isRunning = true;
    while (this.#waiting.size > 0) {
      const served = [...this.#waiting];
      const outcome = yield* this.#options.quorum.hearMajority();
      for (const answer of served) if (this.#waiting.delete(answer)) answer(outcome.ok ? outcome : UNHEARD);
    }
    this.#isRunning = false;
  }

  #areMost(counts: (name: string) => boolean): boolean {
    const { environment, membership } = this.#options;
    const members = membership.memberTable.members();
    return members.filter(({ name }) => name === environment.self || counts(name)).length >= majority(members.length);
  }
}
