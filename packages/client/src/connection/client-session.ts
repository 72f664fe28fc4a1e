/**
 * The connections of one client to its cluster. It chooses the member for each call, enforces the deadlines, and keeps
 * the ring up to date. One timer, the *sweep*, looks for requests whose deadline has passed. It stops while no call is
 * pending and no connection is opening.
 */
import {
  clusterIdText,
  messagesOfClients,
  sharedLimits,
  SlowPeers,
  MalformedError,
  NO_CLUSTER,
  type Clock,
  type Message,
  type Primitives,
} from "@kvorum/core/client";
import { Call, type Dispatcher } from "./call.js";
import type { Channel } from "./channel.js";
import type { Dialer } from "./dialer.js";
import { ClosedError, ValidationError } from "../base/errors.js";
import { GrantReview } from "./grant-review.js";
import type { ClientPeer } from "./member-connection.js";
import { abortable, type Settle } from "./settle.js";
import type { Member } from "./member.js";
import { OverlappingWrites } from "./overlapping-writes.js";
import { RingCache } from "./ring-cache.js";
import { ANY_PARTITION, Router } from "./router.js";
import type { HedgeOptions } from "../port/request-options.js";
import { SendTurn } from "./send-turn.js";
import { SlabPool } from "./slab-pool.js";
import { systemClock } from "../base/system-clock.js";
import { onReturn } from "../base/platform/network-events.js";
import { onPageEnd } from "../base/platform/page-end.js";
import type { TlsOptions } from "../base/tls/tls-options.js";
import { Tokens, type Token } from "./tokens.js";
import { pause } from "../base/waits/aborts.js";
import { KeepAlive } from "../base/waits/keep-alive.js";
import { now, realNow } from "../base/waits/time.js";
import type { CallRequest, Asked } from "./call-request.js";

/**
 * The requests for a page of a list that covers all partitions. A node works on only a few of those at once, so a
 * client that connects to URLs spreads them over its URLs when the usual one is busy.
 */
const LISTS: ReadonlySet<Message["kind"]> = new Set(["client-list", "client-entries", "client-conflicts"]);

export interface ClientOptions {
  /**
   * The client's name. It is sent to the members in the handshake, and stored with each version that the client writes.
   * If the client has a grant, the members store the name of the grant's user instead.
   */
  readonly name?: string | undefined;
  /** The client's access token or grant, if the cluster requires one. */
  readonly token?: Token | undefined;
  /**
   * The certificates for TLS. Without them, TCP connections are not encrypted. For a URL, its scheme decides whether
   * TLS is used.
   */
  readonly tls?: TlsOptions | undefined;
  /** Timeout of calls that set none. */
  readonly timeoutMs?: number;
  /** Aborts the attempt to connect to the cluster. */
  readonly signal?: AbortSignal | undefined;
  /**
   * If the client last requested the ring longer ago than this when a call starts, it requests a new one in the
   * background. The requests of a watch over a URL do not trigger that, because a web page that only watches needs no
   * ring.
   */
  readonly ringMaxAgeMs?: number;
  /** The clock for timers and deadlines. Tests pass their own. */
  readonly clock?: Clock;
}

const SWEEP_INTERVAL_MS = 50;
/**
 * The interval between checks of the deadlines while only watches are pending. It is longer than `SWEEP_INTERVAL_MS`,
 * to use less CPU, because a web page may watch all day.
 */
const WATCHING_SWEEP_INTERVAL_MS = 500;
const RING_MAX_AGE_MS = 5_000;
/**
 * After a failed call, the client refreshes the ring early, but only if its last request for the ring is at least this
 * old. That limits those requests when many calls fail.
 */
const RING_MIN_AGE_MS = 100;
/**
 * The timeout of a request for the ring. It is short, so that one unresponsive member does not keep the client from
 * asking another.
 */
const RING_TIMEOUT_MS = 1_000;

/**
 * If the client connects to a URL, its default timeout is extended by this many network round trips, up to a total of
 * `TIMEOUT_GROWN_MAX_MS`. That is meant to leave time to reconnect, and to read and write a large value.
 */
const TIMEOUT_ROUND_TRIPS = 40;
const TIMEOUT_GROWN_MAX_MS = 60_000;

/**
 * A new client that uses TCP connects to up to `WARM_UP_MEMBERS` members in advance, so that its first calls can go
 * directly to their keys' owners. It waits at most this long for the handshakes, and checks for them every
 * `WARM_UP_LOOK_MS`.
 */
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

export class ClientSession implements Channel, Dispatcher {
  readonly #clock: Clock;
  readonly #router: Router;
  /**
   * The client's name, which its writes carry so that it is stored with their versions. It is undefined if the program
   * gave no name. If the client has a grant, the members store the name of the grant's user instead.
   */
  readonly writer: string | undefined;
  readonly tokens: Tokens;
  readonly review: GrantReview;
  readonly slowPeers: SlowPeers;
  readonly #stopListening: readonly (() => void)[];
  readonly #timeoutMs: number | undefined;
  readonly #ringMaxAgeMs: number;
  readonly #keepAlive = new KeepAlive(() => this.#unsettled > 0);
  readonly #writes = new OverlappingWrites();
  #ringAskedMs = 0;
  #askingRing = false;
  #ringDoubted = false;
  /**
   * The number of pending calls, not counting the long polls of watches and subscriptions. While it is above 0,
   * deadlines are checked every `SWEEP_INTERVAL_MS`.
   */
  #calls = 0;
  /** The number of all pending calls. A call may wait without being at any connection, as after it has lost one. */
  #unsettled = 0;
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
    // A random ID by which a node recognizes a further connection of this same client. To renew its grant, the client
    // must open a new connection, and the node allows a few of those beyond the user's limit of connections (I1267). A
    // client without a token function never renews its grant, and sends 0.
    const instance = this.tokens.isRenewable ? 1 + Math.floor(Math.random() * 2 ** 47) : 0;
    this.slowPeers = new SlowPeers({
      clock: this.#clock,
      peers: () => this.#router.members.map(({ promptness }) => promptness),
    });
    this.#router = new Router({
      hello: { kind: "hello", role: "client", name: options.name ?? "client", instance, process: 0 },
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

  /**
   * The timeout for calls if neither the call nor the client sets one. Over a URL, it grows with the round-trip time.
   */
  get defaultTimeoutMs(): number {
    const grownMs = this.dialer.hasUrls ? Math.round(TIMEOUT_ROUND_TRIPS * this.#router.peer.roundTripMs) : 0;
    return Math.min(TIMEOUT_GROWN_MAX_MS, sharedLimits.requestTimeoutMs + grownMs);
  }

  /** The latest ring that a member sent. */
  get ring(): RingCache | undefined {
    return this.#router.ring;
  }

  /** Requests the ring from a member now. Resolves when the client has switched to the ring in the response. */
  async refreshRing(): Promise<void> {
    await new Promise<void>((resolve, reject) => this.#askRing(resolve, reject));
  }

  /**
   * Connects to up to `WARM_UP_MEMBERS` members in advance, and waits briefly for their handshakes. The router avoids a
   * member whose handshake is still missing after that. It does nothing if the client connects to URLs.
   */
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
      // Refresh the ring if it is old, except for a watch over a URL. A web page that only watches needs no ring, and
      // refreshing it would double the page's requests. Also, the request for the ring has a short timeout, so all
      // pages that are connected to a busy member would time out and reconnect.
      if (!this.dialer.hasUrls || question.message.kind !== "client-watch") this.#keepRingFresh(nowMs);
    });
  }

  /** Closes all connections at once. Calls that are still waiting for a response reject with a {@link ClosedError}. */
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

  /**
   * The ID of the client's cluster. Unless the constructor was given one, it is {@link NO_CLUSTER} until the first
   * handshake has completed.
   */
  get clusterId(): bigint {
    return this.#router.peer.clusterId;
  }

  get cluster(): string {
    return clusterIdText(this.clusterId);
  }

  /**
   * Sets the function that is told of each connection that ends before its handshake has completed. `connect` uses it
   * to learn which seeds have failed, and why.
   */
  watchUnmet(listener: ClientPeer["onUnmet"]): void {
    this.#router.peer.onUnmet = listener;
  }

  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  next(
    { message, partition, writtenKey, isForProposer, isOfDocument }: CallRequest<unknown>,
    tried: readonly Member[],
  ): Member | undefined {
    const router = this.#router;
    const { hasUrls } = this.dialer;
    const favourite = writtenKey === undefined ? undefined : this.#writes.memberOf(writtenKey);
    if (hasUrls) return LISTS.has(message.kind) ? router.chooseUrlForList(tried) : router.chooseUrl(tried, favourite);
    if (isOfDocument === true || isForProposer === true) return router.chooseFirst(partition, tried);
    // While this client has plain puts or deletes pending, reads choose their owner as those writes do, by the
    // preference list. The owner that coordinates a key's writes is the best to read from, because the others are often
    // a moment behind. Without such writes, `chooseReader` groups reads so that they share messages.
    return this.#writes.isEmpty ? router.chooseReader(partition, tried) : router.choose(partition, tried, favourite);
  }

  isWriting(writtenKey: number): boolean {
    return this.#writes.has(writtenKey);
  }

  begun(call: Call<unknown>): boolean {
    const { writtenKey } = call.asked.question;
    this.#unsettled++;
    if (!call.isWatch) this.#calls++;
    return writtenKey === undefined || this.#writes.begin(writtenKey, call);
  }

  taken({ writtenKey }: CallRequest<unknown>, member: Member): void {
    if (writtenKey !== undefined) this.#writes.taken(writtenKey, member);
  }

  ended(call: Call<unknown>): void {
    const { writtenKey } = call.asked.question;
    this.#unsettled--;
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
    // The connections that now get no new requests are closed by the periodic check (`#sweep`), so schedule that even
    // if no call is pending.
    this.#sweepIn(SWEEP_INTERVAL_MS);
  }

  /**
   * Called when the browser is online again, or its tab is shown. A client without a connection then reconnects at
   * once, instead of waiting for its backoff (I1288).
   */
  #wake(isNewNetwork: boolean): void {
    const { members } = this.#router;
    if (members.some(({ ready }) => ready)) return;
    this.tokens.hurry();
    for (const member of members) member.wake(isNewNetwork);
    this.#sweepIn(SWEEP_INTERVAL_MS);
  }

  /**
   * Sends all queued requests now, because the web page is being hidden or unloaded and may run no further task.
   * Requests no longer wait for the response to a ping, or for the end of the event loop's turn (I1490).
   */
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
    // Ignore a failure to get the ring. Calls can continue with the old one, because members forward requests for
    // partitions that they do not own.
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
      // Replace the ring even if its version is the same. The version only identifies the log of membership events. The
      // members' addresses can change without it, and so can a partition's owners while the partition moves.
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
    // Once a connection to any URL is ready, move the requests that are still waiting for another URL's connection to
    // open over to the ready one.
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
