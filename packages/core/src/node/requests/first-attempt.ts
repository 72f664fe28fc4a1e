/**
 * Searches for the first attempt of a write that a client repeats. The coordinator has already looked for it in the
 * key's current versions; this asks the owners for operations whose versions were replaced since
 * (versions/operation-memory.ts).
 */
import { limits } from "../../base/limits.js";
import { encodePast, isPast } from "../../versions/past-operation.js";
import type { Message } from "../../wire/messages.js";
import type { Request } from "../api/request.js";
import type { Gathered } from "../rpc/peers.js";
import type { RetryParts } from "./collaborators.js";

/**
 * Asks the owners for the operation, and stores the answers in this node's own memory. It stops waiting for a silent
 * owner after `fallbackAfterMs`, or half of the time that is left: the write needs the rest to find its fallbacks.
 */
export function recallFromOwners(
  node: RetryParts,
  request: Request,
  operationId: Uint8Array,
  done: () => void,
  owners = request.placement.all,
): void {
  const { clock, peers, replica } = node;
  const { key, deadlineAtMs } = request;
  const nowMs = clock.monotonicMs();
  const untilMs = nowMs + Math.min(limits.fallbackAfterMs, (deadlineAtMs - nowMs) / 2);
  const own = (answer: (reply: Message) => void): void =>
    answer({ kind: "recalled", operations: encodePast(replica.operations.find(key.hash, operationId)) });
  const take = (replies: Gathered): void => {
    for (const reply of replies.values()) {
      const isFine = reply.kind === "recalled" && isPast(reply.operations);
      if (isFine) replica.operations.remember(key.hash, reply.operations);
    }
    done();
  };
  peers.gather(owners, { kind: "recall", id: key.id, operationId }, untilMs, own, take);
}
