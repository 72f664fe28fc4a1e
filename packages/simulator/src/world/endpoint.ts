/** The network port of one process, member or client, over simulated connections. Greetings, refusals and replies work as in the real transport. */
import { PipedEndpoint, Session, type EndpointIdentity, type Rng } from "@kvorum/core";
import type { Host } from "./hosts.js";
import type { SimNetwork } from "./network.js";
import { SimPipe } from "./pipe.js";
import type { Process } from "./process.js";

export interface EndpointOptions extends EndpointIdentity {
  /** The name of its host, which identifies network paths. */
  readonly name: string;
  readonly address: string;
  readonly process: Process;
  /** The process is never one of those with long turns. */
  readonly hasShortTurns?: boolean | undefined;
}

export type SimSession = Session<SimPipe>;

/** A turn of the event loop takes up to this long, and in a quarter of all processes longer, as if they had much to do: what arrives meanwhile belongs to it. */
const TURN_MS = 1;
const BUSY_TURN_MS = 50;

export class Endpoint extends PipedEndpoint<SimPipe> {
  #silent = false;
  readonly #turns: Rng;
  readonly #turnMs: number;

  constructor(
    readonly network: SimNetwork,
    readonly options: EndpointOptions,
  ) {
    super(options);
    this.#turns = network.rng.fork(`turns/${options.name}/${network.timeline.nowMs}`);
    this.#turnMs = this.#turns.chance(0.25) && options.hasShortTurns !== true ? BUSY_TURN_MS : TURN_MS;
  }

  get name(): string {
    return this.options.name;
  }

  /** The machine has no power, so that not even its kernel refuses connections. */
  get isSilent(): boolean {
    return this.#silent;
  }

  /** Runs code inside the process, so that a paused process runs it later and a dead one never. */
  run(task: () => void): void {
    this.options.process.run(task);
  }

  /** The process is gone, and with it its connections. */
  vanish(isSilent: boolean): void {
    this.shut();
    this.#silent = isSilent;
    for (const session of this.sessions) session.pipe.vanish(isSilent);
    this.sessions.clear();
  }

  probeConnections(): void {
    for (const session of this.sessions) session.pipe.probe();
  }

  /** Accepts a connection that `from` has opened. */
  accept(from: Host, opener: SimPipe): SimPipe {
    const session = this.#open("acceptor", from.options.address, from.name);
    this.sessions.add(session);
    session.pipe.connected(opener);
    return session.pipe;
  }

  atTurnsEnd(run: () => void): void {
    this.options.process.clock.after(this.#turnMs * this.#turns.float(), run);
  }

  protected dial(to: string): SimSession | undefined {
    const host = this.network.hostAt(to);
    if (host === undefined) return undefined;
    const session = this.#open("opener", to, host);
    this.keepOutbound(session);
    this.network.connect(session.pipe, to);
    return session;
  }

  protected afterClose(done: () => void): void {
    this.options.process.clock.after(0, done);
  }

  #open(side: "opener" | "acceptor", address: string, host: string): SimSession {
    return new Session(side, address, this, (handler) => {
      return new SimPipe(this, this.network.path(this.name, host), handler);
    });
  }
}
