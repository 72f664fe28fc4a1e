/** What a call sends, and with which options. */
import type { Message } from "@kvorum/core/client";
import type { RequestTrace } from "../port/trace.js";

/** The message to send, where to route it, and how to recognize its response. */
export interface CallRequest<T> {
  readonly message: Message;
  /**
   * The partition of the request's key, or `ANY_PARTITION` if any member will do. Over TCP, the router prefers that
   * partition's owners to other members.
   */
  readonly partition: number;
  /**
   * For a put or delete of an eventually consistent key, other than a document write: a hash of the key. Writes with
   * the same hash that overlap in time go to the same member if possible (`OverlappingWrites`). A write that is meant
   * to replace this client's earlier ones could become their sibling at a member that has not received them yet.
   */
  readonly writtenKey?: number | undefined;
  /**
   * Whether the request should go to the first available owner in the partition's preference list, however busy that
   * owner is. That owner is usually the partition's proposer, to which the others would forward the request. For
   * example, writes of documents and of strongly consistent keys set this, and so do the reads that begin their
   * updates. Transactions and watches set it to keep going to one member. It has no effect if the client connects to
   * URLs.
   */
  readonly isForProposer?: boolean;
  /**
   * Whether the request reads or writes a document. Over TCP, the router then prefers the first owner that is connected
   * and not slow, because that one normally writes the partition's documents.
   */
  readonly isOfDocument?: boolean | undefined;
  /**
   * Whether the request may be sent again although an earlier attempt may have arrived (I72). That is so for reads, for
   * writes with an idempotency key, and for requests that manage buckets and subscriptions.
   */
  readonly isRepeatable: boolean;
  /**
   * Converts the response into the call's result. Returns undefined if `message` is not a valid response to this
   * request.
   */
  accept(message: Message): T | undefined;
}

/** A request (`question`) with its options, and the trace in which the call notes its member and its retries. */
export interface Asked<T> {
  readonly question: CallRequest<T>;
  readonly timeoutMs: number;
  /**
   * The longest that the whole call may take. Within this limit, `timeoutMs` is extended by the time that a slow
   * network takes, and by the time that the request is held back in the client. If this is missing or less than
   * `timeoutMs`, the call gets no extension.
   */
  readonly limitMs?: number | undefined;
  /**
   * If a read has had no response for this long, it is also sent to a second member (a hedged read). Without this
   * option, a read may still be hedged if its member is found to be slower than the others.
   */
  readonly hedgeMs?: number | undefined;
  readonly isImpatient?: boolean | undefined;
  readonly isUrgent?: boolean | undefined;
  readonly trace: Pick<RequestTrace, "target" | "retries" | "hedged"> | undefined;
}

/**
 * Returns a put's message marked as a possible retry, so that the coordinator looks for an earlier attempt instead of
 * applying the write twice. Any message other than a put or delete with an idempotency key is returned unchanged.
 *
 * The result also has the time since the first attempt began: the age in `message` (0 for a first attempt) plus
 * `afterMs`. It has none if `message` is a retry of unknown age. A strongly consistent key drops old receipts, and uses
 * that time to tell whether the first attempt's receipt could be among the dropped ones.
 */
export function repeated(message: Message, afterMs: number): Message {
  if (message.kind !== "put" || message.operation === undefined) return message;
  const { maybeRetry, ageMs: before = maybeRetry ? undefined : 0 } = message.operation;
  const ageMs = before === undefined ? undefined : Math.ceil(before + afterMs);
  return { ...message, operation: { ...message.operation, maybeRetry: true, ageMs } };
}
