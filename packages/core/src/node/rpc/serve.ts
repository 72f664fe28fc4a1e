/**
 * Runs a request as a task that is cancelled when the node stops. In that case the caller still gets a response, with
 * the error `stopping` (I933).
 */
import { fail, type Effect, type Outcome } from "../../base/failure.js";
import type { Scope } from "../../base/scope.js";
import type { Task } from "../../base/task.js";

export const STOPPING = fail("stopping", "this node is stopping; ask another node");
const CUT_OFF = fail(
  "stopping",
  "this node has stopped before the change was confirmed; ask another node whether it applies",
  "unknown",
);

/**
 * Runs `task` in `scope`, and passes its result to `reply`. If the scope stops first, `reply` gets the error
 * `stopping`. `effect` says whether the request may have taken effect in that case, since a stop does not undo the
 * task's writes.
 */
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
