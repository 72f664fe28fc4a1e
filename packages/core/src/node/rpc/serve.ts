/** Runs a request as a task of a scope. If the scope stops first, the caller still gets an answer (I933). */
import { fail, type Effect, type Outcome } from "../../base/failure.js";
import type { Scope } from "../../base/scope.js";
import type { Task } from "../../base/task.js";

export const STOPPING = fail("stopping", "this node is stopping; ask another node");
const CUT_OFF = fail(
  "stopping",
  "this node has stopped before the change was confirmed; ask another node whether it applies",
  "unknown",
);

/** `effect`: what the request may have done if it is cut off. A stop does not recall its writes. */
export function serve<T>(
  scope: Scope,
  task: Task<Outcome<T>>,
  reply: (outcome: Outcome<T>) => void,
  effect: Effect = "none",
): void {
  if (scope.isStopped) return reply(STOPPING);
  function* answered(): Task<Outcome<T>> {
    try {
      return yield* task;
    } finally {
      if (scope.isStopped) reply(effect === "none" ? STOPPING : CUT_OFF);
    }
  }
  scope.start(answered(), reply);
}
