/**
 * One connection from a client to a member, from its handshake to its end. Responses are matched with requests by their
 * ID. Each side begins with a `hello` message, which this file calls its *greeting*.
 */
import {
  Handshake,
  isLaterRequest,
  sharedLimits,
  SILENT_MS,
  NO_CLUSTER,
  NO_REPORT,
  PendingRequests,
  type Address,
  type Clock,
  type Frame,
  type Hello,
  type Message,
  type PeerReport,
  type Promptness,
  type RefusalKind,
  type SlowPeers,
} from "@kvorum/core/client";
import type { Dialer } from "./dialer.js";
import { reasonOf } from "../base/errors.js";
import { FrameConnection, type FrameConnectionOptions, type SendResult } from "./frame-connection.js";
import { LineTimes } from "./line-times.js";
import { readyEvent } from "../base/tls/certified.js";
import type { Tokens } from "./tokens.js";

/** State that all connections of one client share. */
export interface ClientPeer {
  /** The client's handshake message, without the token, which each connection adds. */
  readonly hello: Hello;
  readonly tokens: Tokens;
  readonly clock: Clock;
  readonly frames: FrameConnectionOptions;
  readonly dialer: Dialer;
  readonly slowPeers: SlowPeers;
  /**
   * Whether the client knows more than one member. If not, there is no other to choose, so it does not check whether
   * that member is slow. The exception is a request that must time out early if its member stops responding
   * (`Waiter.isImpatient`).
   */
  hasChoice: boolean;
  /**
   * The ID of the client's cluster, or {@link NO_CLUSTER} while that is unknown. Unless the session was created with an
   * ID, it comes from the first completed handshake. Once it is known, the client rejects members of other clusters.
   */
  clusterId: bigint;
  /**
   * The estimated round-trip time of the connection that has most recently received a response or a handshake. If the
   * client connects to URLs, its default timeout grows with this.
   */
  roundTripMs: number;
  /**
   * Called for each connection that ends before its handshake has completed. `connect` uses it to learn which seeds
   * have failed, and why.
   */
  onUnmet?: ((address: Address, error: FrameConnection["error"]) => void) | undefined;
}

/**
 * A pending request, as its connection sees it. Each time that a connection takes the request, it reports one outcome,
 * by calling `answered`, `lost`, `expired` or `resume`. Times are on the monotonic clock.
 */
export interface Waiter {
  readonly sentMs: number;
  /** When the request times out, before the connection adds its allowance for network latency. */
  readonly expiresAtMs: number;
  /** When the request times out at the latest, however slow the network is. */
  readonly latestMs: number;
  /**
   * Whether the request times out early if the member stops responding, even to pings. This is for requests that are
   * retried after a timeout, so that the retry can begin sooner.
   */
  readonly isImpatient: boolean;
  /**
   * Whether the request is a long poll of a watch or a subscription. Such a request may wait long for changes, and is
   * safe to repeat. So if its connection is replaced, it is sent again on the new one instead of being waited for.
   */
  readonly isWatch: boolean;
  /**
   * Whether the request is a read that may still be sent to a second member too, for example if this member is slower
   * than the others.
   */
  readonly isHedged: boolean;
  /**
   * Whether the request should wait briefly for the member's response to a ping before it is sent. This is for requests
   * that would be stuck at a member that has become slow, because they are not readily sent to a second one too:
   * writes, for example, but not long polls. The wait is skipped in some cases, such as after a recent ping, or if the
   * client knows no other member.
   */
  readonly needsCheck: boolean;
  /**
   * Whether the connection gives up on the request if this member stops responding while others still do, so that it
   * can be retried at another member before it times out.
   */
  readonly isMovable: boolean;
  /**
   * The offset in the connection's outgoing byte stream at which the request ends. The connection sets it. When the
   * response arrives, the member must have read the stream up to there, which tells how much data is still in transit.
   */
  streamBytes: number;
  answered(message: Message): void;
  /**
   * Called if the connection has ended, or has given up on the request. `sent` means that the request may have reached
   * the member. `isForeign` means that the process at that address speaks another protocol.
   */
  lost(reason: string, sent: boolean, isForeign: boolean, refusal?: RefusalKind): void;
  expired(): void;
  /**
   * Called when the request must choose a member and be sent anew. Either it was held back, for example while the
   * connection was opening, or it is a watch whose connection is being replaced.
   */
  resume(): void;
  /**
   * Called while the member responds more slowly than the others, so that a read can also be sent to a second member.
   * Unlike `answered`, `lost`, `expired` and `resume`, it may be called many times, and the request stays pending.
   */
  fellBehind(): void;
}

/**
 * How a connection has ended. `wasGreeted` means that the handshake had completed, and `wasAwaited` that requests were
 * waiting for responses. These decide whether the client backs off from the member, which it does not if an idle
 * connection has ended.
 */
export interface Ending {
  readonly wasGreeted: boolean;
  readonly wasAwaited: boolean;
  readonly reason: string;
  readonly refusal: RefusalKind;
}

/**
 * If a request times out, and nothing at all has arrived on its connection for this long plus two round trips, the
 * connection is assumed to be broken, and is closed. If pings also go unanswered, the same silence makes requests with
 * `isImpatient` time out early. Time in which a large value may be in transit over a WebSocket does not count.
 */
const SILENCE_MS = 500;
/**
 * A member may die after it has responded to a ping. So while a request is pending, the client asks for another ping
 * whenever nothing has arrived for this long plus one round trip. It does not do so for long polls. If it knows no
 * other member, it does so only for requests that give up early when pings go unanswered (`Waiter.isImpatient`).
 */
const PING_AGAIN_MS = 150;
/**
 * How long a connection to a URL may take to open. It needs up to six round trips: DNS, TCP, two for TLS, the WebSocket
 * upgrade, and Kvorum's handshake.
 */
export const URL_OPENING_MS = 15_000;

export class MemberConnection {
  readonly #waiters = new PendingRequests<Waiter>();
  /**
   * Requests that are held back until the program's token function has returned and, for a URL, the WebSocket is open.
   * That may take longer than their timeout. They are not queued on the socket, because a request that times out here
   * is then known to have had no effect. The field is undefined once the client's handshake message is sent.
   */
  #held: Waiter[] | undefined = [];
  readonly #frames: FrameConnection;
  readonly #handshake: Handshake;
  readonly #line = new LineTimes();
  #refused = false;
  #greeted = false;
  /**
   * The ID of the last request that the member has read, which it reports when it shuts down. Later requests have had
   * no effect.
   */
  #lastRead: number | undefined;
  readonly dialledMs: number;
  /**
   * When the client's handshake message could leave: the later of the moments at which it was queued and at which the
   * socket opened. The first round trip is measured from here, so it does not include the time to connect.
   */
  #openedMs: number;
  /**
   * The value of `Tokens.generation`, which counts discarded tokens, when this connection sent its token in the
   * handshake. If the counter is still the same when the member accepts the handshake, the client's current token is
   * known to be valid (`Tokens.isProven`).
   */
  #generation = 0;
  #bytesSeen = 0;
  #quietSinceMs: number | undefined;
  #ping: { readonly requestId: number; readonly done: (report: PeerReport | undefined) => void } | undefined;

  /** Starts to connect to `address`. `ended` is called once, when the connection has closed. */
  constructor(
    readonly address: Address,
    readonly peer: ClientPeer,
    readonly promptness: Promptness,
    readonly ended: (ending: Ending) => void,
  ) {
    this.dialledMs = this.#openedMs = peer.clock.monotonicMs();
    const socket = peer.dialer.dial(address);
    this.#handshake = new Handshake("opener", {
      clusterId: () => peer.clusterId,
      hello: () => peer.hello,
      admit: () => undefined,
    });
    this.#frames = new FrameConnection(socket, peer.frames, {
      frame: (frame) => this.#receive(frame),
      closed: (reason, malformed) => this.#closed(reason, malformed),
    });
    // Accept frames up to the protocol's general size limit. Members set a much smaller limit for the frames of
    // clients, but a response can be larger, because a key can have many siblings.
    this.#frames.receivedFrameBytesMax = sharedLimits.frameBytesMax;
    this.#frames.allow(peer.frames.messages.framesFrom("stranger"));
    socket.on(readyEvent(socket), () => {
      this.#openedMs = peer.clock.monotonicMs();
      if (peer.tokens.current !== undefined) this.#greet();
    });
    this.#greet();
  }

  get open(): boolean {
    return this.#frames.open;
  }

  /**
   * Whether the handshake has completed and the connection is still open, so that the member will read the requests
   * that are sent now.
   */
  get greeted(): boolean {
    return this.#greeted && this.open;
  }

  get isGathering(): boolean {
    return this.greeted && this.#frames.queuedBytes > 0;
  }

  get pending(): number {
    return this.#held?.length ?? this.#waiters.size;
  }

  /**
   * Sends a request and registers its waiter. If the client's handshake message has not been sent yet, the request is
   * only held back, which also counts as `taken`. If the result is not `taken`, nothing was sent and the waiter will
   * not be called.
   */
  request(message: Message, deadlineMs: number, waiter: Waiter): SendResult {
    if (this.#held !== undefined) {
      this.#held.push(waiter);
      return "taken";
    }
    const requestId = this.#waiters.nextId();
    const fromBytes = this.#frames.streamBytes;
    const result = this.#frames.send(this.peer.clusterId, { requestId, deadlineMs, message });
    if (result !== "taken") return result;
    this.#line.sent(fromBytes, this.#frames.streamBytes);
    // If no other request is pending, restart the measurement of how long the member has been silent. It had nothing to
    // respond to, so the time so far does not count.
    if (this.#waiters.size === 0) this.#quietSinceMs = undefined;
    waiter.streamBytes = this.#frames.streamBytes;
    this.#waiters.add(requestId, waiter);
    if (this.#isTimed(waiter)) this.promptness.asked(requestId);
    return result;
  }

  /**
   * Sends a ping. `done` gets the member's response, or undefined if the connection closes first. Returns false if no
   * ping can be sent now, as before the handshake has completed.
   */
  ping(done: (report: PeerReport | undefined) => void): boolean {
    if (!this.greeted) return false;
    const requestId = this.#waiters.nextId();
    const message: Message = { kind: "ping" };
    if (this.#frames.send(this.peer.clusterId, { requestId, deadlineMs: SILENT_MS, message }) !== "taken") return false;
    this.#ping = { requestId, done };
    return true;
  }

  /**
   * Tells the pending reads that this member is slower than the others, so that they can be sent to a second member too
   * (hedged).
   */
  fellBehind(): void {
    for (const [, waiter] of this.#waiters.matching(({ isHedged }) => isHedged)) waiter.fellBehind();
  }

  /** Sends a message that gets no response. The message is dropped if the client has not sent its handshake yet. */
  tell(message: Message): void {
    if (this.#held === undefined) this.#frames.send(this.peer.clusterId, { requestId: 0, deadlineMs: 0, message });
  }

  /**
   * Ends the requests whose deadline has passed. Also closes the connection if its handshake takes too long, or if it
   * seems broken, for example because requests time out while nothing arrives at all. Reconnecting is faster than
   * waiting for TCP's timeout. Call this a few times a second while a request or the handshake is pending.
   */
  check(nowMs: number): void {
    const { hasUrls } = this.peer.dialer;
    const openingMs = hasUrls ? URL_OPENING_MS : sharedLimits.helloTimeoutMs;
    if (!this.#greeted && nowMs - this.dialledMs >= openingMs) return this.destroy(this.#obstacle);
    if (this.#held === undefined) this.#checkReplies(nowMs);
    else {
      // The token that this connection is waiting for may have arrived through another connection's call of the token
      // function.
      if (this.peer.tokens.current !== undefined) this.#greet();
      const reason = `${this.address}: ${this.#obstacle}`;
      for (const waiter of this.#release((each) => each.expiresAtMs <= nowMs)) waiter.lost(reason, false, false);
    }
    const lineMs = this.#greeted ? this.#line.roundTripMs : openingMs;
    if (!hasUrls) this.#frames.check(nowMs, lineMs);
  }

  /**
   * Releases the requests that are waiting for this connection to open, so that they choose a member again. That is
   * done if another connection is ready first, or if this one is being replaced.
   */
  resumeHeld(): void {
    for (const waiter of this.#release(() => true)) waiter.resume();
  }

  /**
   * Drains a connection that gets no further requests. It moves the watches and unsent requests to another connection,
   * and closes this one if no other request is pending. Call it periodically until the connection has closed.
   */
  closeIfDone(): void {
    this.resumeHeld();
    for (const [requestId] of this.#waiters.matching(({ isWatch }) => isWatch)) this.#waiters.take(requestId)?.resume();
    if (this.#waiters.size === 0) this.destroy("the client has reconnected");
  }

  /**
   * Closes the connection. Its pending requests are told that it was lost for `reason`, and may go to another member.
   */
  destroy(reason: string): void {
    this.#frames.destroy(reason);
  }

  /** Why the handshake has not completed yet, as a text for error messages. */
  get #obstacle(): string {
    if (this.#held === undefined) return "no handshake was received";
    if (this.peer.tokens.current === undefined) return "the token function has not returned";
    return "the WebSocket has not opened: the network is down or slow, or a proxy reaches no member";
  }

  /**
   * Sends the client's handshake message, and then releases the requests that were held back, so that they choose a
   * member again. If the token is missing, it asks the token function for one. In that case, or if the WebSocket is not
   * open yet, it sends nothing, and is called again later.
   */
  #greet(): void {
    const { tokens, dialer, hello, clusterId, clock } = this.peer;
    const held = this.#held;
    const credential = tokens.current;
    if (held === undefined || !this.open) return;
    if (credential === undefined) {
      const fail = (error: unknown): void => {
        if (this.#held !== undefined) this.destroy(reasonOf(error));
      };
      return void tokens.ask().then(() => this.#greet(), fail);
    }
    if (dialer.hasUrls && !this.#frames.reached) return;
    this.#held = undefined;
    this.#generation = tokens.generation;
    this.#openedMs = clock.monotonicMs();
    this.#frames.send(clusterId, {
      requestId: 0,
      deadlineMs: 0,
      message: credential ? { ...hello, credential } : hello,
    });
    for (const waiter of held) waiter.resume();
  }

  #release(matches: (waiter: Waiter) => boolean): readonly Waiter[] {
    const released = this.#held?.filter(matches) ?? [];
    this.#held &&= this.#held.filter((waiter) => !matches(waiter));
    return released;
  }

  #checkReplies(nowMs: number): void {
    const frames = this.#frames;
    const { bytesReceived } = frames.stats;
    // Extend the timeouts during large transfers only on connections to URLs. Direct TCP is used within a data center,
    // where a dead member is more likely than a slow network, and another member is close by.
    const isBusy =
      this.peer.dialer.hasUrls &&
      (!this.#greeted || this.#line.isBusy(nowMs, frames.streamBytes, bytesReceived, frames.isInFrame));
    if (this.#quietSinceMs === undefined || bytesReceived !== this.#bytesSeen || isBusy) this.#quietSinceMs = nowMs;
    this.#bytesSeen = bytesReceived;
    const { promptness } = this;
    const { roundTripMs } = this.#line;
    if (isBusy && this.#line.mayDelayPing(frames.isInFrame)) promptness.excuse();
    const quietMs = nowMs - this.#quietSinceMs;
    const isQuiet = quietMs >= PING_AGAIN_MS + roundTripMs;
    if (isQuiet && this.#waiters.matching((waiter) => this.#isTimed(waiter)).length > 0) promptness.doubt();
    const silenceMs = SILENCE_MS + 2 * roundTripMs;
    // Judge the member by its unanswered pings, and not by its late requests. A healthy member may take long for a
    // request, for example while it waits for other replicas, but it responds to a ping at once.
    const isUnanswered = promptness.unansweredMs >= SILENT_MS + 2 * roundTripMs;
    const isSilent = isUnanswered && quietMs >= silenceMs;
    const dueMs = isBusy ? -Infinity : nowMs - roundTripMs;
    const expired = this.#waiters.matching(
      (waiter) => waiter.latestMs <= nowMs || waiter.expiresAtMs <= dueMs || (isSilent && waiter.isImpatient),
    );
    for (const [requestId] of expired) this.#waiters.take(requestId)?.expired();
    if (expired.length > 0 && this.#greeted && quietMs >= silenceMs)
      this.destroy("requests are timing out and nothing is being received");
    else if (isUnanswered && promptness.isLate) this.#giveUpMovable();
  }

  /**
   * Called when this member responds to no ping, while others do. It tells each pending request that can be retried
   * elsewhere (`isMovable`) that it was lost and may have arrived, so that its call need not wait for the timeout. The
   * connection stays open, in case the cause is only a large response on a slow network.
   */
  #giveUpMovable(): void {
    const reason = `${this.address}: it has fallen silent, while other members respond`;
    for (const [requestId] of this.#waiters.matching(({ isMovable }) => isMovable))
      this.#waiters.take(requestId)?.lost(reason, true, false);
  }

  /**
   * Whether this request's response time may be measured, so that the member is pinged if the response is overdue. That
   * is useful only if the client has another member to choose, or the request times out early when pings go unanswered
   * (`isImpatient`). A long poll is never timed, because it is slow on purpose.
   */
  #isTimed({ isWatch, isImpatient }: Waiter): boolean {
    return !isWatch && (this.peer.hasChoice || isImpatient);
  }

  #receive(frame: Frame): void {
    const { peer } = this;
    switch (this.#handshake.judge(frame)) {
      case "greeted":
        this.#greeted = true;
        this.#frames.allow(peer.frames.messages.framesFrom("answering"));
        this.#line.greeted(peer.clock.monotonicMs() - this.#openedMs);
        this.promptness.usualMs = this.#line.roundTripMs;
        peer.roundTripMs = this.#line.roundTripMs;
        if (this.#generation === peer.tokens.generation) peer.tokens.isProven = true;
        if (peer.clusterId === NO_CLUSTER) peer.clusterId = frame.clusterId;
        return;
      case "deliver":
        return this.#answer(frame.envelope.requestId, frame.envelope.message);
      case "refuse":
      case "refused":
        // If the member has rejected the handshake instead of completing it, it has ignored all requests that we sent
        // after our handshake message. So they had no effect.
        this.#refused = this.#handshake.hello === undefined;
        return this.destroy(this.#handshake.reason);
    }
  }

  #answer(requestId: number, message: Message): void {
    if (message.kind === "pong" && message.lastRead !== undefined) {
      this.#lastRead = message.lastRead;
      return this.destroy("the member is stopping");
    }
    const ping = this.#ping;
    if (requestId === ping?.requestId) {
      this.#ping = undefined;
      return ping.done(message.kind === "status" ? message : NO_REPORT);
    }
    this.promptness.answered(requestId);
    // There is no waiter for this response if its request has already timed out, or has moved to another connection.
    const waiter = this.#waiters.take(requestId);
    if (waiter === undefined) return;
    const line = this.#line;
    if (message.kind === "send-again") this.tell({ ...message, kind: "sending-again" });
    line.answered(waiter.streamBytes, line.roundTripMs === 0 ? 0 : this.peer.clock.monotonicMs() - waiter.sentMs);
    this.peer.roundTripMs = line.roundTripMs;
    waiter.answered(message);
  }

  #closed(why: string, malformed: boolean): void {
    const waiters = this.#waiters.matching(() => true);
    // A member closes a connection whose handshake does not arrive in time. If we were still waiting for the token
    // function, report that as the cause.
    const lacksToken = this.#held !== undefined && this.peer.tokens.current === undefined;
    const cause = lacksToken && this.#frames.reached && this.#frames.isCutOff ? this.#obstacle : why;
    const held = this.#release(() => true);
    const reached = this.#frames.reached && !this.#refused;
    const isForeign = malformed && !this.#greeted;
    const reason = `${this.address}: ${cause}`;
    const { refusal } = this.#handshake;
    this.#ping?.done(undefined);
    this.promptness.endSilence();
    if (!this.#greeted) this.peer.onUnmet?.(this.address, this.#frames.error);
    this.ended({ wasGreeted: this.#greeted, wasAwaited: waiters.length > 0, reason, refusal });
    for (const waiter of held) waiter.lost(reason, false, isForeign, refusal);
    for (const [requestId] of waiters) {
      const isUnread = this.#lastRead !== undefined && isLaterRequest(requestId, this.#lastRead);
      this.#waiters.take(requestId)?.lost(reason, reached && !isForeign && !isUnread, isForeign, refusal);
    }
  }
}
