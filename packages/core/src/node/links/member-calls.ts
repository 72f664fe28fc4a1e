/**
 * Sends a link's requests to the members of this cluster. A request to this member itself is handled locally, through
 * the same interface.
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import type { Cancel } from "../../base/task.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";
import type { CopyService } from "./copy-service.js";
import type { FeedService } from "./feed-service.js";
import { FEED_WAIT_MS } from "./own-feed.js";

export type LinkRequest = MessageOf<"link-feed" | "link-copies" | "link-store">;

export interface MemberCallsOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly feedService: FeedService;
  readonly copyService: CopyService;
  readonly storage: { readonly isBacklogged: boolean; readonly isStartUnrecorded: boolean };
}

export class MemberCalls {
  constructor(readonly options: MemberCallsOptions) {}

  isUp(member: string): boolean {
    return member === this.options.environment.self || this.options.membership.seemsOf(member) !== "down";
  }

  ask(member: string, request: LinkRequest, done: (reply: Message | NoReply) => void): Cancel | void {
    const { environment, peers, storage } = this.options;
    if (!this.isUp(member)) return done({ kind: "unsent" });
    if (member === environment.self && request.kind === "link-store" && storage.isBacklogged)
      return done({ kind: "busy" });
    const untilMs = environment.clock.monotonicMs() + limits.requestTimeoutMs + FEED_WAIT_MS;
    const own = (answer: (reply: Message) => void): void => this.handle(request, member, answer);
    return peers.gather([member], request, untilMs, own, (replies) => done(replies.get(member) as Message | NoReply));
  }

  handle(request: LinkRequest, from: string, answer: (reply: Message) => void): void {
    const { scope, feedService, copyService } = this.options;
    if (request.kind === "link-feed") feedService.handle(request, answer);
    else
      scope.start(
        request.kind === "link-copies" ? copyService.show(request) : copyService.store(request, from),
        answer,
      );
  }
}

/** Describes, for the link's status, why a member's response is not the expected one. */
export function problemOf(member: string, reply: Message | NoReply): string {
  return `${member} ${reply.kind === "failed" ? reply.failure.detail : "does not answer"}`;
}
