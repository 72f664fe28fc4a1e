/**
 * One client request, from its arrival to its answer. All steps use this object. It contains what is determined once
 * for a request (the key's owners, the deadline, the origin), and records what happens, for the request's trace.
 */
import { assert } from "../../base/assert.js";
import type { FailureCode } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Placement } from "../../ring/placement.js";
import type { Trace, TracedAnswer, TracedHint, TracedQuestion } from "../../base/trace.js";

/**
 * How the request arrived. `client`: at the peer port. `node`: this node itself needs the answer, for example for a list
 * of keys.
 */
export type RequestSource = "http" | "dynamodb" | "client" | "websocket" | "embedded" | "member" | "node";

/** Whether the request came in a frame of the peer protocol, and its answer is encoded at once. */
export function isInFrame(via: RequestSource): boolean {
  return via === "client" || via === "websocket" || via === "member";
}

/** Where a request comes from, and how it shall be answered. */
export interface RequestOptions {
  readonly via: RequestSource;
  /** How many milliseconds remain for the request. */
  readonly timeoutMs: number;
  /** Whether the answer shall contain the request's {@link Trace}. */
  readonly explain?: boolean;
  /** The name of the request in the log. */
  readonly requestId?: string | undefined;
  /** Who has sent it, for the log: the name of a token, a program or a member. */
  readonly caller?: string | undefined;
  /** For a read: it stops when this happens. A write is always completed. */
  readonly hangup?: Hangup | undefined;
  /**
   * For a transaction: whether an earlier request with its idempotency key may have committed. A client that repeats its
   * own requests leaves this out, because it knows the effect of each.
   */
  readonly maybeRetry?: boolean;
}

/**
 * One call to a member, as it is recorded while the request runs. Traces are made from these records at the end, if
 * they are needed.
 */
export interface CallRecord {
  readonly member: string;
  readonly asked: TracedQuestion;
  /** On the monotonic clock. */
  readonly askedAtMs: number;
  /** When the member answered, or when this node stopped waiting; 0 before. */
  endedAtMs: number;
  answer: TracedAnswer;
  /** Set if the reply counted towards a quorum. */
  isCounted?: true;
}

/** Is told of each read and write when it begins. It may return a function that gets the trace when the request has ended. */
export type RequestObserver = (request: Request) => ((trace: Trace) => void) | undefined;

export class Request {
  /** All calls to members, in their order. */
  readonly calls: CallRecord[] = [];
  /** Set when the request is passed to the node. */
  operation: "get" | "put" | "patch" | "delete" = "get";
  /** False for a write whose answer has no place for a context. Then none need be sealed. */
  wantsContext = true;
  /** When the answer was known, on the monotonic clock; 0 before. */
  answeredAtMs = 0;
  failure: FailureCode | undefined;
  requestId: string | undefined;
  caller: string | undefined;
  hangup: Hangup | undefined;
  onTrace: ReturnType<RequestObserver>;
  /** Owners that received a read repair, and hints that were stored; undefined if there were none. */
  repaired: string[] | undefined;
  hints: TracedHint[] | undefined;
  /** If the request was forwarded: the trace that its coordinator returned. */
  passedOn: Trace | undefined;

  /** The number of parts of the request that have not ended: the answer, and each read and write that it needs. */
  #open = 1;

  constructor(
    readonly key: KeyId,
    /** The owners of the key when the request arrived. Replaced if a reply contains a newer assignment. */
    public placement: Placement,
    readonly via: RequestSource,
    readonly startedAtMs: number,
    readonly deadlineAtMs: number,
    /** If the request is not answered by this time, it counts as slow and is written to the log. */
    readonly slowAtMs: number,
    readonly isExplained: boolean,
    /** Called once, when all parts of the request have ended. */
    readonly onOver: (request: Request) => void,
  ) {}

  /** Whether the trace will be used: the client or an observer asked for it, or the request is slow and will be logged. */
  isTold(nowMs: number): boolean {
    return this.isExplained || this.onTrace !== undefined || nowMs >= this.slowAtMs;
  }

  /**
   * Notes whose replies formed a quorum, when it is complete. A delete and some writes have two: they read before they write. If a member was asked for its
   * digest and then for its state, the later reply counted.
   */
  count(members: readonly string[]): void {
    for (const member of members) {
      const reply = this.calls.findLast((call) => call.member === member && call.endedAtMs > 0);
      if (reply !== undefined) reply.isCounted = true;
    }
  }

  /** Whether this is a read whose client is gone. */
  get isCancelled(): boolean {
    return this.hangup?.hasHappened === true;
  }

  /** Begins a part of the request, which may last longer than the answer takes. */
  enter(): void {
    this.#open++;
  }

  /** Ends a part of the request. */
  leave(): void {
    assert(this.#open > 0, "a part of a request ends once");
    if (--this.#open === 0) this.onOver(this);
  }
}
