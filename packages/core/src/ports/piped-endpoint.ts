/**
 * What network ports in memory and in the simulator have in common. There is one outbound connection for each address;
 * a reply returns on the connection of its request.
 */
import type { Certified, Remote } from "../wire/handshake.js";
import type { Envelope, Hello, Message, Proof } from "../wire/messages.js";
import type { Address, Network, NetworkHandler, SendResult } from "./network.js";
import type { Pipe, Session, SessionOwner } from "./session.js";

/** Supplies an endpoint's handshake message and cluster ID, and the handler for what it receives. */
export interface EndpointIdentity {
  readonly hello: (to?: Address | Hello) => Hello;
  readonly clusterId: () => bigint;
  readonly handler: NetworkHandler;
}

export abstract class PipedEndpoint<P extends Pipe> implements Network, SessionOwner<P> {
  readonly #identity: EndpointIdentity;
  readonly #outbound = new Map<Address, Session<P>>();
  protected readonly sessions = new Set<Session<P>>();
  #closed = false;

  constructor(identity: EndpointIdentity) {
    this.#identity = identity;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Opens a connection and passes it to {@link keepOutbound}; undefined if no address can be reached. */
  protected abstract dial(to: Address): Session<P> | undefined;

  abstract atTurnsEnd(run: () => void): void;

  /** Calls `done` in a later turn of the event loop. `close` calls this after it has told all connections to end. */
  protected abstract afterClose(done: () => void): void;

  send(to: Address, envelope: Envelope): SendResult {
    if (this.#closed) return "closed";
    const clusterId = this.clusterId();
    const known = this.#outbound.get(to);
    if (known?.pipe.open === true && known.greetedAs === clusterId) {
      return known.send(clusterId, envelope);
    }
    const session = this.dial(to);
    if (session === undefined) return "closed";
    // If there is still an open connection to this address, it was opened when this node had another cluster ID, so the
    // new connection replaces it. The old one is ended only after the new one is registered. Otherwise its end would be
    // reported as a loss of messages to that address.
    known?.pipe.end("replaced by a connection with a new greeting");
    return session.send(clusterId, envelope);
  }

  /** Closes the outbound connection to `address`. The next frame opens another. */
  forget(address: Address): void {
    this.#outbound.get(address)?.pipe.destroy("forgotten");
  }

  close(done: () => void): void {
    this.#closed = true;
    for (const session of this.sessions) session.leave();
    this.afterClose(done);
  }

  hello(to?: Address | Hello): Hello {
    return this.#identity.hello(to);
  }

  challenge(hello: Hello): Hello | undefined {
    return this.#identity.handler.challenge?.(hello);
  }

  prove(own: Hello, answer: Hello): Proof | undefined {
    return this.#identity.handler.prove?.(own, answer);
  }

  markers(): readonly Message[] | undefined {
    return this.#identity.handler.markers?.();
  }

  clusterId(): bigint {
    return this.#identity.clusterId();
  }

  admit(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined {
    return this.#identity.handler.admit(hello, certified, own, remote);
  }

  doubt(hello: Hello, _certified?: Certified, own?: Hello, remote?: Remote): string | undefined {
    return this.#identity.handler.doubt?.(hello, own, remote);
  }

  sought(hello: Hello): string | undefined {
    return this.#identity.handler.sought?.(hello);
  }

  greeted(): void {}

  receive(envelope: Envelope, session: Session<P>): void {
    if (!this.#closed) this.#identity.handler.receive(envelope, session);
  }

  refused(session: Session<P>, reason: string, byUs: boolean): void {
    if (session.side === "acceptor" || this.#closed) return;
    if (byUs) this.#lose(session);
    else this.#identity.handler.refused(session.address, reason, session.handshake.refusal);
  }

  replyLost(session: Session<P>, why: SendResult): void {
    if (why === "full" && session.side === "acceptor") session.pipe.destroy("replies are not read");
  }

  ended(session: Session<P>): void {
    this.sessions.delete(session);
    this.#lose(session);
  }

  /** Registers the outbound connection `session`, so that all further frames to the address at its other end use it. */
  protected keepOutbound(session: Session<P>): void {
    this.sessions.add(session);
    this.#outbound.set(session.address, session);
  }

  /** Stops delivering messages. */
  protected shut(): void {
    this.#closed = true;
  }

  #lose(session: Session<P>): void {
    if (this.#outbound.get(session.address) !== session) return;
    this.#outbound.delete(session.address);
    if (!this.#closed) this.#identity.handler.lost(session.address, session.mayHaveArrived, session.lastReadThere);
  }
}
