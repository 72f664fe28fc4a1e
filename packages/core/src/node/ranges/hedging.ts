/** Asks a member for its part of a page, and notices if it falls behind the others meanwhile. */
import type { Message } from "../../wire/messages.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { CallDone } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";

interface HedgingParts {
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly slowMembers: Pick<SlowMembers, "whenBehind" | "judge">;
}

/** `hedge` asks further members, if the budget allows that. The result ends the wait, and neither function is called after that. */
export function askHedging(
  { peers, slowMembers }: HedgingParts,
  member: string,
  message: Message,
  timeoutMs: number,
  done: CallDone,
  hedge: () => void,
): () => void {
  slowMembers.judge.countRead();
  const unwatch = slowMembers.whenBehind(member, () => {
    if (slowMembers.judge.takeHedge()) hedge();
  });
  const requestId = peers.ask(member, message, timeoutMs, (reply) => {
    unwatch();
    done(reply);
  });
  return () => {
    unwatch();
    peers.abandon(requestId);
  };
}
