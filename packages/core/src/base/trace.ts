/** The path of one request through the cluster. It is returned for `?explain=true`, and logged for slow requests. */

/** The message under which a slow request is logged. Each such log line also has the request's trace. */
export const SLOW_REQUEST = "slow request";

/**
 * What a member was asked to do: send its state or a digest of it, store a state, store one with a hint for an owner,
 * or coordinate the request.
 */
export const tracedQuestions = ["state", "digest", "store", "hint", "coordinate"] as const;

/**
 * A member's response to a call in a request's trace. `none`: it did not respond in time. `unreachable`: there was no
 * connection, or it was lost. `moved`: it has a newer assignment of the partition, so the new owners were asked
 * instead.
 */
export const tracedAnswers = [
  ...(["state", "digest", "absent", "unknown", "durable", "full", "failed", "refused"] as const),
  ...(["done", "moved", "unreachable", "none"] as const),
] as const;

export type TracedQuestion = (typeof tracedQuestions)[number];
export type TracedAnswer = (typeof tracedAnswers)[number];

/** One call to a member. Times are in milliseconds since the asking node received the request. */
export interface TracedCall {
  readonly node: string;
  readonly role: "primary" | "fallback";
  /** For a fallback: the owner in whose place it stores the write. */
  readonly for?: string | undefined;
  readonly asked: TracedQuestion;
  readonly askedMs: number;
  /** When the response arrived. Null if none did, and `gaveUpMs` then says when the node stopped waiting. */
  readonly answeredMs: number | null;
  readonly gaveUpMs?: number | undefined;
  readonly answer: TracedAnswer;
  /** Whether the reply counted towards the quorum. */
  readonly counted: boolean;
}

/**
 * A hint that the write has left: `for` is the owner that missed the write, and `on` is the member that will deliver
 * it.
 */
export interface TracedHint {
  readonly for: string;
  readonly on: string;
}

export interface Trace {
  readonly coordinator: string;
  /** The node that received the request from the client and forwarded it; undefined if the coordinator received it itself. */
  readonly passedOnBy?: string | undefined;
  readonly partition: number;
  readonly preferenceList: readonly string[];
  /**
   * When the quorum was reached or became impossible, in milliseconds since the request arrived. Without
   * `?explain=true`, the client would have got its response at this time.
   */
  readonly answeredMs: number;
  readonly replicas: readonly TracedCall[];
  /** The members that received a read repair after the quorum was reached. */
  readonly repaired: readonly string[];
  readonly hints: readonly TracedHint[];
}
