/**
 * Sends a follower's requests to the members of this cluster. A request to this member itself is handled locally,
 * through the same interface.
 */
import { fail } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { waitFor, type Cancel, type Task } from "../../base/task.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";

export interface MemberCallsOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly storage: { readonly isBacklogged: boolean };
}

export type Answer = (reply: Message) => void;

/** How long a request for a change feed that has nothing new waits for a change. */
export const FEED_WAIT_MS = 1_000;

export class MemberCalls<Request extends Message> {
  constructor(
    readonly options: MemberCallsOptions,
    /** Handles a request of a member, which may be this one. */
    readonly handle: (request: Request, from: string, answer: Answer) => void,
  ) {}

  isUp(member: string): boolean {
    return member === this.options.environment.self || this.options.membership.seemsOf(member) !== "down";
  }

  ask(
    member: string,
    request: Request,
    done: (reply: Message | NoReply) => void,
    timeoutMs = limits.requestTimeoutMs + FEED_WAIT_MS,
  ): Cancel | void {
    const { environment, peers, storage } = this.options;
    if (!this.isUp(member)) return done({ kind: "unsent" });
    if (member === environment.self && request.kind === "link-store" && storage.isBacklogged)
      return done({ kind: "busy" });
    const untilMs = environment.clock.monotonicMs() + timeoutMs;
    const own = (answer: Answer): void => this.handle(request, member, answer);
    return peers.gather([member], request, untilMs, own, (replies) => done(replies.get(member) as Message | NoReply));
  }

  /** Like {@link ask}, for a task. `what` tells operators what the task is waiting for. */
  reply(member: string, request: Request, timeoutMs?: number, what?: string): Task<Message | NoReply> {
    return waitFor(what, (done) => this.ask(member, request, done, timeoutMs));
  }
}

/** Creates a failure response. The requester puts this member's name before `why`, as in "n2 is starting". */
export function refusal(why: string): Message {
  return { kind: "failed", failure: fail("overloaded", why).failure };
}

export const DISK_FULL = refusal("can't write to its disk");

/** Describes, for a follower's status, why a member's response is not the expected one. */
export function problemOf(member: string, reply: Message | NoReply): string {
  return `${member} ${reply.kind === "failed" ? reply.failure.detail : "does not answer"}`;
}
