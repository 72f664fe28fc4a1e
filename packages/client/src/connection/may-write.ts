/**
 * Tells which requests may change data. If such a request has reached a node and gets no response, its effect is
 * `unknown` (I73).
 */
import { isBulk, isWrite, type Message } from "@kvorum/core/client";

export function mayWrite(request: Message): boolean {
  if (request.kind === "transact") return request.operations.some(isWrite);
  if (request.kind === "client-query") return isBulk(request.action);
  const { kind } = request;
  return kind === "put" || kind === "client-puts" || kind === "delete-subscription" || changesBucket(request);
}

export function changesBucket({ kind }: Message): boolean {
  return kind === "client-set-bucket" || kind === "client-delete-bucket";
}

/**
 * Whether a member may hold the request until it has changes to report (a long poll). A late response to such a request
 * does not mean that the member is slow.
 */
export function isLongPoll({ kind }: Message): boolean {
  return kind === "client-watch" || kind === "work-on-subscription";
}

/**
 * Whether the request may be sent to two members at the same time (hedged). Writes may not. Reads may, with two
 * exceptions: a long poll is slow on purpose, and a transaction with an idempotency key stores a transaction record
 * even if it only reads.
 */
export function isHedgeable(message: Message): boolean {
  if (message.kind === "transact" && message.idempotencyKey !== undefined) return false;
  return !isLongPoll(message) && !mayWrite(message);
}
