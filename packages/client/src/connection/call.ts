/**
 * One call of a client. It asks one member after another until one answers, the deadline passes, or a repetition might apply a write
 * twice.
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

/** The request to send, and how to recognise its answer. */
export interface CallRequest<T> {
  readonly message: Message;
  /** The owners of this partition are asked first. */
  readonly partition: number;
  /** For a write, a hash of its key. */
  readonly writtenKey?: number | undefined;
  /** Whether it should go to the partition's proposer: a write of a register, or the read before one. */
  readonly isForProposer?: boolean;
  /** Whether it should go to the first owner that works. */
  readonly isOfDocument?: boolean | undefined;
  /**
   * Whether the request may be sent again although an earlier attempt may have arrived: true for reads, and for writes with an
   * idempotency key (SPEC, I72).
   */
  readonly isRepeatable: boolean;
  /** Returns undefined if `message` is not an answer to this question. */
  accept(message: Message): T | undefined;
}

/** A question with its timeout and the trace that records which members were asked. */
export interface Asked<T> {
  readonly question: CallRequest<T>;
  readonly timeoutMs: number;
  /** See the option of this name. */
  readonly limitMs?: number | undefined;
  /** After this time a read goes to a second member too. Without it, it does so when the first falls behind the others. */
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
  /** Starts a call that asks none of `tried`. */
  start<T>(asked: Asked<T>, settle: Settle<T>, tried: readonly Member[]): Call<T>;
  /** The call begins. Returns false if it must wait until it is resumed. */
  begun(call: Call<unknown>): boolean;
  /** The member has taken its request. */
  taken(question: CallRequest<unknown>, member: Member): void;
  ended(call: Call<unknown>): void;
  /** Reports that a member could not answer or does not own the partition any more. The client then requests a new ring. */
  doubtRing(): void;
  /** Gives up the token and the connections that have it. The next request connects with a new one. */
  renewToken(): void;
}

/**
 * A member reports a passed deadline with a reason, which is more useful than our own timeout. So the client waits this much longer for
 * it.
 */
const GRACE_MS = 100;
/** A shorter wait says nothing against the member. */
const FAIR_WAIT_MS = 500;
const SIGNED_OUT =
  'the user is signed out: the token function returned "", and this cluster requires a token or a grant';

export class Call<T> implements Waiter {
  sentMs: number;
  streamBytes = 0;
  readonly latestMs: number;
  readonly #begunMs: number;
  #deadlineMs: number;
  /** The generation of the token when the request was last sent, and whether this call has had it renewed. */
  #generation = 0;
  #hasRenewed = false;
  /** How often the token function had been asked when the call began, and whether the call has needed a grant with other rights. */
  readonly #asks: number;
  #isReviewed = false;
  #message: Message;
  #member: Member | undefined;
  #tried: readonly Member[];
  /** Whether an earlier attempt may have reached a member. */
  #mayHaveArrived = false;
  #reasons = "";
  /** Whether every member that was asked speaks another protocol. */
  #isForeign = true;
  /** Why a member has refused this client's token, and its certificate. */
  #disbelief: string | undefined;
  #distrust: string | undefined;
  /** Set if a member was left out because its release does not know the request. */
  #refusal: Pick<Failure, "code" | "detail"> | undefined;
  /** Whether a member of another cluster has refused the request, and whether one of ours has answered. */
  #metOther = false;
  #metOwn = false;
  #settled = false;
  #settle: Settle<T>;
  /** Whether it is a read that may go to a second member, and has not done so. */
  isHedged: boolean;
  /** Ends the timer of `hedgeMs`, or the second attempt. */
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

  /** Sends the read to a second member too. The first answer counts (Dean and Barroso 2013). */
  #hedge(): void {
    const { asked, dispatcher } = this;
    const spentMs = dispatcher.nowMs() - this.#begunMs;
    const timeoutMs = asked.timeoutMs - spentMs;
    this.isHedged = false;
    if (this.#settled || timeoutMs < 1 || this.#member === undefined) return;
    if (asked.trace !== undefined) asked.trace.hedged = true;
    const limitMs = asked.limitMs && asked.limitMs - spentMs;
    // The attempt that has lost must not be repeated at a third member.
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

  /** The read of an update takes its turn at the owner that will write, so it is hedged only when that role moves. */
  get #takesTurn(): boolean {
    return this.#message.kind === "get" && this.#message.lostForMs !== undefined;
  }

  /** Only once, so that a request which is slow at every member still ends. The puts of a batch are repeated one by one. */
  get isMovable(): boolean {
    return !this.#mayHaveArrived && (this.asked.question.isRepeatable || this.#message.kind === "client-puts");
  }

  answered(message: Message): void {
    if (message.kind === "failed") return this.#failed(message.failure);
    if (message.kind === "send-again") return this.#sendAgain();
    // An owner that has just been cut off waits for the others at each step, before it asks a fallback.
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

  /** The wait for a connection is not the member's delay. So the member gets its whole time, as far as the limit allows. */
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

  /** The caller has aborted. A member drops a change of a bucket that it has not made yet when the connection closes (I1140). */
  abort(reason: unknown): void {
    const { kind } = this.#message;
    const isChange = !this.#settled && (kind === "client-set-bucket" || kind === "client-delete-bucket");
    // Otherwise the watch would count towards its user's share until its wait is over (I1268).
    if (!this.#settled && this.#message.kind === "client-watch" && isGrant(this.dispatcher.tokens.current ?? ""))
      this.#member?.tell({ ...this.#message, waitMs: 0 });
    this.fail(reason);
    this.#stopHedge?.(reason);
    if (isChange) this.#member?.close("a change of a bucket was aborted");
  }

  /** Ends the call with an error, or with the caller's abort reason. Later answers are ignored. */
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
        // Only now, or each of the calls that one greeting has failed would give up the token that the one before asked for.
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

  /** The member has done nothing, and wants proof that this call still waits. Only that member accepts it. */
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
    // A conflict says nothing against the member, and only there does the retry keep its place in line.
    // A user who went from node to node would get the share of each (I1273).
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

  /** Release 0.2 takes every write of a document for one with a bad context. Only the program's own context can really be bad. */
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
   * After the token was refused: repeats the request with a new one, if the program can give one. A call has the token renewed once.
   * Only a watch waits long enough for a second token to expire.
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

  /** After `forbidden`: repeats the request if the program gives a grant with other rights. */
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
    // Some writes begin with a read that they can do without. If the function hangs, they still need time after that.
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
    // A client stays with its cluster: the contexts and values that the program holds mean nothing in another.
    if (this.#metOther && !this.#metOwn) {
      const message = `the cluster was restored or replaced: connect again, and read again${reasons}`;
      return new KvorumError("cluster-changed", message, { effect: this.#effect() });
    }
    if ((this.#distrust ?? this.#disbelief) !== undefined) {
      const { current = "", isRenewable, user, otherUser } = this.dispatcher.tokens;
      // Only of a grant do members tell what is wrong with it.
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

/** Marks a write as a possible repetition, so that the coordinator looks for an earlier attempt of the same operation. */
function repeated(message: Message, afterMs: number): Message {
  if (message.kind !== "put" || message.operation === undefined) return message;
  const { maybeRetry, ageMs: before = maybeRetry ? undefined : 0 } = message.operation;
  const ageMs = before === undefined ? undefined : Math.ceil(before + afterMs);
  return { ...message, operation: { ...message.operation, maybeRetry: true, ageMs } };
}
