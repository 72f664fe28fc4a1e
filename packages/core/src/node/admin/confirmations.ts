/**
 * A member that does not know a table, a bucket's kind or a token may just have missed its creation. So before it tells
 * a client that there is none, it exchanges facts with a majority of the members (I520).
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
  /**
   * The callers that wait for an exchange of facts with a majority. They share the next exchange, not the running one,
   * which may have begun before the change that they are asking about.
   */
  readonly #waiting = new Set<Reply<true>>();
  #isRunning = false;

  constructor(options: ConfirmationsOptions) {
    this.#options = options;
  }

  /**
   * Whether this member may have missed administrative changes, such as a new table or token, because it is still
   * catching up after a start or a pause, or sees no majority of the members. This is a guess, for decisions that
   * cannot wait until a majority has been asked. When a network partition isolates this member, the result stays false
   * until the failure detector notices it.
   */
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
