/**
 * Hedged requests for pages: asks one member for its part of a page, and lets the caller ask others if that member is
 * slow.
 */
import type { Message } from "../../wire/messages.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { CallDone } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";

interface HedgingParts {
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly slowMembers: Pick<SlowMembers, "whenBehind" | "judge">;
}

/**
 * A page is overdue after this time, even without a verdict on its member. That may respond to pings but need many
 * slow steps for a page, or may have lost its verdict when it seemed down.
 */
const OVERDUE_MS = 200;

/**
 * Sends a request to a member, and passes the response to `done`. If the member falls behind or the response is overdue,
 * and the budget for hedged reads allows it, `hedge` is called so that the caller can ask further members. The returned
 * function cancels the request, after which neither callback is called.
 */
export function askHedging(
  { peers, slowMembers }: HedgingParts,
  member: string,
  message: Message,
  timeoutMs: number,
  done: CallDone,
  hedge: () => void,
): () => void {
  slowMembers.judge.countRead();
  const unwatch = slowMembers.whenBehind(member, () => slowMembers.judge.takeHedge() && hedge(), OVERDUE_MS);
  const requestId = peers.ask(member, message, timeoutMs, (reply) => {
    unwatch();
    done(reply);
  });
  return () => {
    unwatch();
    peers.abandon(requestId);
  };
}
