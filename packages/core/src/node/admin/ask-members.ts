/**
 * Sends a request to several members, to collect their responses for a report. This node responds to it like any other.
 */
import type { Task } from "../../base/task.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Gathered, Peers } from "../rpc/peers.js";
import { gather } from "../rpc/waits.js";

export interface Members {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
}

export function allNames({ membership }: Members): string[] {
  return membership.memberTable.members().map(({ name }) => name);
}

/**
 * The names of this node and all members that seem alive. Reports ask only these, so that they do not wait for members
 * that are down.
 */
export function reachable(members: Members): string[] {
  return allNames(members).filter((name) => name === members.environment.self || members.membership.seemsAlive(name));
}

export function* askMembers(
  { environment, peers }: Members,
  names: readonly string[],
  message: Message,
  timeoutMs: number,
  answerSelf: (answer: (reply: Message) => void) => void,
): Task<Gathered> {
  return yield* gather(peers, names, message, environment.clock.monotonicMs() + timeoutMs, answerSelf);
}
