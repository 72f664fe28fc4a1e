/** Where callers enter the tasks of this folder. All run in one job, which shows what the oldest request waits for. */
import type { Effect, Outcome } from "../../base/failure.js";
import type { Scope } from "../../base/scope.js";
import type { Task } from "../../base/task.js";
import type { Reply } from "../api/api.js";
import type { Intake } from "../requests/intake.js";
import { serve } from "../rpc/serve.js";

export class AdminRequests {
  constructor(
    readonly scope: Scope,
    private readonly intake: Pick<Intake, "enter" | "refusal">,
  ) {}

  /** `effect`: see {@link serve}. */
  run<T>(task: Task<Outcome<T>>, reply: Reply<T>, effect?: Effect): void {
    serve(this.scope, task, (outcome) => reply(this.scope.isStopped ? this.#withCause(outcome) : outcome), effect);
  }

  /** If a failed flush has ended the node, the caller is told that, and not only that the node stops (I73). */
  #withCause<T>(outcome: Outcome<T>): Outcome<T> {
    const cause = this.intake.refusal();
    if (outcome.ok || cause?.ok !== false || cause.failure.code !== "storage-failed") return outcome;
    return { ok: false, failure: { ...cause.failure, effect: outcome.failure.effect } };
  }

  /** Runs a change, unless this node is stopping or has left. */
  change<T>(task: Task<Outcome<T>>, reply: Reply<T>): void {
    const refusal = this.intake.refusal();
    if (refusal === undefined) this.run(task, reply, "unknown");
    else reply(refusal);
  }

  /** Also counts the request as in flight, so that an orderly stop waits for it. */
  take<T>(task: Task<Outcome<T>>, reply: Reply<T>, effect?: Effect): void {
    const answer = this.intake.enter(reply);
    if (answer !== undefined) this.run(task, answer, effect);
  }
}
