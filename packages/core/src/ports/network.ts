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
 * The result of sending a message. `taken`: it was queued for sending. `full`: the queue has reached its limit.
 * `too-large`: the other side would refuse the message. `closed`: the connection can no longer be used.
 */
export type SendResult = "taken" | "full" | "too-large" | "closed";

/** The connection that a message arrived on, and the way to reply. */
export interface Link extends Remote {
  readonly hello: Hello;
  /** What the other side's TLS certificate says. Undefined without TLS, or without a certificate. */
  readonly certified?: Certified | undefined;
  readonly hangup: Hangup;
  /**
   * Sends the reply to the request `requestId` on the same connection. Like any message, the reply is lost if the
   * connection breaks.
   */
  reply(requestId: number, message: Message): void;
}

export interface NetworkHandler {
  /**
   * Checks the handshake message (`hello`) of a new inbound connection. Returns the reason to refuse it, or undefined
   * to accept it. See `Host.admit` in handshake.ts.
   */
  admit(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined;
  /**
   * Checks the other side's response (`hello`) to this node's handshake message (`own`) on an outbound connection.
   * Returns the reason not to trust that side, or undefined.
   */
  doubt?(hello: Hello, own?: Hello, remote?: Remote): string | undefined;
  /**
   * The response that challenges the sender of `hello` to prove that it is a member. Undefined if no proof is required.
   * See `Host.challenge`.
   */
  challenge?(hello: Hello): Hello | undefined;
  /**
   * Called when a member of another cluster connects, because it expects one of its own members at this address. May
   * return a more helpful reason for refusing it than the usual one. See `Host.sought`.
   */
  sought?(hello: Hello): string | undefined;
  /**
   * This node's proof of membership, if the other side's `answer` to its handshake message (`own`) asks for one. See
   * `Host.prove`.
   */
  prove?(own: Hello, answer: Hello): Proof | undefined;
  /**
   * Messages that must be sent once on each connection to a member, before any further message. A cluster backup uses
   * them to tell other members that this node has taken its snapshot (I501). The list must be a new object whenever it
   * changes, because connections compare it by identity.
   */
  markers?(): readonly Message[] | undefined;
  receive(envelope: Envelope, link: Link): void;
  /**
   * Reports that the other side accepted an outbound connection, and then refused the handshake. `reason` is text for
   * people.
   */
  refused(address: Address, reason: string, kind: RefusalKind): void;
  /**
   * Reports that messages to this address were lost.
   *
   * If `sent` is false, the address could not be reached, and none of the queued messages left this node. If it is
   * true, the connection broke, and messages sent on it may or may not have arrived. `lastRead` is set if the other
   * side has shut down cleanly: it has read no request after the one with this id.
   */
  lost(address: Address, sent: boolean, lastRead?: number): void;
}

/**
 * The queue in which clients' requests wait before they reach the node's admission. Each of the two sees only a part of
 * a flood's growth, so admission judges both, and they shed together (decision 115).
 */
export interface PortQueue {
  /** How many requests wait, plus all that it has ever refused. */
  readonly withheld: number;
  /** Begins a flood in this queue, or prolongs it. */
  shed(): void;
}

/**
 * The network port. It sends messages (frames) to each address in order and at most once. If a frame is lost, so are
 * all later ones on that connection. Frames sent in one turn of the event loop leave together. Each address has a
 * bounded queue, and frames that do not fit are refused.
 *
 * Gossip is an exception. If a connection is congested, gossip is also sent over a second one. So it may overtake other
 * frames, and arrive twice.
 */
export interface Network {
  /**
   * Queues a message for sending. Returns `taken`, or why it was refused, such as `full` if the queue for that address
   * is full, or `closed` if the address can't be reached now.
   */
  send(to: Address, envelope: Envelope): SendResult;
  /**
   * Calls `run` once, just before the messages queued in this turn of the event loop are sent. This lets the caller
   * combine what several requests ask of one member into one message.
   */
  atTurnsEnd(run: () => void): void;
  /**
   * Why this node has recently failed to connect to others, such as an error of DNS or TLS. Undefined if no reason is
   * known.
   */
  readonly obstacle?: string | undefined;
  /** Why this node has recently failed to connect to the given address. Undefined if no reason is known. */
  obstacleAt?(address: Address): string | undefined;
  /**
   * A counter that rises whenever the process takes a waiting connection or request from a queue, on any of its ports.
   * As long as it changes, the process is still working through a backlog.
   */
  readonly queued?: number | undefined;
  readonly portQueue?: PortQueue | undefined;
  close(done: () => void): void;
}
