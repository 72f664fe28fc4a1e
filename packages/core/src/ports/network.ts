/**
 * The network port: sends messages to addresses and delivers those that arrive. Every implementation really encodes and
 * decodes them.
 */
import type { Certified, Remote } from "../wire/handshake.js";
import type { Envelope, Hello, Message, Proof } from "../wire/messages.js";
import type { RefusalKind } from "../wire/refusal.js";
import type { Hangup } from "./hangup.js";

/** `host:port` at which a node accepts connections of members and clients. */
export type Address = string;

/**
 * `full`: the queue has reached its limit. `too-large`: the other side would refuse the message. `closed`: the
 * connection can no longer be used.
 */
export type SendResult = "taken" | "full" | "too-large" | "closed";

/** The connection that a message arrived on, and the way to reply. */
export interface Link extends Remote {
  readonly hello: Hello;
  /** A version of the protocol that both sides speak: 1 or 2. Greetings do not tell a later one. */
  readonly protocol: number;
  /** Undefined without TLS, or without a certificate. */
  readonly certified?: Certified | undefined;
  readonly hangup: Hangup;
  /** Answers the request `requestId` on the same connection. Like any frame, the answer is lost if the connection is. */
  reply(requestId: number, message: Message): void;
}

export interface NetworkHandler {
  /** Checks the greeting of a new inbound connection, as `Host.admit` in handshake.ts does. */
  admit(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined;
  /** Checks the answer to this node's greeting `own`. Returns the reason not to believe it, or undefined. */
  doubt?(hello: Hello, own?: Hello, remote?: Remote): string | undefined;
  /** See `Host.challenge`. Undefined where members prove nothing. */
  challenge?(hello: Hello): Hello | undefined;
  /** See `Host.sought`. */
  sought?(hello: Hello): string | undefined;
  /** See `Host.prove`. */
  prove?(own: Hello, answer: Hello): Proof | undefined;
  /**
   * Messages that must precede all further frames to members, once on each connection (I501). The list is a new object
   * whenever it changes.
   */
  markers?(): readonly Message[] | undefined;
  receive(envelope: Envelope, link: Link): void;
  /** The other side accepted an outbound connection and then refused the greeting. `reason` is for people. */
  refused(address: Address, reason: string, kind: RefusalKind): void;
  /**
   * Frames to this address were lost. `sent` false: it could not be reached, and none of the waiting frames left this
   * node. `sent` true: the connection broke, and frames sent on it may or may not have arrived. `lastRead`: the other
   * side has stopped, and has read no request after the one with this id.
   */
  lost(address: Address, sent: boolean, lastRead?: number): void;
}

/**
 * Sends frames in order for each address and at most once. If a frame is lost, so are all later ones on that
 * connection. Frames sent in one turn of the event loop leave together. Each address has a bounded queue; frames that
 * do not fit are refused. Gossip may overtake other frames, and then arrives twice.
 */
export interface Network {
  /** Returns `taken`, or why the frame was refused: `full` if the queue to that address is, `closed` if it can't be reached now. */
  send(to: Address, envelope: Envelope): SendResult;
  /** Calls `run` once, before the frames of this turn leave. So what several requests ask of one member can share a frame. */
  atTurnsEnd(run: () => void): void;
  /** What has lately kept this node from connecting, such as the resolver or TLS; undefined if the network knows no reason. */
  readonly obstacle?: string | undefined;
  /** The same for one address. */
  obstacleAt?(address: Address): string | undefined;
  /** A number that grows while the process takes connections or requests from a queue, on any of its ports. */
  readonly queued?: number | undefined;
  close(done: () => void): void;
}
