/**
 * A read that asks for a quorum, and falls back to a single replica if no quorum responds in time. So it succeeds on
 * both sides of a network partition (I470).
 */
import type { Outcome } from "../../../base/failure.js";
import { limits } from "../../../base/limits.js";
import type { Reply } from "../../api/api.js";
import { Request } from "../../api/request.js";
import type { FunctionParts } from "../collaborators.js";

export function livingOwners({ self, membership }: FunctionParts, { placement }: Request): string[] {
  return placement.all.filter((name) => name === self || membership.seemsAlive(name));
}

export function isUnreached(outcome: Outcome<unknown>): boolean {
  return !outcome.ok && outcome.failure.code === "quorum-not-met";
}

export function readQuorumOrOne<T>(
  node: FunctionParts,
  request: Request,
  read: (request: Request, r: "quorum" | "one", reply: Reply<T>) => void,
  done: (outcome: Outcome<T>, r: "quorum" | "one") => void,
): void {
  const { key, placement, via, deadlineAtMs, slowAtMs } = request;
  const readOne = (): void => read(request, "one", (outcome) => done(outcome, "one"));
  if (2 * livingOwners(node, request).length <= placement.all.length) return readOne();
  const nowMs = node.clock.monotonicMs();
  const untilMs = nowMs + Math.min(limits.quorumWaitMs, (deadlineAtMs - nowMs) / 2);
  const brief = new Request(key, placement, via, nowMs, untilMs, slowAtMs, false, () => request.leave());
  brief.hangup = request.hangup;
  brief.operation = request.operation;
  request.enter();
  read(brief, "quorum", (outcome) => {
    request.calls.push(...brief.calls);
    request.placement = brief.placement;
    if (isUnreached(outcome)) readOne();
    else done(outcome, "quorum");
    brief.leave();
  });
}
