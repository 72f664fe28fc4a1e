/**
 * One connection between two nodes, seen from either side: a handshake (the *greeting*), then messages, then the end.
 * The carrier of its frames (TCP, memory, or the simulator's network) is passed in, so all implementations of the
 * network port behave alike.
 */
import { assert } from "../base/assert.js";
import { fail } from "../base/failure.js";
import { isLaterRequest } from "../base/pending-requests.js";
import type { Frame } from "../wire/frame.js";
import type { AllowedFrames } from "../wire/message-set.js";
import { Handshake, type Certified, type Host } from "../wire/handshake.js";
import { allMessages } from "../wire/all-messages.js";
import type { Envelope, Hello, Message } from "../wire/messages.js";
import { Hangup } from "./hangup.js";
import type { HeldFrames } from "./held-frames.js";
import type { Address, Link, SendResult } from "./network.js";

const UNREAD = "too many bytes of responses are waiting to be read on this connection; request less at once";
const STOPPING = "this node is stopping";
const OVERSIZED = "the response exceeds the maximum message size";

/** Carries the frames of one connection. */
export interface Pipe {
  readonly open: boolean;
  /** Whether any data was passed to the other side, so that frames may have arrived. */
  readonly reached: boolean;
  /** What the other side's TLS certificate says. Undefined without TLS, or without a certificate. */
  readonly certified?: Certified | undefined;
  readonly isWebSocket?: boolean;
  send(clusterId: bigint, envelope: Envelope): SendResult;
  /** Creates a buffer, with this pipe's size limits, for frames that may be sent only after the handshake. */
  hold(): HeldFrames;
  /**
   * Sets which kinds of frame the other side may send from now on. Any other frame ends the connection as soon as its
   * header has arrived.
   */
  allow(frames: AllowedFrames): void;
  /** Sends the queued frames, then closes. Frames that still arrive are ignored. */
  end(reason: string): void;
  /** Closes at once; queued frames are lost. Calls the handler's `closed` before it returns. */
  destroy(reason: string): void;
}

/** Handles the frames that arrive on one connection, and its end. A `Pipe`, such as a TCP socket, delivers them. */
export interface PipeHandler {
  /** Blobs in the frame are slices of the received bytes (see FrameParser). Throwing a MalformedError ends the connection. */
  frame(frame: Frame): void;
  /**
   * Called once when the connection has closed, after the last frame. `reason` is text for people. `malformed` says
   * that the other side sent invalid bytes.
   */
  closed(reason: string, malformed: boolean): void;
}

/** What one connection between two nodes (a `Session`) needs from the network port that it belongs to. */
export interface SessionOwner<P extends Pipe> extends Host {
  /**
   * Called when this side of a connection has accepted the other side's greeting, and its proof of identity if one was
   * required.
   */
  greeted(session: Session<P>): void;
  /**
   * Messages that must be sent once on each connection to a member, before any further message. A cluster backup uses
   * them to announce that this node has taken its snapshot, so that the receiver knows which messages were sent after
   * that snapshot. See `NetworkHandler.markers`.
   */
  markers?(): readonly Message[] | undefined;
  receive(envelope: Envelope, session: Session<P>): void;
  /**
   * Lets the network replace the reason for refusing a handshake by a more specific one, if it knows the underlying
   * cause.
   */
  causeOf?(session: Session<P>, refusal: string): string;
  /** Called when one side has refused the other's handshake. `byUs` is true if this side has refused. */
  refused(session: Session<P>, reason: string, byUs: boolean): void;
  /**
   * Called when a reply could not be sent, because it was too large or the queue was full, and the error response that
   * should have replaced it could not be sent either.
   */
  replyLost(session: Session<P>, why: SendResult): void;
  ended(session: Session<P>, reason: string, malformed: boolean): void;
}

export class Session<P extends Pipe> implements Link, PipeHandler {
  readonly pipe: P;
  readonly handshake: Handshake;
  readonly hangup = new Hangup();
  /** The cluster ID that this side has sent in its handshake. */
  readonly greetedAs: bigint;
  /**
   * The id of the last request that the other side has read, if it has reported that while shutting down. Later
   * requests had no effect there.
   */
  lastReadThere: number | undefined;
  #lastRead = 0;
  #refused = false;
  /**
   * Buffers outgoing frames until the other side has proven that it is a member. Undefined if frames can be sent
   * directly.
   */
  #held: HeldFrames | undefined;
  /**
   * Whether this side has sent its proof of membership, and does not know yet if it was accepted. There is no explicit
   * acknowledgement: the next ordinary message from the other side shows it.
   */
  #isProofOpen = false;
  #sentMarkers: readonly Message[] | undefined;

  constructor(
    readonly side: "opener" | "acceptor",
    /** The other side's address: the one connected to, or the one the connection came from. */
    readonly address: Address,
    readonly owner: SessionOwner<P>,
    open: (handler: PipeHandler) => P,
  ) {
    this.handshake = new Handshake(side, owner, () => this.pipe.certified, this);
    this.greetedAs = owner.clusterId();
    this.pipe = open(this);
    this.pipe.allow(allMessages.framesFrom("stranger"));
    if (side === "acceptor") return;
    const hello = this.handshake.open(address);
    this.#say(hello);
    const isMember = hello.role === "member" && (hello.credential ?? hello.challenge ?? hello.marks) !== undefined;
    if (isMember) this.#held = this.pipe.hold();
  }

  /**
   * Whether the other side may have acted on any message sent on this connection. It cannot have if the messages were
   * still buffered here, waiting for the handshake to finish. Nor can it have if it refused the handshake, because it
   * then ignores all that follows.
   */
  get mayHaveArrived(): boolean {
    return this.pipe.reached && this.#held === undefined && (this.isAdmitted || !this.#refused);
  }

  /** Whether the other side has accepted this side's handshake, as far as this side knows. */
  get isAdmitted(): boolean {
    return this.isGreeted && !this.#isProofOpen;
  }

  get isGreeted(): boolean {
    return this.handshake.hello !== undefined;
  }

  get certified(): Certified | undefined {
    return this.pipe.certified;
  }

  get isWebSocket(): boolean | undefined {
    return this.pipe.isWebSocket;
  }

  get hello(): Hello {
    const { hello } = this.handshake;
    assert(hello !== undefined, "a link is handed out after its greeting");
    return hello;
  }

  /**
   * Sends a message on this connection. During a cluster backup, marker messages tell other members that this node has
   * taken its snapshot (`SessionOwner.markers`). They are sent first, if this connection has not carried them yet. If
   * the other side still has to prove that it is a member, the message is buffered until it has.
   */
  send(clusterId: bigint, envelope: Envelope): SendResult {
    const markers = this.owner.markers?.();
    if (markers !== this.#sentMarkers && (this.side === "opener" || this.hello.role === "member")) {
      for (const message of markers ?? []) {
        const result = this.#pass(clusterId, { requestId: 0, deadlineMs: 0, message });
        if (result !== "taken") return result;
      }
      this.#sentMarkers = markers;
    }
    return this.#pass(clusterId, envelope);
  }

  #pass(clusterId: bigint, envelope: Envelope): SendResult {
    return this.#held === undefined || !this.pipe.open
      ? this.pipe.send(clusterId, envelope)
      : this.#held.send(clusterId, envelope);
  }

  reply(requestId: number, message: Message): void {
    const result = this.#send(requestId, message);
    if (result !== "full" && result !== "too-large") return;
    // The reply could not be sent, and would normally be replaced by an error response. But if this node has opened the
    // connection, the other node does not expect error responses on it: it would treat one as a violation of the
    // protocol, and close the connection. So send nothing. On such a connection this node only replies to gossip, which
    // is repeated anyway.
    if (this.side === "opener") return;
    // The reply is too large, or the send queue is full, so send a short error response instead. Otherwise the other
    // side would wait until its deadline and consider this node unreachable.
    const { failure } =
      result === "full" ? fail("overloaded", UNREAD, "unknown") : fail("too-large", OVERSIZED, "unknown");
    if (this.#send(requestId, { kind: "failed", failure }) !== "taken") this.owner.replyLost(this, result);
  }

  /** Refuses the other side's handshake: sends it the reason, then closes the connection. */
  refuse(refusal: string): void {
    const reason = this.owner.causeOf?.(this, refusal) ?? refusal;
    this.owner.refused(this, reason, true);
    this.#say({ kind: "refused", reason });
    this.pipe.end(reason);
  }

  /**
   * Ends the connection because this node is stopping. It first tells the other side which request it has read last, so
   * that the other side knows that later ones had no effect (I913).
   */
  leave(): void {
    if (this.side === "acceptor" && this.pipe.open) {
      if (!this.isGreeted) this.#say({ kind: "refused", reason: STOPPING });
      else this.#say({ kind: "pong", lastRead: this.#lastRead });
    }
    this.pipe.end(STOPPING);
  }

  frame(frame: Frame): void {
    switch (this.handshake.judge(frame)) {
      case "deliver":
        this.#isProofOpen = false;
        return this.#deliver(frame.envelope);
      case "challenged":
        this.pipe.allow(allMessages.framesFrom("challenged"));
        return this.#sayNext();
      case "greeted":
        this.pipe.allow(allMessages.framesFrom(this.side === "opener" ? "answering" : this.hello.role));
        this.#sayNext();
        this.#release();
        return this.owner.greeted(this);
      case "refuse":
        return this.refuse(this.handshake.reason);
      case "refused":
        this.#refused = true;
        this.owner.refused(this, this.handshake.reason, false);
        return this.pipe.destroy(`refused: ${this.handshake.reason}`);
    }
  }

  closed(reason: string, malformed: boolean): void {
    this.owner.ended(this, reason, malformed);
    this.hangup.happen();
  }

  #deliver(envelope: Envelope): void {
    const { requestId, message } = envelope;
    if (this.side === "acceptor") {
      if (requestId !== 0 && isLaterRequest(requestId, this.#lastRead)) this.#lastRead = requestId;
    } else if (message.kind === "pong" && message.lastRead !== undefined) {
      this.lastReadThere = message.lastRead;
      return this.pipe.destroy("the other side stops");
    }
    this.owner.receive(envelope, this);
  }

  #sayNext(): void {
    const { next } = this.handshake;
    if (next === undefined) return;
    this.#isProofOpen = next.kind === "proof";
    this.#say(next);
  }

  #release(): void {
    const held = this.#held;
    this.#held = undefined;
    held?.release((clusterId, envelope) => void this.pipe.send(clusterId, envelope));
  }

  #say(message: Message): void {
    this.pipe.send(this.owner.clusterId(), { requestId: 0, deadlineMs: 0, message });
  }

  #send(requestId: number, message: Message): SendResult {
    return this.send(this.owner.clusterId(), { requestId, deadlineMs: 0, message });
  }
}
