/**
 * One member as a client sees it. The client connects before it needs the connection, and sends requests only to members that have
 * greeted, unless none has. So no request is delayed by an address that does not answer.
 *
 * A URL counts as one member, although each connection may lead to another. So the client connects anew where it would avoid a member.
 */
import type { Address, Message, PeerReport, Promptness } from "@kvorum/core/client";
import type { SendResult } from "./frame-connection.js";
import { MemberConnection, type ClientPeer, type Ending, type Waiter } from "./member-connection.js";
import { isOffline } from "../platform/network-events.js";
import { isPageEnding } from "../platform/page-end.js";

const BACKOFF_FIRST_MS = 50;
const BACKOFF_MAX_MS = 1_000;
/** Thousands of pages may wait for one URL. A call that begins when it is back must still succeed in its default time. */
const URL_BACKOFF_MAX_MS = 3_000;
/** While the browser is offline, pauses are so many times as long. Attempts go on, because a node on the same machine may answer. */
const OFFLINE_FACTOR = 20;
const OFFLINE_BACKOFF_MAX_MS = 30_000;
/** If the trouble is the whole cluster's, new connections only add load. So each is kept twice as long as the one before, up to this. */
const STAY_FIRST_MS = 50;
const STAY_MAX_MS = 5_000;
/**
 * An overloaded member refuses quickly, has few pending requests for that reason, and would attract even more. So it counts as having
 * this many for a while.
 */
const REFUSED_LOAD = 1_000;
const REFUSED_MS = 100;
/** With so many pending requests, a slow link may need seconds for their values. Urgent requests then take a second connection. */
const BUSY_PENDING = 8;

export class Member {
  #connection: MemberConnection | undefined;
  /** Earlier connections, on which requests still wait. */
  readonly #retired = new Set<MemberConnection>();
  /** Holds the second connection. */
  #bypass: Member | undefined;
  #failures = 0;
  #avoidUntilMs = 0;
  #stayMs = 0;
  /** Why the last connection has failed. */
  failure = "";
  /** When the client last had a reason to leave this URL. */
  troubledMs = 0;
  /** The router's counter at the time when it last chose this member. */
  lastTurn = 0;
  /** The order in which a busy client fills members with reads. It is random, so that many clients together use all alike. */
  readonly lot = Math.random();
  #refusedUntilMs = 0;
  readonly promptness: Promptness;
  /** Requests that wait for the answer to a ping, and those behind them, which must not overtake them. */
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

  /** Number of pending requests; increased for a while after the member refused one. */
  get load(): number {
    return this.#refusedUntilMs === 0 ? this.pending : this.pending + this.#refusedLoad();
  }

  /** Whether the member has just refused a request. */
  get refuses(): boolean {
    return this.load > this.pending;
  }

  /** The member refused a request for now. The router prefers others for a while. */
  refused(): void {
    this.#refusedUntilMs = this.peer.clock.monotonicMs() + REFUSED_MS;
  }

  /** The member has failed in a way that another might not, as one does that is cut off from the others. */
  blame(): void {
    if (this.peer.hasChoice) this.promptness.blame();
  }

  /** A request that was sent at `sentMs` has failed in a way that it might not at another member. Only URLs are left. */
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

  /** The next request opens a new connection. */
  retire(): void {
    this.#bypass?.retire();
    const connection = this.#connection;
    if (connection === undefined) return;
    this.#connection = undefined;
    this.#retired.add(connection);
  }

  /** Whether its requests wait for the answer to a ping, after which they choose a member again. */
  get isHolding(): boolean {
    return this.#unchecked.length > 0;
  }

  /** The member has greeted and is connected. */
  get ready(): boolean {
    return this.#connection?.greeted === true;
  }

  /** Whether the member is connected, and runs an earlier release. */
  get isEarlier(): boolean {
    return this.#connection?.isEarlier === true;
  }

  /** Whether requests are about to be sent to the member. */
  get isGathering(): boolean {
    return this.#connection?.isGathering === true;
  }

  /** Connecting: the greeting has not arrived yet. */
  get dialling(): boolean {
    return this.#connection?.open === true && !this.#connection.greeted;
  }

  /** Connects ahead of the next requests, unless an attempt is running or has just failed. */
  prepare(): void {
    if (this.#connection?.open !== true && this.healthy) this.#connection = this.#dial();
  }

  /** Ends the pause after a failure, and dials. An attempt that began on another network may hang, so it is given up. */
  wake(isNewNetwork: boolean): void {
    const isWanted = this.#failures > 0 || this.dialling;
    if (isNewNetwork) this.#failures = 0;
    if (isNewNetwork && this.dialling) this.retire();
    this.#avoidUntilMs = 0;
    if (isWanted) this.prepare();
  }

  /** False for a while after a connection failed; the router then prefers other members. A request sent anyway connects immediately, except at a URL. */
  get healthy(): boolean {
    if (this.#avoidUntilMs === 0) return true;
    if (this.peer.clock.monotonicMs() < this.#avoidUntilMs) return false;
    this.#avoidUntilMs = 0;
    return true;
  }

  /** Like {@link MemberConnection.request}; connects first if necessary. */
  request(message: Message, deadlineMs: number, waiter: Waiter, isUrgent?: boolean): SendResult {
    if (this.#mustCheck(waiter)) return this.#hold(waiter);
    if (isUrgent && (this.#connection?.pending ?? 0) >= BUSY_PENDING) {
      // The long pause after a failure sends the retry over the first connection, by which the router judges the member.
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

  /** Lets the requests that wait for the connection to open choose a member again. */
  resumeHeld(): void {
    this.#connection?.resumeHeld();
  }

  /** Lets the requests that wait for the answer to a ping choose a member again. */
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

  /** Closes the connections, if any. Waiting requests fail with `reason`. */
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
    // An idle connection that ends says nothing about the member's health. A refused token is an error that each call must get.
    if ((wasGreeted && !wasAwaited) || (hasUrls && refusal === "unauthorized")) return;
    const backoffMs = this.backoffFirstMs * 2 ** this.#failures++;
    this.failure = reason;
    this.troubledMs = this.peer.clock.monotonicMs();
    // A request whose connection breaks must not wait to try another member behind the same URL.
    const longestMs = isOffline()
      ? Math.min(OFFLINE_BACKOFF_MAX_MS, OFFLINE_FACTOR * backoffMs)
      : Math.min(URL_BACKOFF_MAX_MS, backoffMs);
    const urlMs = wasGreeted ? 0 : (longestMs * (1 + Math.random())) / 2;
    this.#avoidUntilMs = this.troubledMs + (hasUrls ? urlMs : Math.min(BACKOFF_MAX_MS, backoffMs));
  }
}
