/**
 * Connects calls with members: chooses the member, watches the deadlines, and keeps the ring up to date. One timer serves all deadlines;
 * it runs only while a call or connection waits.
 */
import {
  messagesOfClients,
  PROTOCOL_VERSION,
  sharedLimits,
  SlowPeers,
  MalformedError,
  NO_CLUSTER,
  type Clock,
  type Message,
  type Primitives,
} from "@kvorum/core/client";
import { Call, type Asked, type Dispatcher, type CallRequest } from "./call.js";
import type { Dialer } from "./dialer.js";
import { ClosedError, ValidationError } from "../errors.js";
import { GrantReview } from "./grant-review.js";
import type { ClientPeer } from "./member-connection.js";
import { abortable, type Settle } from "./settle.js";
import type { Member } from "./member.js";
import { OverlappingWrites } from "./overlapping-writes.js";
import { RingCache } from "./ring-cache.js";
import { ANY_PARTITION, Router } from "./router.js";
import type { HedgeOptions } from "./request-options.js";
import { SendTurn } from "./send-turn.js";
import { SlabPool } from "./slab-pool.js";
import { systemClock } from "../base/system-clock.js";
import { onReturn } from "../platform/network-events.js";
import { onPageEnd } from "../platform/page-end.js";
import type { TlsOptions } from "../tls/tls-options.js";
import { Tokens, type Token } from "./tokens.js";
import { pause } from "../waits/aborts.js";
import { KeepAlive } from "../waits/keep-alive.js";
import { now, realNow } from "../waits/time.js";

export interface ClientOptions {
  /** Sent to the members in the greeting, and stored with each version that is written. */
  readonly name?: string | undefined;
  /** Proves who this client is, where the cluster asks for it. */
  readonly token?: Token | undefined;
  /** Undefined for connections without TLS. */
  readonly tls?: TlsOptions | undefined;
  /** Timeout of calls that set none. */
  readonly timeoutMs?: number;
  /** Ends the attempt to connect. */
  readonly signal?: AbortSignal | undefined;
  /** If the ring is older than this when a call starts, the client requests a new one. */
  readonly ringMaxAgeMs?: number;
  /** Tests pass a clock of their own. */
  readonly clock?: Clock;
}

const SWEEP_INTERVAL_MS = 50;
/** While only watches wait, which a page may do all day. */
const WATCHING_SWEEP_INTERVAL_MS = 500;
const RING_MAX_AGE_MS = 5_000;
/** The client requests the ring at most this often, however many calls fail. */
const RING_MIN_AGE_MS = 100;
/** Short, so that one unresponsive member does not keep the client from asking another one for the ring. */
const RING_TIMEOUT_MS = 1_000;

/** Over a URL, the default timeout grows by this many round trips: enough to connect anew, and to read and write a large value. */
const TIMEOUT_ROUND_TRIPS = 40;
const TIMEOUT_GROWN_MAX_MS = 60_000;

/** A new client waits at most this long for greetings, checks at this interval, and connects to this many members. */
const WARM_UP_MS = 100;
const WARM_UP_LOOK_MS = 2;
const WARM_UP_MEMBERS = 16;

const NOBODY: readonly Member[] = [];

const askRing: CallRequest<RingCache> = {
  message: { kind: "ring" },
  partition: ANY_PARTITION,
  isRepeatable: true,
  accept: ringOf,
};

export class ClientSession implements Dispatcher {
  readonly #clock: Clock;
  readonly #router: Router;
  /** Stored with each version that is written; undefined where the program gave no name. */
  readonly writer: string | undefined;
  readonly tokens: Tokens;
  readonly review: GrantReview;
  readonly slowPeers: SlowPeers;
  readonly #stopListening: readonly (() => void)[];
  readonly #timeoutMs: number | undefined;
  readonly #ringMaxAgeMs: number;
  readonly #keepAlive = new KeepAlive(() => this.#isAwaited());
  readonly #writes = new OverlappingWrites();
  #ringAskedMs = 0;
  #askingRing = false;
  #ringDoubted = false;
  /** The calls that wait, other than watches. */
  #calls = 0;
  #nextSweep: { readonly intervalMs: number; readonly cancel: () => void } | undefined;
  readonly #end = new AbortController();

  constructor(
    readonly primitives: Primitives,
    readonly dialer: Dialer,
    options: ClientOptions,
    clusterId: bigint = NO_CLUSTER,
  ) {
    this.#clock = options.clock ?? { ...systemClock, monotonicMs: realNow };
    this.writer = options.name;
    this.#timeoutMs = options.timeoutMs === undefined ? undefined : checkTimeout(options.timeoutMs);
    this.tokens = new Tokens(options.token, this.#clock);
    this.review = new GrantReview(this.tokens, () => this.#retireAll());
    this.#ringMaxAgeMs = options.ringMaxAgeMs ?? RING_MAX_AGE_MS;
    // By this number a node lets the client renew its grant although its user may open no further connection (I1267).
    const instance = this.tokens.isRenewable ? 1 + Math.floor(Math.random() * 2 ** 47) : 0;
    this.slowPeers = new SlowPeers({
      clock: this.#clock,
      peers: () => this.#router.members.map(({ promptness }) => promptness),
    });
    this.#router = new Router({
      hello: { kind: "hello", role: "client", name: options.name ?? "client", instance, process: PROTOCOL_VERSION },
      tokens: this.tokens,
      clock: this.#clock,
      frames: {
        messages: messagesOfClients,
        slabs: new SlabPool(primitives.text),
        turn: new SendTurn(),
        frameBytesMax: sharedLimits.frameBytesMax,
        queueBytesMax: sharedLimits.peerQueueBytesMax,
      },
      dialer,
      slowPeers: this.slowPeers,
      hasChoice: false,
      clusterId,
      roundTripMs: 0,
    });
    this.#stopListening = dialer.hasUrls
      ? [onReturn((what) => this.#wake(what === "network")), onPageEnd(() => this.#sendAll())]
      : [];
  }

  /** That of calls, if neither they nor the client have one. */
  get defaultTimeoutMs(): number {
    const grownMs = this.dialer.hasUrls ? Math.round(TIMEOUT_ROUND_TRIPS * this.#router.peer.roundTripMs) : 0;
    return Math.min(TIMEOUT_GROWN_MAX_MS, sharedLimits.requestTimeoutMs + grownMs);
  }

  /** The latest ring that a member sent. */
  get ring(): RingCache | undefined {
    return this.#router.ring;
  }

  /** Requests the ring now. Resolves when the client uses it. */
  async refreshRing(): Promise<void> {
    await new Promise<void>((resolve, reject) => this.#askRing(resolve, reject));
  }

  /** Connects to members and waits briefly for their greetings. A member that has not greeted by then gets no request until it does. */
  async warmUp(): Promise<void> {
    if (this.dialer.hasUrls) return;
    const members = this.#router.members.slice(0, WARM_UP_MEMBERS);
    for (const member of members) member.prepare();
    this.#sweepIn(SWEEP_INTERVAL_MS);
    const endMs = now() + WARM_UP_MS;
    while (members.some((member) => member.dialling) && now() < endMs) {
      await pause(WARM_UP_LOOK_MS, { closed: this.end });
    }
  }

  /** Rejects if the call fails. @throws ValidationError for an invalid timeout. */
  ask<T>(question: CallRequest<T>, options: HedgeOptions): Promise<T> {
    const timeoutMs =
      options.timeoutMs === undefined ? (this.#timeoutMs ?? this.defaultTimeoutMs) : checkTimeout(options.timeoutMs);
    const { signal, limitMs, hedgeMs, trace, isImpatient, isUrgent } = options;
    return new Promise((resolve, reject) => {
      if (this.closed) return reject(new ClosedError());
      if (signal?.aborted === true) return reject(signal.reason);
      const asked = { question, timeoutMs, limitMs, hedgeMs, isImpatient, isUrgent, trace };
      const nowMs = this.nowMs();
      if (signal === undefined) this.start(asked, { resolve, reject }, NOBODY, nowMs);
      else this.#startAbortable(signal, asked, { resolve, reject });
      // A page that only watches needs no ring. Asking for it would double the requests, and its short timeout would make
      // all pages of a busy member connect anew.
      if (!this.dialer.hasUrls || question.message.kind !== "client-watch") this.#keepRingFresh(nowMs);
    });
  }

  /** Resolves when all connections have ended. Calls that still wait reject with a {@link ClosedError}. */
  async close(): Promise<void> {
    this.#end.abort();
    for (const stop of this.#stopListening) stop();
    this.review.close();
    this.slowPeers.stop();
    for (const member of this.#router.members) member.close("the client is closed");
  }

  get closed(): boolean {
    return this.#end.signal.aborted;
  }

  /** Aborted when this client is closed. */
  get end(): AbortSignal {
    return this.#end.signal;
  }

  /** {@link NO_CLUSTER} until the first member has greeted. */
  get clusterId(): bigint {
    return this.#router.peer.clusterId;
  }

  /** Replaces the listener for connections that end before a greeting. */
  watchUnmet(listener: ClientPeer["onUnmet"]): void {
    this.#router.peer.onUnmet = listener;
  }

  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  next(
    { partition, writtenKey, isForProposer, isOfDocument }: CallRequest<unknown>,
    tried: readonly Member[],
  ): Member | undefined {
    const router = this.#router;
    const { hasUrls } = this.dialer;
    const favourite = writtenKey === undefined ? undefined : this.#writes.memberOf(writtenKey);
    if (hasUrls) return router.chooseUrl(tried, favourite);
    if (isOfDocument === true || isForProposer === true) return router.chooseFirst(partition, tried);
    // Beside writes, a key is best read where it is written: the other owners are often a moment behind.
    return this.#writes.isEmpty ? router.chooseReader(partition, tried) : router.choose(partition, tried, favourite);
  }

  isWriting(writtenKey: number): boolean {
    return this.#writes.has(writtenKey);
  }

  begun(call: Call<unknown>): boolean {
    const { writtenKey } = call.asked.question;
    if (!call.isWatch) this.#calls++;
    return writtenKey === undefined || this.#writes.begin(writtenKey, call);
  }

  taken({ writtenKey }: CallRequest<unknown>, member: Member): void {
    if (writtenKey !== undefined) this.#writes.taken(writtenKey, member);
  }

  ended(call: Call<unknown>): void {
    const { writtenKey } = call.asked.question;
    if (!call.isWatch) this.#calls--;
    if (writtenKey !== undefined) this.#writes.end(writtenKey, call);
  }

  doubtRing(): void {
    this.#ringDoubted = true;
  }

  renewToken(): void {
    this.tokens.drop();
    this.#retireAll();
  }

  #retireAll(): void {
    for (const member of this.#router.members) member.retire();
    // A sweep closes them, also if no call waits any more.
    this.#sweepIn(SWEEP_INTERVAL_MS);
  }

  /** The network has returned, or the tab is shown: a client without a connection dials at once (I1288). */
  #wake(isNewNetwork: boolean): void {
    const { members } = this.#router;
    if (members.some(({ ready }) => ready)) return;
    this.tokens.hurry();
    for (const member of members) member.wake(isNewNetwork);
    this.#sweepIn(SWEEP_INTERVAL_MS);
  }

  /** The page may end, so requests wait neither for a ping nor for the next task (I1490). */
  #sendAll(): void {
    const { members, peer } = this.#router;
    for (const member of members) member.releaseUnchecked();
    peer.frames.turn.hurry();
  }

  /** Calls `run` after `delayMs`, unless the returned function cancels it. */
  after(delayMs: number, run: () => void): () => void {
    return this.#clock.after(delayMs, run);
  }

  start<T>(asked: Asked<T>, settle: Settle<T>, tried = NOBODY, nowMs = this.nowMs()): Call<T> {
    const call = new Call(asked, this, settle, tried, nowMs);
    call.start();
    this.#keepAlive.begin();
    this.#sweepIn(SWEEP_INTERVAL_MS);
    return call;
  }

  #startAbortable<T>(signal: AbortSignal, asked: Asked<T>, settle: Settle<T>): void {
    const abort = (reason: unknown): void => call.abort(reason);
    const call = this.start(asked, abortable(signal, settle, abort));
  }

  #keepRingFresh(nowMs: number): void {
    if (this.#askingRing || this.closed) return;
    const ageMs = nowMs - this.#ringAskedMs;
    if (ageMs < (this.#ringDoubted ? RING_MIN_AGE_MS : this.#ringMaxAgeMs)) return;
    // If this fails, the call continues with the old ring: members forward requests for partitions that they do not own.
    this.#askRing(
      () => {},
      () => {},
    );
  }

  #askRing(resolve: () => void, reject: (reason: unknown) => void): void {
    this.#askingRing = true;
    this.#ringDoubted = false;
    this.#ringAskedMs = this.nowMs();
    const answered = (ring: RingCache): void => {
      this.#askingRing = false;
      // Replace it even if the version is the same: the version covers the owners of partitions, not the addresses of members.
      this.#router.ring = ring;
      resolve();
    };
    const failed = (reason: unknown): void => {
      this.#askingRing = false;
      reject(reason);
    };
    const limitMs = this.#timeoutMs ?? sharedLimits.requestTimeoutMaxMs;
    const asked = { question: askRing, timeoutMs: Math.min(limitMs, RING_TIMEOUT_MS), limitMs, trace: undefined };
    this.start(asked, { resolve: answered, reject: failed });
  }

  #sweepIn(intervalMs: number): void {
    if (this.#nextSweep !== undefined && this.#nextSweep.intervalMs <= intervalMs) return;
    this.#nextSweep?.cancel();
    this.#nextSweep = { intervalMs, cancel: this.#clock.after(intervalMs, () => this.#sweep()) };
  }

  #sweep(): void {
    const now = this.nowMs();
    const { members } = this.#router;
    for (const member of members) member.check(now);
    // The URL that has opened first serves all requests.
    if (this.dialer.hasUrls && members.some(({ ready }) => ready)) for (const member of members) member.resumeHeld();
    this.#nextSweep = undefined;
    if (this.#calls > 0 || members.some(({ dialling }) => dialling)) this.#sweepIn(SWEEP_INTERVAL_MS);
    else if (this.#isAwaited()) this.#sweepIn(WATCHING_SWEEP_INTERVAL_MS);
  }

  #isAwaited(): boolean {
    return this.review.isAwaited || this.#router.members.some((member) => member.pending > 0);
  }
}

/** @throws ValidationError for an invalid timeout. */
export function checkTimeout(timeoutMs: number): number {
  if (timeoutMs >= 1 && timeoutMs <= sharedLimits.requestTimeoutMaxMs) return timeoutMs;
  throw new ValidationError("bad-parameter", `a timeout is 1-${sharedLimits.requestTimeoutMaxMs} ms, not ${timeoutMs}`);
}

function ringOf(message: Message): RingCache | undefined {
  if (message.kind !== "ring-table") return undefined;
  try {
    return new RingCache(message);
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
