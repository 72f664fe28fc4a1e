/** One connection of a client to a member, from greeting to end. Replies are matched with requests by their id. */
import type { SecureContext } from "node:tls";
import {
  Handshake,
  isLaterRequest,
  sharedLimits,
  NO_CLUSTER,
  PendingRequests,
  type Address,
  type Clock,
  type Frame,
  type Hello,
  type Message,
  type RefusalKind,
} from "@kvorum/core/client";
import { parseAddress } from "./address.js";
import { dial } from "./tls/dial.js";
import { FrameConnection, type FrameConnectionOptions, type SendResult } from "./frame-connection.js";

/** State that all connections of one client share. */
export interface ClientPeer {
  readonly hello: Hello;
  readonly clock: Clock;
  readonly frames: FrameConnectionOptions;
  /** Undefined for connections without TLS. */
  readonly secure: SecureContext | undefined;
  /** {@link NO_CLUSTER} until the first member has greeted. After that the client refuses members of other clusters. */
  clusterId: bigint;
  /** Hears of each connection that ends before the member has greeted. */
  onUnmet?: ((address: Address, ending: Pick<FrameConnection, "isCutOff" | "error">) => void) | undefined;
}

/** Receives the outcome of one request: exactly one of its three functions is called, once. */
export interface Waiter {
  /** Time on the monotonic clock. */
  readonly expiresAtMs: number;
  /** Whether it expires earlier if the member falls silent. */
  readonly isImpatient: boolean;
  answered(message: Message): void;
  /**
   * The connection ended. `sent`: the request may have reached the member. `isForeign`: the process at that address speaks another
   * protocol.
   */
  lost(reason: string, sent: boolean, isForeign: boolean, refusal?: RefusalKind): void;
  expired(): void;
}

/** Called once, when the connection ends. `greeted`: the member had greeted on it. `waiting`: requests were waiting for replies. */
export type Ended = (greeted: boolean, waiting: boolean) => void;

/** If a request times out and no byte arrived for this long, the connection is closed. */
const SILENCE_MS = 500;
/**
 * A request may have to wait at its member, so only one that is answered at once tells a slow member from a machine that has died.
 * This probe is sent when an impatient request has heard nothing for so long. After a further {@link SILENCE_MS}, the member is silent.
 */
const PROBE_AFTER_MS = 200;
/** If two checks are further apart, this process was busy, and the probe's answer may be waiting to be read. */
const CHECKS_APART_MS = 100;

export class MemberConnection {
  readonly #waiters = new PendingRequests<Waiter>();
  readonly #frames: FrameConnection;
  readonly #handshake: Handshake;
  #refused = false;
  #greeted = false;
  /** Set when the member stops: later requests than this one had no effect. */
  #lastRead: number | undefined;
  #isEarlier = false;
  readonly #dialledMs: number;
  #bytesSeen = 0;
  #quietSinceMs: number | undefined;
  #checkedMs = 0;
  /** For how long no byte has followed the probe; undefined without one. */
  #probedForMs: number | undefined;

  constructor(
    readonly address: Address,
    readonly peer: ClientPeer,
    readonly ended: Ended,
  ) {
    this.#dialledMs = peer.clock.monotonicMs();
    const socket = dial(parseAddress(address), peer.secure);
    // An idle client must not keep the process alive; ClientSession does that while calls wait. Repeated after connecting, because Node may
    // use another handle then.
    socket.unref();
    socket.once("connect", () => socket.unref());
    this.#handshake = new Handshake("opener", {
      ...{ clusterId: () => peer.clusterId, hello: () => peer.hello, admit: () => undefined },
    });
    this.#frames = new FrameConnection(socket, peer.frames, {
      frame: (frame) => this.#receive(frame),
      closed: (reason, malformed) => this.#closed(reason, malformed),
    });
    // Members accept only small frames from clients, but may send larger ones: a key can have many siblings.
    this.#frames.receivedFrameBytesMax = sharedLimits.frameBytesMax;
    this.#frames.allow(peer.frames.messages.framesFrom("stranger"));
    this.#frames.send(peer.clusterId, { requestId: 0, deadlineMs: 0, message: peer.hello });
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
    return this.#waiters.size;
  }

  /** Sends a request and registers its waiter. If the result is not `taken`, nothing was sent and the waiter will not be called. */
  request(message: Message, deadlineMs: number, waiter: Waiter): SendResult {
    const requestId = this.#waiters.nextId();
    const result = this.#frames.send(this.peer.clusterId, { requestId, deadlineMs, message });
    if (result !== "taken") return result;
    // The member need not send anything while no request waits, so that time does not count as silence.
    if (this.#waiters.size === 0) this.#quietSinceMs = undefined;
    this.#waiters.add(requestId, waiter);
    return result;
  }

  /**
   * Ends requests whose deadline has passed, and closes the connection if it makes no progress: connecting anew is faster than waiting
   * for TCP's timeout. Call it a few times a second while a request or the greeting is awaited.
   */
  check(nowMs: number): void {
    if (!this.#greeted && nowMs - this.#dialledMs >= sharedLimits.helloTimeoutMs)
      return this.destroy("no greeting came");
    const { bytesReceived } = this.#frames.stats;
    if (this.#quietSinceMs === undefined || bytesReceived !== this.#bytesSeen) {
      this.#quietSinceMs = nowMs;
      this.#probedForMs = undefined;
    }
    this.#bytesSeen = bytesReceived;
    const isSilent = nowMs - this.#quietSinceMs >= PROBE_AFTER_MS && this.#probe(nowMs) >= SILENCE_MS;
    this.#checkedMs = nowMs;
    const expired = this.#waiters.matching((waiter) => waiter.expiresAtMs <= nowMs || (isSilent && waiter.isImpatient));
    for (const [requestId] of expired) this.#waiters.take(requestId)?.expired();
    if (expired.length > 0 && nowMs - this.#quietSinceMs >= SILENCE_MS)
      this.destroy("requests time out and nothing comes");
    else this.#frames.check(nowMs);
  }

  /** Closes the connection. Waiting requests fail with `reason`. */
  destroy(reason: string): void {
    this.#frames.destroy(reason);
  }

  /** Sends a probe if one is needed. Returns for how long it has been waited for. */
  #probe(nowMs: number): number {
    if (this.#probedForMs !== undefined)
      return (this.#probedForMs += Math.min(nowMs - this.#checkedMs, CHECKS_APART_MS));
    if (!this.greeted || this.#waiters.matching(({ isImpatient }) => isImpatient).length === 0) return 0;
    // The probe needs no waiter, because `check` takes any byte from the member as its answer. Release 0.1 knows no ping.
    const message: Message = { kind: this.#isEarlier ? "ring" : "ping" };
    const probe = { requestId: this.#waiters.nextId(), deadlineMs: SILENCE_MS, message };
    if (this.#frames.send(this.peer.clusterId, probe) === "taken") this.#probedForMs = 0;
    return 0;
  }

  #receive(frame: Frame): void {
    switch (this.#handshake.judge(frame)) {
      case "greeted":
        this.#greeted = true;
        this.#isEarlier = frame.earlierProtocol !== undefined;
        this.#frames.allow(this.peer.frames.messages.framesFrom("answering"));
        if (this.peer.clusterId === NO_CLUSTER) this.peer.clusterId = frame.clusterId;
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
      return this.destroy("the member stops");
    }
    // Undefined if the request has already timed out.
    this.#waiters.take(requestId)?.answered(message);
  }

  #closed(reason: string, malformed: boolean): void {
    const waiters = this.#waiters.matching(() => true);
    const reached = this.#frames.reached && !this.#refused;
    const isForeign = malformed && !this.#greeted;
    if (!this.#greeted) this.peer.onUnmet?.(this.address, this.#frames);
    this.ended(this.#greeted, waiters.length > 0);
    for (const [requestId] of waiters) {
      const isUnread = this.#lastRead !== undefined && isLaterRequest(requestId, this.#lastRead);
      this.#waiters
        .take(requestId)
        ?.lost(`${this.address}: ${reason}`, reached && !isForeign && !isUnread, isForeign, this.#handshake.refusal);
    }
  }
}
