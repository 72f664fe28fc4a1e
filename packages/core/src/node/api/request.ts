/**
 * The object that represents one client request from its arrival to its response, and that all steps share. It contains
 * what is determined once for a request (the key's owners, the deadline, the origin), and records what happens, for the
 * request's trace.
 */
import { assert } from "../../base/assert.js";
import type { FailureCode } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Placement } from "../../ring/placement.js";
import type { Trace, TracedAnswer, TracedHint, TracedQuestion } from "../../base/trace.js";

/**
 * The API through which a request arrived. `client` is a client on the peer port, and `member` another node that has
 * forwarded the request. `node` means that this node made the request itself, for example to build a list of keys.
 */
export type RequestSource = "http" | "dynamodb" | "client" | "websocket" | "embedded" | "member" | "node";

/**
 * Whether a request from this source arrived in a frame of the peer protocol, in which case its response is encoded as
 * soon as it is ready.
 */
export function isInFrame(via: RequestSource): boolean {
  return via === "client" || via === "websocket" || via === "member";
}

/** Where a request comes from, how much time it has, and what its response should contain. */
export interface RequestOptions {
  readonly via: RequestSource;
  /** How many milliseconds remain for the request. */
  readonly timeoutMs: number;
  /** Whether the response should contain the request's {@link Trace}. */
  readonly explain?: boolean;
  /** The ID under which the request appears in the log. */
  readonly requestId?: string | undefined;
  /** Who sent the request, for the log: the name of a token, a program or a member. */
  readonly caller?: string | undefined;
  /** Signals that the client has disconnected. A read is then canceled, but a write is always completed. */
  readonly hangup?: Hangup | undefined;
  /**
   * For a transaction: whether an earlier request with the same idempotency key may have committed. If so, the node
   * must not report a failure as having had no effect. A client that does its own retries leaves this out, because it
   * can work out itself whether one of its earlier attempts may have taken effect.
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
  /** When the call was sent, on the monotonic clock. */
  readonly askedAtMs: number;
  /** When the member responded, or when this node stopped waiting for it; 0 until then. */
  endedAtMs: number;
  answer: TracedAnswer;
  /** Set if the reply counted towards a quorum. */
  isCounted?: true;
}

/**
 * A function that is called at the start of each read and write. It may return a function, which gets the request's
 * trace when the request has ended.
 */
export type RequestObserver = (request: Request) => ((trace: Trace) => void) | undefined;

export class Request {
  /** All calls that this request has made to members, in the order in which they were made. */
  readonly calls: CallRecord[] = [];
  /** The kind of request. It is set when the request is passed to the node. */
  operation: "get" | "put" | "patch" | "delete" = "get";
  /**
   * False for a write whose response cannot include a causal context, so that the node can skip the work of encoding
   * and authenticating one.
   */
  wantsContext = true;
  /** When the response was ready, on the monotonic clock; 0 until then. */
  answeredAtMs = 0;
  failure: FailureCode | undefined;
  requestId: string | undefined;
  caller: string | undefined;
  hangup: Hangup | undefined;
  onTrace: ReturnType<RequestObserver>;
  /**
   * The owners that received a read repair; undefined if none did. Likewise, `hints` lists the hints that were stored.
   */
  repaired: string[] | undefined;
  hints: TracedHint[] | undefined;
  /** If the request was forwarded: the trace that its coordinator returned. */
  passedOn: Trace | undefined;

  /**
   * How many parts of the request are still running. The client's response counts as one part until it is sent. So does
   * each quorum read or write that the request has started, which may go on after the response, for example for read
   * repair. The request is over at 0.
   */
  #open = 1;

  constructor(
    readonly key: KeyId,
    /** The owners of the key when the request arrived. Replaced if a reply contains a newer assignment. */
    public placement: Placement,
    readonly via: RequestSource,
    readonly startedAtMs: number,
    readonly deadlineAtMs: number,
    /** If the request has no response by this time, it counts as slow and is written to the log. */
    readonly slowAtMs: number,
    readonly isExplained: boolean,
    /**
     * Called once, when the response has been sent and all quorum reads and writes that the request has started have
     * ended. Those may go on after the response, for example for read repair.
     */
    readonly onOver: (request: Request) => void,
  ) {}

  /**
   * Whether the request's trace will be used. It will if the client has asked for it, if the node's tracing hook (a
   * {@link RequestObserver}) has, or if the request is slow and will be logged.
   */
  isTold(nowMs: number): boolean {
    return this.isExplained || this.onTrace !== undefined || nowMs >= this.slowAtMs;
  }

  /**
   * Records, for the request's trace, that the responses of these members formed a quorum. It is called whenever a
   * quorum is complete, so twice for a request that reads before it writes, such as a delete. If a member was asked
   * first for the key's digest and then for its state, the later response is the one that is recorded.
   */
  count(members: readonly string[]): void {
    for (const member of members) {
      const reply = this.calls.findLast((call) => call.member === member && call.endedAtMs > 0);
      if (reply !== undefined) reply.isCounted = true;
    }
  }

  /** Whether this request is a read whose client has disconnected. */
  get isCancelled(): boolean {
    return this.hangup?.hasHappened === true;
  }

  /**
   * Registers a part of the request, such as a read or a write, which may go on after the response has been sent. The
   * request is over when each `enter` has had its `leave`.
   */
  enter(): void {
    this.#open++;
  }

  /**
   * Ends a part of the request that `enter` has registered, or the response itself. The request is over when no part is
   * left.
   */
  leave(): void {
    assert(this.#open > 0, "a part of a request ends once");
    if (--this.#open === 0) this.onOver(this);
  }
}
