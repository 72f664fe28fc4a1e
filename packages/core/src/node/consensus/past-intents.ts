/**
 * Runs clients' reads and writes of a single register. Both deal with a transaction's intent (pending write) on the
 * key, so that the client never sees one.
 */
import { fail, ok, type Failure } from "../../base/failure.js";
import type { Answer, Seen } from "../../consensus/operation.js";
import { NO_REGISTER } from "../../consensus/register.js";
import { SHOW } from "../../consensus/transactions/record-functions.js";
import type { Reply } from "../api/api.js";
import type { CallRecord, Request } from "../api/request.js";
import type { HeldValues } from "./api.js";
import type { PendingOperation } from "./pending-operation.js";
import type { Registers } from "./registers.js";

export type Done = Extract<Answer, { kind: "done" }>;

/**
 * An operation's function can decide not to write, and only return the register's current content (an answer of the
 * kind `shown`). The caller then gets this failure.
 *
 * A function can also refuse with an error. That is stored in a receipt, so that retries get the same error. This
 * failure leaves no receipt, so the caller may try again with another argument and the same idempotency key.
 */
const DECLINED = fail("condition-failed", "the key is not as this operation expects it");

/**
 * Reads a register linearizably. If a transaction has an intent on it, the result is the old value until that
 * transaction has committed, and the new value afterwards.
 */
export function readCommitted(registers: Registers, request: Request, reply: Reply<Seen>): void {
  const { key, deadlineAtMs } = request;
  registers.readKey(key, deadlineAtMs, callsOf(request), (outcome) => {
    if (!outcome.ok || outcome.value.content.intent === undefined) return reply(outcome);
    registers.intents.view(key.id, outcome.value, deadlineAtMs, reply);
  });
}

/**
 * Like {@link readCommitted}, but a value that may have expired, by a clock that may be wrong, counts as present. Other
 * reads of such a value fail with `clock-skew`.
 */
export function readLastWritten(registers: Registers, { key, deadlineAtMs }: Request, reply: Reply<Seen>): void {
  registers.run(key.id, { function: SHOW, argument: undefined }, deadlineAtMs, (outcome) => {
    if (!outcome.ok) return reply(outcome);
    if (outcome.value.kind === "refused") return reply({ ok: false, failure: outcome.value.failure });
    const { seen = NO_REGISTER } = outcome.value;
    if (seen.content.intent === undefined) reply(ok(seen));
    else registers.intents.view(key.id, seen, deadlineAtMs, reply);
  });
}

/**
 * Runs a write on a register. If a transaction's intent blocks it, this waits until the intent is resolved, and runs
 * the write again. It does the same after getting a permit for unique values, which are then `held`. `blockedAtMs` is
 * the time at which the write first had to wait.
 */
export function runPastIntents(
  registers: Registers,
  pending: PendingOperation,
  reply: Reply<Done>,
  blockedAtMs?: number,
  held?: HeldValues,
): void {
  const { intents, stats } = registers;
  const failed = (failure: Failure): void => reply({ ok: false, failure });
  pending.run((outcome) => {
    held?.release(outcome.ok);
    if (!outcome.ok) return reply(outcome);
    const answer = outcome.value;
    if (answer.kind === "done") return reply(ok(answer));
    if (answer.kind === "shown") return reply(DECLINED);
    if (answer.kind === "refused") {
      const { code } = answer.failure;
      if (code === "exists" || code === "condition-failed") stats.conditionsFailed++;
      if (code === "outcome-unknown") stats.unsettled++;
      // Most refusals leave a receipt, so that every other attempt of the same write is refused too. A refusal for
      // `clock-skew` does not, so an earlier attempt may still take effect. If there was such an attempt,
      // `pending.failed` reports the effect as `unknown`.
      return failed(code === "clock-skew" ? pending.failed(answer.failure) : answer.failure);
    }
    const sinceMs = blockedAtMs ?? pending.parts.environment.clock.wallMs();
    const { key, deadlineAtMs } = pending;
    if (answer.kind === "needs-permit") {
      return registers.uniqueValues.hold({ ...answer, id: key.id, sinceMs, deadlineAtMs }, (locked) => {
        if (!locked.ok) return failed(pending.failed(locked.failure));
        pending.operation = { ...pending.operation, permit: locked.value.permit };
        runPastIntents(registers, pending, reply, sinceMs, locked.value);
      });
    }
    intents.clear(key.id, answer.seen, sinceMs, deadlineAtMs, (cleared) => {
      if (cleared.ok) runPastIntents(registers, pending, reply, sinceMs);
      else failed(pending.failed({ ...cleared.failure, effect: "none" }));
    });
  });
}

/**
 * The list in which the request's calls to other members are recorded, or undefined if nobody wants its trace.
 * Recording the calls of every request would slow all of them down.
 */
export function callsOf(request: Request): CallRecord[] | undefined {
  return request.isExplained || request.onTrace !== undefined ? request.calls : undefined;
}
