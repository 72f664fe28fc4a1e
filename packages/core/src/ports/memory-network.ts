/**
 * The network port within one process, for tests of the node. Every frame is really encoded and decoded. Messages are
 * delivered only when the `defer` function of the test runs them, so the test decides when, and the same order gives
 * the same run.
 */
import type { Address } from "./network.js";
import { MemoryPipe, type MemoryNetworkOptions } from "./memory-pipe.js";
import { PipedEndpoint, type EndpointIdentity } from "./piped-endpoint.js";
import { Session } from "./session.js";

export type { MemoryNetworkOptions } from "./memory-pipe.js";

/**
 * An in-memory network for tests. Any two of its endpoints can reach each other, unless {@link cut} has put a network
 * partition between them.
 */
export class MemoryNetwork {
  readonly #endpoints = new Map<Address, MemoryEndpoint>();
  readonly #cuts = new Set<string>();

  constructor(readonly options: MemoryNetworkOptions) {}

  /** Listens at `address`; the address of a closed endpoint may be used again. */
  endpoint(address: Address, identity: EndpointIdentity): MemoryEndpoint {
    const endpoint = new MemoryEndpoint(this, address, identity);
    this.#endpoints.set(address, endpoint);
    return endpoint;
  }

  /** Closes the connections between two addresses, losing the messages in flight, and refuses new ones. */
  cut(a: Address, b: Address): void {
    this.#cuts.add(pairOf(a, b));
    this.#endpoints.get(a)?.drop(b);
    this.#endpoints.get(b)?.drop(a);
  }

  heal(a: Address, b: Address): void {
    this.#cuts.delete(pairOf(a, b));
  }

  /** The endpoint at `to`, if `from` can reach it. */
  reach(from: Address, to: Address): MemoryEndpoint | undefined {
    const endpoint = this.#endpoints.get(to);
    return endpoint?.isClosed === false && !this.#cuts.has(pairOf(from, to)) ? endpoint : undefined;
  }
}

function pairOf(a: Address, b: Address): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

type MemorySession = Session<MemoryPipe>;

export class MemoryEndpoint extends PipedEndpoint<MemoryPipe> {
  constructor(
    readonly hub: MemoryNetwork,
    readonly address: Address,
    identity: EndpointIdentity,
  ) {
    super(identity);
  }

  /** Closes all connections between this endpoint and `address`. */
  drop(address: Address): void {
    for (const session of this.sessions) if (session.address === address) session.pipe.destroy("cut");
  }

  /** Accepts a connection opened by `from`. */
  accept(from: Address, opener: MemoryPipe): MemoryPipe {
    const session = this.#open("acceptor", from, () => opener);
    this.sessions.add(session);
    session.pipe.other = opener;
    return session.pipe;
  }

  atTurnsEnd(run: () => void): void {
    this.hub.options.defer(run);
  }

  protected dial(to: Address): MemorySession {
    const session = this.#open("opener", to, (self) => this.hub.reach(this.address, to)?.accept(this.address, self));
    this.keepOutbound(session);
    return session;
  }

  protected afterClose(done: () => void): void {
    this.hub.options.defer(done);
  }

  #open(
    side: "opener" | "acceptor",
    address: Address,
    connect: (self: MemoryPipe) => MemoryPipe | undefined,
  ): MemorySession {
    return new Session(side, address, this, (handler) => new MemoryPipe(this.hub.options, handler, connect));
  }
}
