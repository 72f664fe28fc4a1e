/** The requests that change something. If one has reached a node and gets no answer, its effect is `unknown` (SPEC, I73). */
import { isWrite, type Message, type Operation } from "@kvorum/core/client";

/** What decides whether a request writes. A node in the same process gets no whole message. */
export type RequestKind =
  | { readonly kind: "transact"; readonly operations: readonly Operation[] }
  | { readonly kind: Exclude<Message["kind"], "transact"> };

export function mayWrite(request: RequestKind): boolean {
  if (request.kind === "transact") return request.operations.some(isWrite);
  const { kind } = request;
  return kind === "put" || kind === "client-puts" || kind === "client-set-bucket" || kind === "client-delete-bucket";
}

/** Whether two members may get the request at the same time. A watch waits on purpose, and a transaction with a key leaves a record. */
export function isHedgeable(message: Message): boolean {
  if (message.kind === "transact" && message.idempotencyKey !== undefined) return false;
  return message.kind !== "client-watch" && !mayWrite(message);
}
