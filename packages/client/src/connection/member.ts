/**
 * One member as a client sees it: its connection, its load, and its backoff after failures. The client connects in
 * advance, and prefers members whose handshake has completed. So while there is such a member, an address that does not
 * accept connections delays no request.
 *
 * A URL counts as one member, although a load balancer may route each connection to a different node. So to get away
 * from a failing node behind a URL, the client opens a new connection to the same URL.
 */
import type { Address, Message, PeerReport, Promptness } from "@kvorum/core/client";
import type { SendResult } from "./frame-connection.js";
import { MemberConnection, type ClientPeer, type Ending, type Waiter } from "./member-connection.js";
import { isOffline } from "../base/platform/network-events.js";
import { isPageEnding } from "../base/platform/page-end.js";

const BACKOFF_FIRST_MS = 50;
const BACKOFF_MAX_MS = 1_000;
/**
 * The longest backoff before reconnecting to a URL, unless the browser is offline. It is longer than over TCP, because
 * thousands of web pages may be retrying the same URL. But a call that begins when the URL is back must still succeed
 * within its default timeout.
 */
const URL_BACKOFF_MAX_MS = 3_000;
/**
 * While the browser reports that it is offline, the backoff before reconnecting to a URL is multiplied by this, up to
 * `OFFLINE_BACKOFF_MAX_MS`. The client still tries, because a node on the same machine may be reachable.
 */
const OFFLINE_FACTOR = 20;
const OFFLINE_BACKOFF_MAX_MS = 30_000;
/**
 * After a request has failed, the client reconnects to a URL in the hope of reaching another node. If the whole cluster
 * is in trouble, that only adds load. So after such a reconnect, the new connection is kept for a minimum time, which
 * starts at this value and doubles with each further reconnect, up to `STAY_MAX_MS`. The minimum is reset after a
 * connection that has lasted more than four times `STAY_MAX_MS`.
 */
const STAY_FIRST_MS = 50;
const STAY_MAX_MS = 5_000;
/**
 * For `REFUSED_MS` after a member has rejected a request with a temporary error, the router, which prefers members with
 * few pending requests, counts this many extra ones for it. An overloaded member rejects quickly, and so has few
 * pending requests. Without the penalty, it would attract even more.
 */
const REFUSED_LOAD = 1_000;
const REFUSED_MS = 100;
/**
 * With this many pending requests, a slow connection may need seconds to transfer their values. Urgent requests (those
 * of locks) then use a second connection to the same member, unless that has just failed.
 */
const BUSY_PENDING = 8;

export class Member {
  #connection: MemberConnection | undefined;
  /**
   * Connections that were replaced, for example to present a new token, and get no new requests. Their watches and
   * unsent requests move to another connection, and they stay open until their other requests have ended.
   */
  readonly #retired = new Set<MemberConnection>();
  /**
   * A second `Member` for the same address, whose connection carries urgent requests, those of locks, while the first
   * connection is busy.
   */
  #bypass: Member | undefined;
  #failures = 0;
  #avoidUntilMs = 0;
  #stayMs = 0;
  /** Why the last connection to this member has failed, as a text for error messages. */
  failure = "";
  /**
   * When this member last failed or was slow. Among URLs that are otherwise equally good, the router prefers the one
   * for which that is longest ago.
   */
  troubledMs = 0;
  /**
   * When `Router.choose` last picked this member by comparing loads, as a sequence number of those choices. Of equally
   * loaded members, it takes the one that it picked longest ago.
   */
  lastTurn = 0;
  /**
   * A random number that gives this client a fixed order of preference among the members. The router uses it to choose
   * among equally good URLs, and among the owners for reads while the client is busy. It differs between clients, so
   * together they use all members equally.
   */
  readonly lot = Math.random();
  #refusedUntilMs = 0;
  readonly promptness: Promptness;
  /**
   * Requests that are held back until the member has responded to a ping, or a short wait for that has passed. They are
   * mostly writes, which would be stuck at this member if it has become slow unnoticed. Requests that need no ping
   * queue behind them, so that they do not overtake them.
   */
  #unchecked: Waiter[] = [];
  #isReleasing = false;

  constructor(
    readonly address: Address,
    readonly peer: ClientPeer,
    readonly backoffFirstMs = BACKOFF_FIRST_MS,
  ) {
    this.promptness = peer.slowPeers.add({
      ping: (done) => this.#ping(done),
      isDown: () => false,
      whileBehind: () => this.#fellBehind(),
    });
  }

  get pending(): number {
    let pending = (this.#connection?.pending ?? 0) + (this.#bypass?.pending ?? 0) + this.#unchecked.length;
    if (this.#retired.size > 0) for (const connection of this.#retired) pending += connection.pending;
    return pending;
  }

  /**
   * The load by which the router compares members: the number of pending requests, plus a penalty if the member has
   * just rejected one.
   */
  get load(): number {
    return this.#refusedUntilMs === 0 ? this.pending : this.pending + this.#refusedLoad();
  }

  /** Whether the member has rejected a request within the last `REFUSED_MS`, so that the router should avoid it. */
  get refuses(): boolean {
    return this.load > this.pending;
  }

  /**
   * Records that the member has rejected a request with a temporary error. The router prefers other members for a
   * while.
   */
  refused(): void {
    this.#refusedUntilMs = this.peer.clock.monotonicMs() + REFUSED_MS;
  }

  /**
   * Marks the member as slow, so that other members are preferred, if the client knows any. Call this when the member
   * has failed in a way that another member might not, for example because a network partition separates it from the
   * other members.
   */
  blame(): void {
    if (this.peer.hasChoice) this.promptness.blame();
  }

  /**
   * Stops using the current connection to a URL, so that the next connection may reach another node behind that URL.
   * Call this when a request that was sent at `sentMs` has failed in a way that it might not at another node. Nothing
   * happens over TCP, or if the connection was opened after that request. To limit reconnects, nothing happens either
   * if the connection is younger than `#stayMs`, a minimum that grows with each such reconnect.
   */
  leave(sentMs: number): void {
    this.#bypass?.leave(sentMs);
    const connection = this.#connection;
    if (!this.peer.dialer.hasUrls || connection?.greeted !== true || connection.dialledMs > sentMs) return;
    this.troubledMs = this.peer.clock.monotonicMs();
    const ageMs = this.troubledMs - connection.dialledMs;
    if (ageMs < this.#stayMs) return;
    this.#stayMs = ageMs > 4 * STAY_MAX_MS ? 0 : Math.min(STAY_MAX_MS, 2 * this.#stayMs || STAY_FIRST_MS);
    this.retire();
  }

  /**
   * Stops using the current connection for new requests, but lets its pending requests finish. The next request opens a
   * new connection, which can present a new token, or reach another node behind a URL.
   */
  retire(): void {
    this.#bypass?.retire();
    const connection = this.#connection;
    if (connection === undefined) return;
    this.#connection = undefined;
    this.#retired.add(connection);
  }

  /**
   * Whether requests are being held back briefly, to see from a ping whether this member has become slow. After that,
   * they choose a member again.
   */
  get isHolding(): boolean {
    return this.#unchecked.length > 0;
  }

  /** Whether the member is connected, and the handshake has completed. */
  get ready(): boolean {
    return this.#connection?.greeted === true;
  }

  /**
   * Whether the connection has requests that are not sent yet. The router then prefers this member for a further read,
   * which can be sent together with them.
   */
  get isGathering(): boolean {
    return this.#connection?.isGathering === true;
  }

  /** Whether a connection is opening, and its handshake has not completed yet. */
  get dialling(): boolean {
    return this.#connection?.open === true && !this.#connection.greeted;
  }

  /** Connects to the member ahead of the next requests, unless a connection is open or opening, or has just failed. */
  prepare(): void {
    if (this.#connection?.open !== true && this.healthy) this.#connection = this.#dial();
  }

  /**
   * Ends the backoff after a failure, and reconnects if the last connection has failed. It is called when a browser's
   * tab is shown, or its network returns. `isNewNetwork` means that the browser has just come online. A connection
   * attempt that began before that may hang, so it is given up.
   */
  wake(isNewNetwork: boolean): void {
    const isWanted = this.#failures > 0 || this.dialling;
    if (isNewNetwork) this.#failures = 0;
    if (isNewNetwork && this.dialling) this.retire();
    this.#avoidUntilMs = 0;
    if (isWanted) this.prepare();
  }

  /**
   * False during the backoff after a connection has failed. The router then prefers other members. If {@link request}
   * is called anyway, it reconnects immediately over TCP, whereas for a URL it returns `closed` without trying.
   */
  get healthy(): boolean {
    if (this.#avoidUntilMs === 0) return true;
    if (this.peer.clock.monotonicMs() < this.#avoidUntilMs) return false;
    this.#avoidUntilMs = 0;
    return true;
  }

  /**
   * Like {@link MemberConnection.request}, but connects first if necessary. The request may first be held back until a
   * ping has shown whether the member has become slow, so that it can still go to another. If the address is a URL and
   * is in its backoff after a failure, no connection is opened and the result is `closed`.
   */
  request(message: Message, deadlineMs: number, waiter: Waiter, isUrgent?: boolean): SendResult {
    if (this.#mustCheck(waiter)) return this.#hold(waiter);
    if (isUrgent && (this.#connection?.pending ?? 0) >= BUSY_PENDING) {
      // Send an urgent request over a second connection, because the first is busy. The second connection has a long
      // backoff, during which urgent requests and their retries go over the first. Only the first connection's failures
      // tell the router that the member is unhealthy.
      this.#bypass ??= new Member(this.address, this.peer, BACKOFF_MAX_MS);
      if (this.#bypass.healthy) return this.#bypass.request(message, deadlineMs, waiter);
    }
    if (this.#connection === undefined || !this.#connection.open) {
      if (this.peer.dialer.hasUrls && !this.healthy) return "closed";
      this.#connection = this.#dial();
    }
    return this.#connection.request(message, deadlineMs, waiter);
  }

  /** Sends a message that gets no response, if the member is connected. */
  tell(message: Message): void {
    this.#connection?.tell(message);
  }

  /**
   * Lets the requests that wait for the connection to open choose a member again, so that they can use another URL
   * whose connection is ready.
   */
  resumeHeld(): void {
    this.#connection?.resumeHeld();
  }

  /**
   * Lets the requests that were held back for the response to a ping choose a member again, and be sent. It is called
   * when the ping has shown whether this member is slow, when the wait for that is over, or when a web page is hidden
   * or unloaded.
   */
  releaseUnchecked(): void {
    this.#isReleasing = true;
    for (const each of this.#unchecked.splice(0)) each.resume();
    this.#isReleasing = false;
  }

  check(nowMs: number): void {
    this.#connection?.check(nowMs);
    for (const connection of this.#retired) {
      connection.check(nowMs);
      connection.closeIfDone();
    }
    this.#bypass?.check(nowMs);
  }

  /**
   * Closes all connections to this member. Their pending requests are told that the connection was lost for `reason`,
   * and may go to another member.
   */
  close(reason: string): void {
    this.#bypass?.close(reason);
    for (const connection of [this.#connection, ...this.#retired]) connection?.destroy(reason);
    for (const waiter of this.#unchecked.splice(0)) waiter.lost(`${this.address}: ${reason}`, false, false);
  }

  #mustCheck(waiter: Waiter): boolean {
    if (this.#isReleasing) return false;
    if (this.isHolding) return true;
    return this.peer.hasChoice && waiter.needsCheck && !isPageEnding() && !this.promptness.isChecked(waiter.sentMs);
  }

  #hold(waiter: Waiter): SendResult {
    if (this.#unchecked.push(waiter) > 1) return "taken";
    const { promptness, peer } = this;
    promptness.until(
      () => promptness.isChecked(peer.clock.monotonicMs()),
      () => this.releaseUnchecked(),
    );
    return "taken";
  }

  #ping(done: (report: PeerReport | undefined) => void): boolean {
    this.prepare();
    return this.#connection?.ping(done) === true;
  }

  #fellBehind(): void {
    this.troubledMs = this.peer.clock.monotonicMs();
    this.#connection?.fellBehind();
  }

  #refusedLoad(): number {
    if (this.peer.clock.monotonicMs() < this.#refusedUntilMs) return REFUSED_LOAD;
    this.#refusedUntilMs = 0;
    return 0;
  }

  #dial(): MemberConnection {
    const connection: MemberConnection = new MemberConnection(this.address, this.peer, this.promptness, (ending) => {
      if (this.#connection === connection) this.#connection = undefined;
      if (!this.#retired.delete(connection)) this.#ended(ending);
    });
    return connection;
  }

  #ended({ wasGreeted, wasAwaited, reason, refusal }: Ending): void {
    const { hasUrls } = this.peer.dialer;
    if (wasGreeted) this.#failures = 0;
    // Do not back off in two cases. An idle connection that ends says nothing about the member's health. And if a URL
    // has rejected the token, each call must connect again to get the error `unauthorized`. During a backoff it would
    // fail with `unreachable` instead.
    if ((wasGreeted && !wasAwaited) || (hasUrls && refusal === "unauthorized")) return;
    const backoffMs = this.backoffFirstMs * 2 ** this.#failures++;
    this.failure = reason;
    this.troubledMs = this.peer.clock.monotonicMs();
    // A URL has no backoff if its connection had completed the handshake: the requests that have just failed should at
    // once try another node behind the same URL.
    const longestMs = isOffline()
      ? Math.min(OFFLINE_BACKOFF_MAX_MS, OFFLINE_FACTOR * backoffMs)
      : Math.min(URL_BACKOFF_MAX_MS, backoffMs);
    const urlMs = wasGreeted ? 0 : (longestMs * (1 + Math.random())) / 2;
    this.#avoidUntilMs = this.troubledMs + (hasUrls ? urlMs : Math.min(BACKOFF_MAX_MS, backoffMs));
  }
}
