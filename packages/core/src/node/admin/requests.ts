/**
 * Runs administrative requests as tasks. All belong to one background job, which shows operators what the oldest
 * request is waiting for.
 */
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

  /**
   * Runs a task, and passes its outcome to `reply`. `effect` says what the request may have done if a stop of the node
   * interrupts it: see {@link serve}.
   */
  run<T>(task: Task<Outcome<T>>, reply: Reply<T>, effect?: Effect): void {
    serve(this.scope, task, (outcome) => reply(this.scope.isStopped ? this.#withCause(outcome) : outcome), effect);
  }

  /**
   * Replaces the failure of an interrupted request with `storage-failed` if the node is stopping because an fsync
   * failed, so that the caller learns the cause (I73).
   */
  #withCause<T>(outcome: Outcome<T>): Outcome<T> {
    const cause = this.intake.refusal();
    if (outcome.ok || cause?.ok !== false || cause.failure.code !== "storage-failed") return outcome;
    return { ok: false, failure: { ...cause.failure, effect: outcome.failure.effect } };
  }

  /** Runs a task that changes the cluster, unless this node is stopping or has left. */
  change<T>(task: Task<Outcome<T>>, reply: Reply<T>): void {
    const refusal = this.intake.refusal();
    if (refusal === undefined) this.run(task, reply, "unknown");
    else reply(refusal);
  }

  /**
   * Like {@link run}, but counts the request as in flight, so that a graceful stop waits for it. The request is refused
   * if the node no longer accepts any, for example because it is stopping, has left the cluster, or its store has
   * failed.
   */
  take<T>(task: Task<Outcome<T>>, reply: Reply<T>, effect?: Effect): void {
    const answer = this.intake.enter(reply);
    if (answer !== undefined) this.run(task, answer, effect);
  }
}
