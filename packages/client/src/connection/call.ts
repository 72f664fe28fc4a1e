/**
 * One request of a client, across all its attempts. It is sent to one member after another, until one responds with a
 * result or with an error that does not concern only that member. The call also ends when no member is left, the
 * deadline passes, or sending the request again might apply a write twice.
 */
import { isGrant, type Failure, type Message, type RefusalKind, type SlowPeers } from "@kvorum/core/client";
import { ClosedError, errorOf, KvorumError, OverloadedError, TimeoutError, ValidationError } from "../base/errors.js";
import { changesBucket, isHedgeable, isLongPoll, mayWrite } from "./may-write.js";
import { isPassing } from "../base/retryable.js";
import type { Member } from "./member.js";
import type { Waiter } from "./member-connection.js";
import { eitherOfTwo, type Settle } from "./settle.js";
import { repeated, type Asked, type CallRequest } from "./call-request.js";
import { FailedAttempts } from "./failed-attempts.js";
import { CallToken, type TokenSource } from "./call-token.js";

/** The functions of the client that a call uses. */
export interface Dispatcher extends TokenSource {
  readonly closed: boolean;
  readonly slowPeers: Pick<SlowPeers, "countRead" | "takeHedge">;
  nowMs(): number;
  next(question: CallRequest<unknown>, tried: readonly Member[]): Member | undefined;
  after(delayMs: number, run: () => void): () => void;
  /** Starts a new call that skips the members in `tried`. A hedged read uses this for its second attempt. */
  start<T>(asked: Asked<T>, settle: Settle<T>, tried: readonly Member[]): Call<T>;
  /**
   * Reports that a call begins. Returns false if it is a write that must wait, because earlier writes of its key are
   * pending at a slow member, and at another member it could become their sibling. The call's `resume` is called when
   * they have ended.
   */
  begun(call: Call<unknown>): boolean;
  /**
   * Reports that `member` has been given the request to send. If it is a plain put or delete (it has a `writtenKey`),
   * the key's further writes then prefer the same member while it is in flight, because at another member they could
   * become its siblings.
   */
  taken(question: CallRequest<unknown>, member: Member): void;
  ended(call: Call<unknown>): void;
  /**
   * Reports a sign that the client's copy of the ring may be outdated, such as a member that does not respond or no
   * longer owns the partition. One of the next calls then requests a new ring.
   */
  doubtRing(): void;
}

/**
 * How long the client waits for a response beyond the request's deadline, besides its allowance for network latency.
 * When the deadline passes, the member responds with an error that gives the cause, and that is more useful than the
 * client's own timeout error.
 */
const GRACE_MS = 100;
/**
 * If a request times out, or a request for a document needs fallbacks, the client marks its member as slow, so that it
 * prefers others if it knows any. After a timeout at a URL, it may also reconnect to reach another node. It does these
 * things only if the request has waited at that member for at least this long. A request that had little time left says
 * nothing about the member.
 */
const FAIR_WAIT_MS = 500;

export class Call<T> implements Waiter {
  sentMs: number;
  streamBytes = 0;
  readonly latestMs: number;
  readonly #begunMs: number;
  #deadlineMs: number;
  readonly #token: CallToken;
  #message: Message;
  #member: Member | undefined;
  #tried: readonly Member[];
  /**
   * Whether an earlier attempt may have reached a member. If so, the request is sent again only if it is repeatable,
   * and a write that fails has the effect `unknown`.
   */
  #mayHaveArrived = false;
  /**
   * Whether this request changes or deletes a bucket, and the client has repeated it at its member to confirm that it
   * is still waiting (`send-again`). That member may now make the change at any time until the deadline. If the call
   * succeeded elsewhere before then, the member could still undo the program's next change, so the call waits for its
   * response or for the deadline (I1141).
   */
  #isBoundToMember = false;
  /**
   * Why the call's attempts have failed, for its final error. It is created at the first failure, because most calls
   * have none.
   */
  #failedAttempts: FailedAttempts | undefined;
  #settled = false;
  #settle: Settle<T>;
  /** Whether this is a read that may also be sent to a second member (hedged), and has not been so far. */
  isHedged: boolean;
  /**
   * Cancels the timer that would send this read to a second member after `hedgeMs`. Once the read has been sent there,
   * this function ends that second attempt instead.
   */
  #stopHedge: ((reason: unknown) => void) | undefined;

  /**
   * `tried` lists the members to which the request should not be sent, such as the one that has the first attempt of a
   * hedged read.
   */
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
    this.#token = new CallToken(dispatcher);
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
    // When either attempt succeeds, end the other, which might otherwise be retried at a third member.
    this.#settle = eitherOfTwo(this.#settle, () => this.abort(undefined));
    const second = dispatcher.start({ ...asked, timeoutMs, limitMs }, this.#settle, [this.#member]);
    this.#stopHedge = (reason) => second.fail(reason);
  }

  get expiresAtMs(): number {
    return this.#deadlineMs + GRACE_MS;
  }

  get isWatch(): boolean {
    return isLongPoll(this.#message);
  }

  get isImpatient(): boolean {
    return this.asked.isImpatient === true;
  }

  get needsCheck(): boolean {
    return this.isHedged ? this.#takesTurn : !this.isWatch;
  }

  /**
   * Whether this is the read that begins an update of a document or a strongly consistent key. It may queue behind
   * other updates of the key, at the owner that will do the write, so a short delay is normal. A late response alone
   * therefore does not make the client send it to a second member too (hedge it). The owner must have been judged slow,
   * because only then do the writes move to another owner.
   */
  get #takesTurn(): boolean {
    return this.#message.kind === "get" && this.#message.lostForMs !== undefined;
  }

  /**
   * Whether the client may give up on the current member if that stops responding, and send the request to another. The
   * request must be safe to repeat, and no earlier attempt may have reached a member. So it moves only once, and a
   * request which is slow at every member still ends. A batch of puts is given up too, although it cannot be sent
   * again: the batch then fails, and its puts are retried one by one.
   */
  get isMovable(): boolean {
    if (this.#mayHaveArrived || this.#isBoundToMember) return false;
    return this.asked.question.isRepeatable || this.#message.kind === "client-puts";
  }

  answered(message: Message): void {
    this.#isBoundToMember = false;
    if (message.kind === "failed") return this.#failed(message.failure);
    if (message.kind === "send-again") return this.#sendAgain();
    // If a request for a document was slow and needed fallbacks, a network partition has probably just cut off the
    // owner that served it from the other owners. That owner would wait for them in further requests too, before it
    // uses a fallback. So mark it as slow, and prefer another owner.
    const hasFallbacks = this.asked.question.isOfDocument === true && "fallbacks" in message && message.fallbacks !== 0;
    if (hasFallbacks && this.dispatcher.nowMs() - this.sentMs >= FAIR_WAIT_MS) this.#member?.blame();
    const value = this.asked.question.accept(message);
    if (value === undefined)
      return this.fail(this.#error("protocol", `${message.kind} is not a valid response to this request`));
    if (this.#settled) return;
    if (this.#token.isReviewed) this.dispatcher.review.helped();
    this.#end();
    this.#settle.resolve(value);
  }

  lost(reason: string, sent: boolean, isForeign: boolean, refusal?: RefusalKind): void {
    this.#failures.lost(reason, isForeign, refusal);
    this.dispatcher.doubtRing();
    const askElsewhere = (): void => this.#askElsewhere(reason, sent, () => this.#unreachable());
    const mustWait = this.#isBoundToMember && sent && !this.#settled && !this.dispatcher.closed;
    this.#isBoundToMember = false;
    if (mustWait) this.dispatcher.after(this.expiresAtMs - this.dispatcher.nowMs(), askElsewhere);
    else askElsewhere();
  }

  /**
   * Chooses a member and sends the request, after it has been held back in the client, for example while a connection
   * was opening, or when it must be repeated with a new token. No member was at fault for the time so far, so the
   * request's timeout starts anew. It still ends no later than `latestMs`, the limit for the whole call.
   */
  resume(): void {
    if (this.#settled) return;
    const nowMs = this.dispatcher.nowMs();
    this.#deadlineMs = Math.min(nowMs + this.asked.timeoutMs, this.latestMs - GRACE_MS);
    if (this.#deadlineMs <= nowMs) this.#failures.unsent("no connection was ready in time");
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
   * Ends the call because its caller has aborted it, or because the other attempt of a hedged read has succeeded. If
   * the call changes or deletes a bucket, this also closes the connection, which makes the member drop the change
   * unless it has already made it (I1140).
   */
  abort(reason: unknown): void {
    const isChange = !this.#settled && changesBucket(this.#message);
    // If the client uses a grant, tell the member that the watch has ended. The signal for that is a copy of the
    // watch's message without a request ID, which is how `tell` sends it. Otherwise the watch would count towards the
    // user's limit of watches until its long poll times out (I1268).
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

  /**
   * Sends the request to the best member that has not been tried yet. If that member's connection is closed or its send
   * queue is full, it tries the next. If no member is left, the call fails, unless a new token may help.
   */
  #dispatch(leftMs: number): void {
    let full = false;
    const { trace, isUrgent } = this.asked;
    const { generation } = this.dispatcher.tokens;
    for (;;) {
      const member = (this.#member = this.dispatcher.next(this.asked.question, this.#tried));
      if (member === undefined) {
        if (this.#failures.isTokenRejected && this.#renew()) return;
        return this.fail(full ? this.#overloaded() : this.#unreachable());
      }
      const result = member.request(this.#message, leftMs, this, isUrgent);
      if (result === "taken") {
        // Note which token the request was sent with (its `generation`). Do so only now that a connection has taken it,
        // so that a call which finds no member left to try still has the generation of the rejected token. If one token
        // has failed many calls at once, the first call discards it. The others then see that their generation is old,
        // and do not discard the new token too.
        this.#token.generation = generation;
        this.dispatcher.taken(this.asked.question, member);
        if (trace !== undefined) trace.target = member.address;
        return;
      }
      if (result === "too-large") return this.fail(this.#tooLarge());
      if (result === "closed") this.#failures.unsent(member.failure);
      full ||= result === "full";
      this.#tried = [...this.#tried, member];
    }
  }

  /**
   * Handles a `send-again` response, by which a member checks that a request is not an old one that was delayed in the
   * network. Such a request could do harm, for example by undoing a later change of a bucket's settings, so the member
   * has not executed it. The connection has already replied that the call is still waiting. Only that member has this
   * proof, so the request is repeated there if possible.
   */
  #sendAgain(): void {
    if (this.#settled) return;
    this.sentMs = this.dispatcher.nowMs();
    this.#deadlineMs = Math.min(this.sentMs + this.asked.timeoutMs, this.latestMs - GRACE_MS);
    const leftMs = this.#deadlineMs - this.sentMs;
    const isSent = leftMs > 0 && this.#member?.request(this.#message, leftMs, this, this.asked.isUrgent) === "taken";
    if (isSent) this.#isBoundToMember = changesBucket(this.#message);
    else this.resume();
  }

  #failed(failure: Failure): void {
    this.#failures.answered();
    // Prefer other members after a temporary error, with two exceptions. A transaction conflict is not the member's
    // fault, and a retry keeps its place in the queue for the contested keys only at the same member. And `user-share`
    // means that the user has exceeded a limit that each node enforces separately, so moving from node to node would
    // evade it (I1273).
    if (isPassing(failure) && failure.code !== "transaction-conflict" && failure.reason !== "user-share") {
      this.#member?.refused();
      if (failure.code === "overloaded") this.#member?.leave(this.sentMs);
      else this.#leaveMember();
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
   * Handles a rejected token: starts the call again with a new one, if the token function may be asked for that
   * (`CallToken.renew`) and repeating the request is safe. Returns whether it did so.
   */
  #renew(): boolean {
    if (this.#settled || this.dispatcher.closed || !this.#token.renew(this.isWatch) || !this.#mayRepeat) return false;
    this.#token.hasRenewed = true;
    this.#startAgain(true);
    return true;
  }

  /**
   * Handles a `forbidden` error: repeats the request if the program's token function returns a grant with other
   * permissions, and repeating is safe. Otherwise the call fails.
   */
  #review(error: () => KvorumError): void {
    if (this.#settled) return;
    // Wait for a new grant for at most three quarters of the call's remaining time. This call may be a read that
    // precedes a write, such as of the bucket's settings, and the write goes ahead even if the read is forbidden. So if
    // the token function hangs, some time must be left for that write.
    const untilMs = this.latestMs - (this.latestMs - this.dispatcher.nowMs()) / 4;
    this.#token.review(this.isWatch, untilMs, (isNew) => {
      if (!isNew || !this.#mayRepeat) return this.fail(error());
      this.#token.isReviewed = true;
      this.#startAgain(false);
    });
  }

  get #mayRepeat(): boolean {
    return !this.#mayHaveArrived || this.asked.question.isRepeatable;
  }

  #startAgain(wasTokenRejected: boolean): void {
    this.#failures.startAgain(wasTokenRejected);
    this.#tried = [];
    this.resume();
  }

  #askElsewhere(reason: string, sent: boolean, lastError: () => KvorumError): void {
    if (this.#settled) return;
    this.#mayHaveArrived ||= sent;
    this.#failures.note(reason);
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

  get #failures(): FailedAttempts {
    return (this.#failedAttempts ??= new FailedAttempts());
  }

  #effect(): "none" | "unknown" {
    return this.#mayHaveArrived && mayWrite(this.#message) ? "unknown" : "none";
  }

  #error(code: "protocol", message: string): KvorumError {
    this.#mayHaveArrived = true;
    return new KvorumError(code, message, { effect: this.#effect() });
  }

  #unreachable(): KvorumError {
    return this.#failures.error(this.#effect(), this.dispatcher.tokens);
  }

  #overloaded(): OverloadedError {
    return new OverloadedError("too much data is waiting to be sent; slow down", undefined, { effect: this.#effect() });
  }

  #tooLarge(): ValidationError {
    return new ValidationError("too-large", "the request exceeds the maximum frame size", { effect: this.#effect() });
  }
}
