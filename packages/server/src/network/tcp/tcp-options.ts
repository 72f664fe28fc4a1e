/** The options and statistics of the TCP network. */
import type { SecureContext } from "node:tls";
import { ampleMemory, limits } from "@kvorum/core";
import type { Address, Clock, Faults, Hello, Log, MemoryLimits, NetworkHandler, TextCodec } from "@kvorum/core";
import type { TlsForServer } from "../tls/secure-server.js";

export type TransportLimits = Pick<
  { readonly [K in keyof typeof limits]: number },
  | "frameBytesMax"
  | "peerQueueBytesMax"
  | "helloBytesMax"
  | "clientFrameBytesMax"
  | "replyQueueBytesPause"
  | "replyQueueBytesMax"
  | "peerConnectionsMax"
  | "dialTimeoutMs"
  | "helloTimeoutMs"
  | "stallTimeoutMs"
  | "idleTimeoutMs"
  | "lingerMs"
  | "redialMinMs"
  | "redialMaxMs"
> & {
  /**
   * `peerBytesMax` limits the memory of all inbound connections together. A few connections with large frames may
   * exceed it, as long as all together stay within `peerOverdraftBytesMax`.
   */
  readonly peerBytesMax: number;
  readonly peerOverdraftBytesMax?: number;
};

/**
 * Derives the limits on the memory and the send queues of the peer protocol's connections from the node's memory
 * budget.
 */
export function transportMemory({ peerBytesMax, peerQueueBytesMax }: MemoryLimits): Partial<TransportLimits> {
  const replyQueueBytesPause = Math.min(limits.replyQueueBytesPause, peerBytesMax / 4);
  return { peerBytesMax, peerQueueBytesMax, replyQueueBytesPause, peerOverdraftBytesMax: ampleMemory.peerBytesMax };
}

/**
 * A node's TLS settings. `context` is for the connections that it opens: it holds the node's certificate and key, and
 * the certificate authority that it trusts.
 */
export interface PeerTls extends TlsForServer {
  readonly context: SecureContext;
}

export interface TcpNetworkOptions {
  /** This node's TLS settings; undefined for connections without TLS. */
  readonly tls?: PeerTls | undefined;
  readonly text: TextCodec;
  /**
   * Whether this node may connect to an address. If not, the address counts as unreachable. This keeps a node that was
   * restored only to read a backup from contacting the live cluster.
   */
  readonly mayDial?: ((address: Address) => boolean) | undefined;
  /**
   * Returns this node's greeting (its handshake message) for a new connection. `to` is the address that it dials, or
   * the greeting that it responds to.
   */
  readonly hello: (to?: Address | Hello) => Hello;
  /**
   * Returns the cluster's ID, or NO_CLUSTER until the node has joined one. An outbound connection that was opened with
   * another ID is replaced when the next message is sent to its address.
   */
  readonly clusterId: () => bigint;
  readonly handler: NetworkHandler;
  /**
   * The address at which this node serves HTTP, to tell HTTP clients that connect to the peer port by mistake. Empty
   * while it serves none.
   */
  readonly httpAddress?: () => string;
  /**
   * Overrides for the default limits. If the node's limit on the size of a stored value is raised,
   * `clientFrameBytesMax` must be raised too, because a client's frame must hold a whole value.
   */
  readonly limits?: Partial<TransportLimits>;
  readonly clock?: Clock;
  readonly log?: Log;
  readonly faults?: Faults;
}

export interface TcpStats {
  readonly inbound: number;
  readonly outbound: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly framesSent: number;
  readonly framesReceived: number;
  /** Frames that were not sent, because there was no connection, its queue was full, or they were too large. */
  readonly framesRefused: number;
  /**
   * The numbers of connections that were closed because of invalid bytes (`malformed`), or because one side refused the
   * other (`refused`), for example because it rejected the handshake or had too many connections.
   */
  readonly malformed: number;
  readonly refused: number;
  /**
   * `heldBytes` is the memory of the peer port's inbound connections: a fixed amount for each, plus their incomplete
   * frames and unread replies. `cut` counts the connections that were closed to free such memory for others.
   */
  readonly heldBytes: number;
  readonly cut: number;
  /** The number of connections that were closed because handling a message threw an error on this node. */
  readonly mistakes: number;
}
