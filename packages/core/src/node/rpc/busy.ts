/**
 * Recognises members that were reached but are overloaded. The client then gets `overloaded`, which says when to try
 * again, and not `quorum-not-met`.
 */
import { fail, type Effect } from "../../base/failure.js";
import type { Message } from "../../wire/messages.js";
import type { NoReply } from "./calls.js";

const RETRY_AFTER_MS = 1_000;

/**
 * Whether a call has failed because of overload: the other member, or this node's send queue to it, had no room for the
 * request or its response.
 */
export function isBusy(reply: Message | NoReply): boolean {
  return reply.kind === "busy" || (reply.kind === "failed" && reply.failure.code === "overloaded");
}

export function tooBusy(count: number, effect: Effect): ReturnType<typeof fail> {
  const detail = `too many bytes wait to be exchanged with ${count} of the key's replicas; try again shortly`;
  return fail("overloaded", detail, effect, { retryAfterMs: RETRY_AFTER_MS });
}
