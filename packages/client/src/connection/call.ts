/**
 * One request of a client, across all its attempts. It is sent to one member after another, until one responds, the
 * deadline passes, or sending it again might apply a write twice.
 */
import {
  isGrant,
  refusalTexts,
  type Failure,
  type Message,
  type RefusalKind,
  type PutCommand,
  type SlowPeers,
} from "@kvorum/core/client";
import { knowsNoParts, laterFeatureOf } from "./earlier-release.js";
import {
  ClosedError,
  errorOf,
  KvorumError,
  OverloadedError,
  TimeoutError,
  UnreachableError,
  ValidationError,
} from "../errors.js";
import type { GrantReview } from "./grant-review.js";
import { isHedgeable, mayWrite } from "./may-write.js";
import { isPassing } from "../base/retryable.js";
import type { Member } from "./member.js";
import type { Waiter } from "./member-connection.js";
import { eitherOfTwo, type Settle } from "./settle.js";
import type { Tokens } from "./tokens.js";
import type { RequestTrace } from "../transports/trace.js";

/** The message to send, where to route it, and how to recognize its response. */
export interface CallRequest<T> {
  readonly message: Message;
  /** The owners of this partition are asked first. */
  readonly partition: number;
  /**
   * For a put or delete of an eventually consistent key: a hash of the key. Overlapping writes with the same hash go to
   * the same member (`OverlappingWrites`).
   */
  readonly writtenKey?: number | undefined;
  /**
   * Whether the request should go to the partition's first owner, which is usually its proposer, however busy that
   * owner is. Writes of registers set this, and so do the reads that begin an update.
   */
  readonly isForProposer?: boolean;
  /** Whether the request reads or writes a document. It then goes to the first owner that is connected and not slow. */
  readonly isOfDocument?: boolean | undefined;
  /**
   * Whether the request may be sent again although an earlier attempt may have arrived: true for reads, and for writes with an
   * idempotency key (I72).
   */
  readonly isRepeatable: boolean;
  /**
   * Converts the response into the call's result. Returns undefined if `message` is not a valid response to this
   * request.
   */
  accept(message: Message): T | undefined;
}

/** A request (`question`) with its options, and the trace that records which members it was sent to. */
export interface Asked<T> {
  readonly question: CallRequest<T>;
  readonly timeoutMs: number;
  /** The longest that the call may take, if a slow network makes `timeoutMs` grow. See `CallOptions.limitMs`. */
  readonly limitMs?: number | undefined;
  /**
   * If a read has had no response for this long, it is also sent to a second member (a hedged read). Without this
   * option, a read is hedged when its member is found to be slower than the others.
   */
  readonly hedgeMs?: number | undefined;
  readonly isImpatient?: boolean | undefined;
  readonly isUrgent?: boolean | undefined;
  readonly trace: Pick<RequestTrace, "target" | "retries" | "hedged"> | undefined;
}

/** The functions of the client that a call uses. */
export interface Dispatcher {
  readonly closed: boolean;
  readonly tokens: Tokens;
  readonly review: GrantReview;
  readonly slowPeers: Pick<SlowPeers, "countRead" | "takeHedge">;
  nowMs(): number;
  next(question: CallRequest<unknown>, tried: readonly Member[]): Member | undefined;
  after(delayMs: number, run: () => void): () => void;
  /** Starts a new call, which is not sent to any member in `tried`. */
  start<T>(asked: Asked<T>, settle: Settle<T>, tried: readonly Member[]): Call<T>;
  /**
   * Reports that a call begins. Returns false if it must not be sent yet, because earlier writes of its key are pending
   * at a slow member. The call's `resume` is called when they have ended.
   */
  begun(call: Call<unknown>): boolean;
  /** Reports that the request was handed to the connection to `member`. */
  taken(question: CallRequest<unknown>, member: Member): void;
  ended(call: Call<unknown>): void;
  /**
   * Reports that a member could not respond, or no longer owns the partition. The client's ring may be outdated, so it
   * soon requests a new one.
   */
  doubtRing(): void;
  /**
   * Discards the current token, and stops using the connections that were opened with it. The next request connects
   * with a new token.
   */
  renewToken(): void;
}

/**
 * How long the client waits for a response beyond the request's deadline. When the deadline passes, the member responds
 * with an error that gives the cause, and that is more useful than the client's own timeout error.
 */
const GRACE_MS = 100;
/** A timeout or a late response counts against a member only if the request has waited there for at least this long. */
const FAIR_WAIT_MS = 500;
const SIGNED_OUT =
  'the user is signed out: the token function returned "", and this cluster requires a token or a grant';

export class Call<T> implements Waiter {
  sentMs: number;
  streamBytes = 0;
  readonly latestMs: number;
  readonly #begunMs: number;
  #deadlineMs: number;
  /**
   * The value of `Tokens.generation` when the request was last sent. It shows whether the token has been replaced
   * since.
   */
  #generation = 0;
  /** Whether this call has already been repeated with a new token. */
  #hasRenewed = false;
  /**
   * The value of `Tokens.asks` when the call began. It shows whether a grant was fetched before or after that moment.
   */
  readonly #asks: number;
  /** Whether the call has been repeated with a new grant after a `forbidden` error. */
  #isReviewed = false;
  #message: Message;
  #member: Member | undefined;
  #tried: readonly Member[];
  /** Whether an earlier attempt may have reached a member. */
  #mayHaveArrived = false;
  #reasons = "";
  /** Whether every member that was asked speaks another protocol. */
  #isForeign = true;
  /** The reason that a member gave for rejecting this client's token. */
  #disbelief: string | undefined;
  /** The reason that a member gave for rejecting this client's TLS certificate. */
  #distrust: string | undefined;
  /**
   * Set if a member was skipped because its release does not support the request. This is the call's error if no other
   * member serves it.
   */
  #refusal: Pick<Failure, "code" | "detail"> | undefined;
  /** Whether a member of another cluster has rejected the connection. */
  #metOther = false;
  /** Whether a member of the client's own cluster has responded with an error. */
  #metOwn = false;
  #settled = false;
  #settle: Settle<T>;
  /** Whether this is a read that may also be sent to a second member (hedged), and has not been so far. */
  isHedged: boolean;
  /**
   * Cancels the timer for `hedgeMs`. Once the read has been sent to a second member, it ends that second attempt
   * instead.
   */
  #stopHedge: ((reason: unknown) => void) | undefined;

  /** Members in `tried` are not asked. */
  constructor(
    readonly asked: Asked<T>,
    readonly dispatcher: Dispatcher,
    settle: Settle<T>,
    tried: readonly Member[],
    nowMs: number,
  ) {
    this.#settle = settle;
    this.#tried = tried;
    this.isHedged = tried.length === 0 && isHedgeable(asked.question.message);
    this.#asks = dispatcher.tokens.asks;
    this.#message = asked.question.message;
    this.#begunMs = this.sentMs = nowMs;
    this.#deadlineMs = nowMs + asked.timeoutMs;
    this.latestMs = nowMs + Math.max(asked.timeoutMs, asked.limitMs ?? 0) + GRACE_MS;
  }

  start(): void {
    const { hedgeMs, timeoutMs } = this.asked;
    if (this.isHedged && hedgeMs !== undefined) this.#stopHedge = this.dispatcher.after(hedgeMs, () => this.#hedge());
    else if (this.isHedged) this.dispatcher.slowPeers.countRead();
    if (this.dispatcher.begun(this as Call<unknown>)) this.#dispatch(timeoutMs);
  }

  fellBehind(): void {
    const { question, hedgeMs } = this.asked;
    const member = this.#member;
    if (this.#settled || hedgeMs !== undefined || member === undefined) return;
    if (this.#takesTurn && !member.promptness.isSlow) return;
    const other = this.dispatcher.next(question, [member]);
    const isBetter = other?.ready === true && other.promptness.rank < member.promptness.rank;
    if (isBetter && this.dispatcher.slowPeers.takeHedge()) this.#hedge();
  }

  /** Sends the read to a second member too. The first response is used (a hedged request; Dean and Barroso 2013). */
  #hedge(): void {
    const { asked, dispatcher } = this;
    const spentMs = dispatcher.nowMs() - this.#begunMs;
    const timeoutMs = asked.timeoutMs - spentMs;
    this.isHedged = false;
    if (this.#settled || timeoutMs < 1 || this.#member === undefined) return;
    if (asked.trace !== undefined) asked.trace.hedged = true;
    const limitMs = asked.limitMs && asked.limitMs - spentMs;
    // When either attempt succeeds, end the other, or it might be retried at a third member.
    this.#settle = eitherOfTwo(this.#settle, () => this.abort(undefined));
    const second = dispatcher.start({ ...asked, timeoutMs, limitMs }, this.#settle, [this.#member]);
    this.#stopHedge = (reason) => second.fail(reason);
  }

  get expiresAtMs(): number {
    return this.#deadlineMs + GRACE_MS;
  }

  get isWatch(): boolean {
    return this.#message.kind === "client-watch";
  }

  get isImpatient(): boolean {
    return this.asked.isImpatient === true;
  }

  get needsCheck(): boolean {
    return this.isHedged ? this.#takesTurn : !this.isWatch;
  }

  /**
   * Whether this is the read that begins an update. Such a read queues behind other updates of the key, at the owner
   * that will do the write. So it is not hedged for a short delay, but only once that owner counts as slow and the
   * writes move to another owner too.
   */
  get #takesTurn(): boolean {
    return this.#message.kind === "get" && this.#message.lostForMs !== undefined;
  }

  /**
   * Whether the request may be sent to another member if its current member stops responding. That is allowed only
   * once, so that a request which is slow at every member still ends. A batch of puts is not repeatable, but counts
   * too: it fails, and its puts are then retried one by one.
   */
  get isMovable(): boolean {
    return !this.#mayHaveArrived && (this.asked.question.isRepeatable || this.#message.kind === "client-puts");
  }

  answered(message: Message): void {
    if (message.kind === "failed") return this.#failed(message.failure);
    if (message.kind === "send-again") return this.#sendAgain();
    // A slow response for a document that needed fallbacks suggests that this owner has just been cut off by a network
    // partition. It would wait for the other owners at each step before it uses a fallback, so mark it as slow, and
    // prefer another owner.
    const hasFallbacks = this.asked.question.isOfDocument === true && "fallbacks" in message && message.fallbacks !== 0;
    if (hasFallbacks && this.dispatcher.nowMs() - this.sentMs >= FAIR_WAIT_MS) this.#member?.blame();
    const value = this.asked.question.accept(message);
    if (value === undefined)
      return this.fail(this.#error("protocol", `${message.kind} is not a valid response to this request`));
    if (this.#settled) return;
    if (this.#isReviewed) this.dispatcher.review.helped();
    this.#end();
    this.#settle.resolve(value);
  }

  lost(reason: string, sent: boolean, isForeign: boolean, refusal?: RefusalKind): void {
    this.#isForeign &&= isForeign;
    if (refusal === "unauthorized") this.#disbelief ??= reason;
    if (refusal === "distrusted") this.#distrust ??= reason;
    this.#metOther ||= refusal === "foreign-cluster";
    this.dispatcher.doubtRing();
    this.#askElsewhere(reason, sent, () => this.#unreachable());
  }

  /**
   * Sends the request after it has been held back in the client, for example while a connection was opening. That wait
   * was not the member's fault, so the timeout starts anew, but it ends no later than `latestMs`.
   */
  resume(): void {
    if (this.#settled) return;
    const nowMs = this.dispatcher.nowMs();
    this.#deadlineMs = Math.min(nowMs + this.asked.timeoutMs, this.latestMs - GRACE_MS);
    if (this.#deadlineMs <= nowMs) {
      this.#isForeign = false;
      this.#note("no connection was ready in time");
    }
    this.#askAgain(nowMs, () => this.#unreachable());
  }

  expired(): void {
    if (this.dispatcher.nowMs() - this.sentMs >= FAIR_WAIT_MS) this.#leaveMember();
    this.dispatcher.doubtRing();
    this.#mayHaveArrived = true;
    const { timeoutMs } = this.asked;
    const wait = mayWrite(this.#message) ? "write" : "read";
    this.fail(new TimeoutError(wait, timeoutMs, { effect: this.#effect() }));
  }

  /**
   * Ends the call because its caller has aborted it. If the call changes or deletes a bucket, this also closes the
   * connection, which makes the member drop the change unless it has already made it (I1140).
   */
  abort(reason: unknown): void {
    const { kind } = this.#message;
    const isChange = !this.#settled && (kind === "client-set-bucket" || kind === "client-delete-bucket");
    // Tell the member to end the watch now. Otherwise it would count towards the user's limit of watches until its long
    // poll times out (I1268).
    if (!this.#settled && this.#message.kind === "client-watch" && isGrant(this.dispatcher.tokens.current ?? ""))
      this.#member?.tell({ ...this.#message, waitMs: 0 });
    this.fail(reason);
    this.#stopHedge?.(reason);
    if (isChange) this.#member?.close("a change of a bucket was aborted");
  }

  /** Ends the call with an error, or with the caller's abort reason. Later responses are ignored. */
  fail(reason: unknown): void {
    if (this.#settled) return;
    this.#end();
    this.#settle.reject(reason);
  }

  #end(): void {
    this.#settled = true;
    if (this.isHedged) this.#stopHedge?.(undefined);
    this.dispatcher.ended(this as Call<unknown>);
  }

  #leaveMember(): void {
    this.#member?.blame();
    this.#member?.leave(this.sentMs);
  }

  /** Sends the request to the next member that accepts it. */
  #dispatch(leftMs: number): void {
    let full = false;
    const { trace, isUrgent } = this.asked;
    const { generation } = this.dispatcher.tokens;
    for (;;) {
      const member = (this.#member = this.dispatcher.next(this.asked.question, this.#tried));
      if (member === undefined) {
        if (this.#disbelief !== undefined && this.#renew()) return;
        return this.fail(full ? this.#overloaded() : this.#unreachable());
      }
      const result = this.#isTooEarly(member) ? "skipped" : member.request(this.#message, leftMs, this, isUrgent);
      if (result === "taken") {
        // Record the token's generation only once a connection has taken the request. If a rejected token fails many
        // calls at once, the first of them discards it and asks for a new one. The others must still see that they used
        // the old token, or each would discard the new one again.
        this.#generation = generation;
        this.dispatcher.taken(this.asked.question, member);
        if (trace !== undefined) trace.target = member.address;
        return;
      }
      if (result === "too-large") return this.fail(this.#tooLarge());
      if (result === "closed") {
        this.#isForeign = false;
        this.#note(member.failure);
      }
      full ||= result === "full";
      this.#tried = [...this.#tried, member];
    }
  }

  /**
   * Handles a `send-again` response. The member has not executed the request, because it was delayed for so long that
   * the client might have given up on it. The connection has already confirmed to that member that the call is still
   * waiting, and the confirmation is valid only there, so the request is repeated at the same member.
   */
  #sendAgain(): void {
    if (this.#settled) return;
    this.sentMs = this.dispatcher.nowMs();
    this.#deadlineMs = Math.min(this.sentMs + this.asked.timeoutMs, this.latestMs - GRACE_MS);
    const leftMs = this.#deadlineMs - this.sentMs;
    const isSent = leftMs > 0 && this.#member?.request(this.#message, leftMs, this, this.asked.isUrgent) === "taken";
    if (!isSent) this.resume();
  }

  #isTooEarly(member: Member): boolean {
    const feature = member.isEarlier ? laterFeatureOf(this.#message) : undefined;
    if (feature === undefined) return false;
    const detail = `${feature} needs every member to run release 0.2 or later, and ${member.address} runs 0.1`;
    this.#refusal = { code: "bad-parameter", detail };
    return true;
  }

  #failed(failure: Failure): void {
    this.#isForeign = false;
    this.#metOwn = true;
    // Prefer other members after a temporary error, with two exceptions. A transaction conflict is not the member's
    // fault, and a retry keeps its place in the queue only at the same member. And a user who has exceeded a limit
    // could multiply it by moving from node to node (I1273).
    if (isPassing(failure) && failure.code !== "transaction-conflict" && failure.reason !== "user-share") {
      this.#member?.refused();
      if (failure.code === "overloaded") this.#member?.leave(this.sentMs);
      else this.#leaveMember();
    }
    if (failure.code === "bad-context" && this.#message.kind === "put" && this.#message.document !== undefined)
      return this.#passEarlierRelease(this.#message, failure);
    if (this.#message.kind === "client-set-bucket" && knowsNoParts(failure.detail)) {
      this.#refusal = failure;
      return this.#askElsewhere(failure.detail, false, () => this.#unreachable());
    }
    // These errors concern only the member that was asked, so another one may succeed.
    const elsewhere = failure.code === "not-owner" || failure.code === "stopping" || failure.code === "storage-failed";
    const sent = failure.effect === "unknown";
    const error = (): KvorumError => errorOf({ ...failure, effect: this.#effect() });
    if (!elsewhere) {
      this.#mayHaveArrived ||= sent;
      if (failure.code === "unauthorized" && this.#renew()) return;
      return failure.code === "forbidden" ? this.#review(error) : this.fail(error());
    }
    this.dispatcher.doubtRing();
    this.#askElsewhere(`${this.#member?.address}: ${failure.detail}`, sent, error);
  }

  /**
   * Handles `bad-context` for a write of a document, by trying another member. A member of release 0.2 does not know
   * documents, and responds to every such write with that error. If the context is empty or comes from an update's own
   * read, it cannot be bad, so the old release must be the cause. If the program passed the context, the final error
   * names both possible causes.
   */
  #passEarlierRelease({ context, document }: PutCommand, failure: Failure): void {
    const need = "documents need every member to run a release later than 0.2";
    const isCertain = context.length === 0 || document?.action === "update";
    if (isCertain) this.#member?.blame();
    this.#refusal = isCertain
      ? { code: "bad-parameter", detail: `${need}: upgrade ${this.#member?.address}` }
      : { code: "bad-context", detail: `${failure.detail} (also, ${need})` };
    this.#askElsewhere(failure.detail, false, () => this.#unreachable());
  }

  /**
   * Handles a rejected token: repeats the request with a new token, if the program gave a token function. Returns
   * whether it did so. A call asks for a new token only once, unless it is a watch, which can last long enough for the
   * second token to expire too.
   */
  #renew(): boolean {
    const { dispatcher } = this;
    const { isRenewable, isProven, generation } = dispatcher.tokens;
    if (!isRenewable || this.#settled || dispatcher.closed) return false;
    if (this.#hasRenewed && generation === this.#generation && !(this.isWatch && isProven)) return false;
    if (generation === this.#generation) dispatcher.renewToken();
    if (this.#mayHaveArrived && !this.asked.question.isRepeatable) return false;
    this.#hasRenewed = true;
    this.#disbelief = undefined;
    this.#reasons = "";
    this.#tried = [];
    this.resume();
    return true;
  }

  /**
   * Handles a `forbidden` error: asks the token function for a new grant, and repeats the request if that grant has
   * different permissions. Otherwise the call fails with `error`.
   */
  #review(error: () => KvorumError): void {
    const { tokens, review } = this.dispatcher;
    const done = (): void => {
      const mayRepeat = !this.#mayHaveArrived || this.asked.question.isRepeatable;
      if (tokens.generation === this.#generation || !mayRepeat) return this.fail(error());
      this.#isReviewed = true;
      this.#reasons = "";
      this.#tried = [];
      this.resume();
    };
    if (!tokens.isRenewable || this.#settled || tokens.generation !== this.#generation) return done();
    // Wait for at most three quarters of the remaining time. Some writes begin with a read that they can do without,
    // and if the token function hangs during that read, they still need time for the write itself.
    const untilMs = this.latestMs - (this.latestMs - this.dispatcher.nowMs()) / 4;
    review.wait({ asks: this.#asks, isPatient: this.isWatch, untilMs, done });
  }

  #askElsewhere(reason: string, sent: boolean, lastError: () => KvorumError): void {
    if (this.#settled) return;
    this.#mayHaveArrived ||= sent;
    this.#note(reason);
    if (this.#member !== undefined) this.#tried = [...this.#tried, this.#member];
    this.#askAgain(this.dispatcher.nowMs(), lastError, 1);
  }

  #askAgain(nowMs: number, lastError: () => KvorumError, retries = 0): void {
    if (this.dispatcher.closed) return this.fail(new ClosedError({ effect: this.#effect() }));
    if (this.#mayHaveArrived) {
      if (!this.asked.question.isRepeatable) return this.fail(lastError());
      this.#message = repeated(this.asked.question.message, nowMs - this.#begunMs);
    }
    if (this.#deadlineMs <= nowMs) return this.fail(lastError());
    if (this.asked.trace !== undefined) this.asked.trace.retries += retries;
    this.sentMs = nowMs;
    this.#dispatch(this.#deadlineMs - nowMs);
  }

  #note(reason: string): void {
    this.#reasons += `${this.#reasons === "" ? "" : "; "}${reason}`;
  }

  #effect(): "none" | "unknown" {
    return this.#mayHaveArrived && mayWrite(this.#message) ? "unknown" : "none";
  }

  #error(code: "protocol", message: string): KvorumError {
    this.#mayHaveArrived = true;
    return new KvorumError(code, message, { effect: this.#effect() });
  }

  #unreachable(): KvorumError {
    if (this.#refusal !== undefined) return errorOf({ ...this.#refusal, effect: this.#effect() });
    const reasons = this.#reasons === "" ? "" : `: ${this.#reasons}`;
    if (this.#reasons !== "" && this.#isForeign) {
      return new KvorumError(
        "protocol",
        `no member was found at this address${reasons}. \`kvorum members\` shows the peer ports`,
      );
    }
    // A client never switches to another cluster, because the contexts and values that the program holds mean nothing
    // there.
    if (this.#metOther && !this.#metOwn) {
      const message = `the cluster was restored or replaced: connect again, and read again${reasons}`;
      return new KvorumError("cluster-changed", message, { effect: this.#effect() });
    }
    if ((this.#distrust ?? this.#disbelief) !== undefined) {
      const { current = "", isRenewable, user, otherUser } = this.dispatcher.tokens;
      // Members explain what is wrong with a grant, but not what is wrong with an ordinary token.
      const why = this.#distrust ?? (isGrant(current) ? this.#disbelief : undefined);
      const signedOut = otherUser === undefined ? SIGNED_OUT : otherUserText(user, otherUser);
      const usual = isRenewable && current === "" ? signedOut : refusalTexts.unauthorized;
      return new KvorumError("unauthorized", why ?? usual, { effect: this.#effect() });
    }
    const effect = this.#effect();
    const { failure } = this.dispatcher.tokens;
    if (failure !== undefined) return new UnreachableError(failure.message, { effect, cause: failure.cause });
    return new UnreachableError(`no member ${effect === "none" ? "took" : "answered"} the request${reasons}`, {
      effect,
    });
  }

  #overloaded(): OverloadedError {
    return new OverloadedError("too much data is waiting to be sent; slow down", undefined, { effect: this.#effect() });
  }

  #tooLarge(): ValidationError {
    return new ValidationError("too-large", "the request exceeds the maximum frame size", { effect: this.#effect() });
  }
}

function otherUserText(user: string | undefined, other: string): string {
  const own = JSON.stringify(user);
  const given = JSON.stringify(other);
  return `the token function returned a grant for another user: its sub is ${given}, and this client belongs to ${own}; sign in as ${own} again, or close the client and connect anew`;
}

/**
 * Marks a write as a possible retry, so that the coordinator checks whether an earlier attempt was applied. It also
 * adds `afterMs` to the write's age, if that is known.
 */
function repeated(message: Message, afterMs: number): Message {
  if (message.kind !== "put" || message.operation === undefined) return message;
  const { maybeRetry, ageMs: before = maybeRetry ? undefined : 0 } = message.operation;
  const ageMs = before === undefined ? undefined : Math.ceil(before + afterMs);
  return { ...message, operation: { ...message.operation, maybeRetry: true, ageMs } };
}
