/** Clients' reads and writes of one register. Neither ever shows its client a transaction's intent. */
import { fail, ok, type Failure } from "../../base/failure.js";
import type { Answer, Seen } from "../../consensus/operation.js";
import type { Reply } from "../api/api.js";
import type { CallRecord, Request } from "../api/request.js";
import type { PendingOperation } from "./pending-operation.js";
import type { Registers } from "./registers.js";

export type Done = Extract<Answer, { kind: "done" }>;

/** Unlike a refusal, this never leaves a receipt, so the caller may try another argument under the same name. */
const DECLINED = fail("condition-failed", "the key is not as this operation expects it");

/** A linearizable read of what is committed. */
export function readCommitted(registers: Registers, request: Request, reply: Reply<Seen>): void {
  const { key, deadlineAtMs } = request;
  registers.readKey(key, deadlineAtMs, callsOf(request), (outcome) => {
    if (!outcome.ok || outcome.value.content.intent === undefined) return reply(outcome);
    registers.intents.view(key.id, outcome.value, deadlineAtMs, reply);
  });
}

/** A write that meets an intent has it resolved, and runs again. */
export function runPastIntents(
  registers: Registers,
  pending: PendingOperation,
  reply: Reply<Done>,
  blockedAtMs?: number,
): void {
  const { intents, stats } = registers;
  const failed = (failure: Failure): void => reply({ ok: false, failure });
  pending.run((outcome) => {
    if (!outcome.ok) return reply(outcome);
    const answer = outcome.value;
    if (answer.kind === "done") return reply(ok(answer));
    if (answer.kind === "shown") return reply(DECLINED);
    if (answer.kind === "refused") {
      const { code } = answer.failure;
      if (code === "exists" || code === "condition-failed") stats.conditionsFailed++;
      if (code === "outcome-unknown") stats.unsettled++;
      // This refusal has left no receipt, so another attempt may still run.
      return failed(code === "clock-skew" ? pending.failed(answer.failure) : answer.failure);
    }
    const sinceMs = blockedAtMs ?? pending.parts.environment.clock.wallMs();
    intents.clear(pending.key.id, answer.seen, sinceMs, pending.deadlineAtMs, (cleared) => {
      if (cleared.ok) runPastIntents(registers, pending, reply, sinceMs);
      else failed(pending.failed({ ...cleared.failure, effect: "none" }));
    });
  });
}

/** Noting every call would slow all requests down. */
export function callsOf(request: Request): CallRecord[] | undefined {
  return request.isExplained || request.onTrace !== undefined ? request.calls : undefined;
}
