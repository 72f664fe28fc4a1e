/** One connection of a client to a member, from greeting to end. Replies are matched with requests by their id. */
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
import { reasonOf } from "../errors.js";
import { FrameConnection, type FrameConnectionOptions, type SendResult } from "./frame-connection.js";
import { LineTimes } from "./line-times.js";
import { readyEvent } from "../tls/certified.js";
import type { Tokens } from "./tokens.js";

/** State that all connections of one client share. */
export interface ClientPeer {
  /** Without the token. */
  readonly hello: Hello;
  readonly tokens: Tokens;
  readonly clock: Clock;
  readonly frames: FrameConnectionOptions;
  readonly dialer: Dialer;
  readonly slowPeers: SlowPeers;
  /** Whether the client knows more than one member. Only then is it of use to know that one is slow. */
  hasChoice: boolean;
  /** {@link NO_CLUSTER} until the first member has greeted. After that the client refuses members of other clusters. */
  clusterId: bigint;
  /** That of the connection which has heard from its member last. */
  roundTripMs: number;
  /** Hears of each connection that ends before the member has greeted. */
  onUnmet?: ((address: Address, ending: Pick<FrameConnection, "isCutOff" | "error">) => void) | undefined;
}

/** Receives the outcome of one request: exactly one of `answered`, `lost`, `expired` and `resume` is called, once. Times are on the monotonic clock. */
export interface Waiter {
  readonly sentMs: number;
  /** When the reply is due, if the network takes no time. */
  readonly expiresAtMs: number;
  /** When it expires, however slow the network is. */
  readonly latestMs: number;
  /** Whether it expires earlier if the member falls silent. */
  readonly isImpatient: boolean;
  /** Whether it only waits for changes, so that another connection can serve it as well. */
  readonly isWatch: boolean;
  /** Whether a second member is asked if this one falls behind. */
  readonly isHedged: boolean;
  /** Whether it is sent only to a member that has lately answered a ping, because it could not leave a slow one quickly. */
  readonly needsCheck: boolean;
  /** Whether it goes to another member if this one falls silent while others respond. */
  readonly isMovable: boolean;
  /** Set by the connection: where the request ends in its stream. */
  streamBytes: number;
  answered(message: Message): void;
  /**
   * The connection ended. `sent`: the request may have reached the member. `isForeign`: the process at that address speaks another
   * protocol.
   */
  lost(reason: string, sent: boolean, isForeign: boolean, refusal?: RefusalKind): void;
  expired(): void;
  /** The request must be made again now: it was held back while the connection opened, or it is a watch that moves. */
  resume(): void;
  /** The member is late or slow. Unlike the four functions above, this is called many times, and the request goes on waiting. */
  fellBehind(): void;
}

/** How a connection has ended. `wasAwaited`: requests were waiting for replies. */
export interface Ending {
  readonly wasGreeted: boolean;
  readonly wasAwaited: boolean;
  readonly reason: string;
  readonly refusal: RefusalKind;
}

/** If a request times out and no byte arrived for this long, the connection is closed. */
const SILENCE_MS = 500;
/** A member may die after it has answered a ping. So while a request waits, it is pinged again after this much quiet. */
const PING_AGAIN_MS = 150;
/** A URL takes up to six round trips until the greeting: DNS, TCP, two for TLS, the upgrade, and the greeting itself. */
export const URL_OPENING_MS = 15_000;

export class MemberConnection {
  readonly #waiters = new PendingRequests<Waiter>();
  /**
   * Requests wait here for the token, and for a WebSocket to open. That may take longer than they have, and a request that was never
   * sent is known to have had no effect. Undefined once the greeting is sent.
   */
  #held: Waiter[] | undefined = [];
  readonly #frames: FrameConnection;
  readonly #handshake: Handshake;
  readonly #line = new LineTimes();
  #refused = false;
  #greeted = false;
  /** Set when the member stops: later requests than this one had no effect. */
  #lastRead: number | undefined;
  #isEarlier = false;
  readonly dialledMs: number;
  /** When the greeting could leave. */
  #openedMs: number;
  /** The generation of the token in the greeting. */
  #generation = 0;
  #bytesSeen = 0;
  #quietSinceMs: number | undefined;
  #ping: { readonly requestId: number; readonly done: (report: PeerReport | undefined) => void } | undefined;

  /** `ended` is called once. */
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
    // Members accept only small frames from clients, but may send larger ones: a key can have many siblings.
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

  /** Whether the member has greeted, so that it will read the requests sent now. */
  get greeted(): boolean {
    return this.#greeted && this.open;
  }

  /** Whether the member has greeted in the protocol of an earlier release. */
  get isEarlier(): boolean {
    return this.#isEarlier && this.open;
  }

  get isGathering(): boolean {
    return this.greeted && this.#frames.queuedBytes > 0;
  }

  get pending(): number {
    return this.#held?.length ?? this.#waiters.size;
  }

  /** Sends a request and registers its waiter. If the result is not `taken`, nothing was sent and the waiter will not be called. */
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
    // The member need not send anything while no request waits, so that time does not count as silence.
    if (this.#waiters.size === 0) this.#quietSinceMs = undefined;
    waiter.streamBytes = this.#frames.streamBytes;
    this.#waiters.add(requestId, waiter);
    if (this.#isTimed(waiter)) this.promptness.asked(requestId);
    return result;
  }

  /** See `PeerLine.ping`. Release 0.1 knows no ping, but answers a request for the ring at once too. */
  ping(done: (report: PeerReport | undefined) => void): boolean {
    if (!this.greeted) return false;
    const requestId = this.#waiters.nextId();
    const message: Message = { kind: this.#isEarlier ? "ring" : "ping" };
    if (this.#frames.send(this.peer.clusterId, { requestId, deadlineMs: SILENT_MS, message }) !== "taken") return false;
    this.#ping = { requestId, done };
    return true;
  }

  /** Tells the requests that their member is late or slow. */
  fellBehind(): void {
    for (const [, waiter] of this.#waiters.matching(({ isHedged }) => isHedged)) waiter.fellBehind();
  }

  /** Sends a message that gets no response, unless the greeting has yet to leave. */
  tell(message: Message): void {
    if (this.#held === undefined) this.#frames.send(this.peer.clusterId, { requestId: 0, deadlineMs: 0, message });
  }

  /**
   * Ends requests whose deadline has passed, and closes the connection if it makes no progress: connecting anew is faster than waiting
   * for TCP's timeout. Call it a few times a second while a request or the greeting is awaited.
   */
  check(nowMs: number): void {
    const { hasUrls } = this.peer.dialer;
    const openingMs = hasUrls ? URL_OPENING_MS : sharedLimits.helloTimeoutMs;
    if (!this.#greeted && nowMs - this.dialledMs >= openingMs) return this.destroy(this.#obstacle);
    if (this.#held === undefined) this.#checkReplies(nowMs);
    else {
      // Another connection may have been given the token.
      if (this.peer.tokens.current !== undefined) this.#greet();
      const reason = `${this.address}: ${this.#obstacle}`;
      for (const waiter of this.#release((each) => each.expiresAtMs <= nowMs)) waiter.lost(reason, false, false);
    }
    const lineMs = this.#greeted ? this.#line.roundTripMs : openingMs;
    if (!hasUrls) this.#frames.check(nowMs, lineMs);
  }

  /** Lets the requests that are held back choose a member again. */
  resumeHeld(): void {
    for (const waiter of this.#release(() => true)) waiter.resume();
  }

  /** For a connection that gets no further request: watches move to the next one, and it closes when the others are answered. */
  closeIfDone(): void {
    this.resumeHeld();
    for (const [requestId] of this.#waiters.matching(({ isWatch }) => isWatch)) this.#waiters.take(requestId)?.resume();
    if (this.#waiters.size === 0) this.destroy("the client has reconnected");
  }

  /** Closes the connection. Waiting requests fail with `reason`. */
  destroy(reason: string): void {
    this.#frames.destroy(reason);
  }

  /** Why the member has not greeted yet. */
  get #obstacle(): string {
    if (this.#held === undefined) return "no handshake was received";
    if (this.peer.tokens.current === undefined) return "the token function has not returned";
    return "the WebSocket has not opened: the network is down or slow, or a proxy reaches no member";
  }

  /** Sends the greeting and the requests that were held back, as soon as that is possible. */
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
    // In a data centre, a member that has died is more likely than a slow line, and the next member is near.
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
    // A request may have to wait at its member, so only a ping tells a busy member from a machine that has died.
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

  /** The connection stays open, in case the cause is a large response on a slow line. */
  #giveUpMovable(): void {
    const reason = `${this.address}: it has fallen silent, while other members respond`;
    for (const [requestId] of this.#waiters.matching(({ isMovable }) => isMovable))
      this.#waiters.take(requestId)?.lost(reason, true, false);
  }

  /** Whether the member is pinged if this request is overdue. */
  #isTimed({ isWatch, isImpatient }: Waiter): boolean {
    return !isWatch && (this.peer.hasChoice || isImpatient);
  }

  #receive(frame: Frame): void {
    const { peer } = this;
    switch (this.#handshake.judge(frame)) {
      case "greeted":
        this.#greeted = true;
        this.#isEarlier = frame.earlierProtocol !== undefined;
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
        // The member refused us instead of greeting, so it has ignored all requests that we sent after our greeting.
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
    // Undefined if the request has already timed out.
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
    // A member closes a connection that does not greet in time.
    const lacksToken = this.#held !== undefined && this.peer.tokens.current === undefined;
    const cause = lacksToken && this.#frames.reached && this.#frames.isCutOff ? this.#obstacle : why;
    const held = this.#release(() => true);
    const reached = this.#frames.reached && !this.#refused;
    const isForeign = malformed && !this.#greeted;
    const reason = `${this.address}: ${cause}`;
    const { refusal } = this.#handshake;
    this.#ping?.done(undefined);
    this.promptness.endSilence();
    if (!this.#greeted) this.peer.onUnmet?.(this.address, this.#frames);
    this.ended({ wasGreeted: this.#greeted, wasAwaited: waiters.length > 0, reason, refusal });
    for (const waiter of held) waiter.lost(reason, false, isForeign, refusal);
    for (const [requestId] of waiters) {
      const isUnread = this.#lastRead !== undefined && isLaterRequest(requestId, this.#lastRead);
      this.#waiters.take(requestId)?.lost(reason, reached && !isForeign && !isUnread, isForeign, refusal);
    }
  }
}
