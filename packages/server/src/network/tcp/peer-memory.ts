/**
 * Limits the memory of all inbound connections of the peer port together: incomplete frames, and replies that the other
 * side has not read (I153). When memory is short, connections whose other side is slow are closed first.
 */
import type { HeldMemory } from "@kvorum/client/internal";
import { MemoryBudget, type Clock, type MemoryAccount } from "@kvorum/core";

/** The bytes of memory that an open connection is assumed to use even while it has no buffered data. */
const CONNECTION_BYTES = 16 * 1024;
/**
 * The fraction of the memory limit for the peer port's inbound connections that those from one IP address may hold,
 * while other addresses need memory.
 */
const ADDRESS_SHARE = 3 / 4;
/**
 * How many of the peer port's inbound connections may be exempt from their shared memory limit at once, so that large
 * frames get through even if that limit is small. Several are, because a frame that is arriving cannot be rejected
 * alone: its connection would have to close, and all requests on it would fail.
 */
const OVERDRAWN_MAX = 16;

export class PeerMemory {
  /**
   * How many connections without buffered data fit into the part of the memory limit that one IP address may hold. One
   * user of a grant may open only a fraction of the peer port's connections. That fraction is taken of this number, or
   * of the port's limit on connections if that is lower.
   */
  readonly connectionsMax: number;
  readonly #budget: MemoryBudget;
  readonly #clock: Clock;

  constructor(bytesMax: number, overdraftBytesMax: number, clock: Clock) {
    const overdraft = { connections: OVERDRAWN_MAX, bytesMax: overdraftBytesMax };
    this.#budget = new MemoryBudget(bytesMax, bytesMax * ADDRESS_SHARE, overdraft);
    this.#clock = clock;
    this.connectionsMax = Math.floor((bytesMax * ADDRESS_SHARE) / CONNECTION_BYTES);
  }

  get bytes(): number {
    return this.#budget.bytes;
  }

  /** The number of connections that were closed to free memory for others. */
  get cut(): number {
    return this.#budget.cut;
  }

  /**
   * Starts counting the memory of a connection from the IP address `host`. `cut` must close that connection, and is
   * called when others need its memory.
   */
  open(host: string, cut: () => void): ConnectionMemory {
    const account = this.#budget.open(host, this.#clock.monotonicMs(), cut);
    account.hold(CONNECTION_BYTES);
    return new ConnectionMemory(account, this.#clock);
  }
}

export class ConnectionMemory implements HeldMemory {
  readonly #account: MemoryAccount;
  readonly #spareBytes: number;
  readonly #clock: Clock;

  /** `spareBytes` is how much of the memory limit for all connections this one must leave free for new ones. */
  constructor(account: MemoryAccount, clock: Clock, spareBytes = 0) {
    this.#spareBytes = spareBytes;
    this.#account = account;
    this.#clock = clock;
    // A connection without buffered data may still have a request in progress on this node. So it counts as waiting for
    // the node, and not as idle, which would allow closing it to free memory.
    account.wait("node", clock.monotonicMs());
  }

  change(bytes: number, movedBytes: number, isWaiting: boolean): boolean {
    const nowMs = this.#clock.monotonicMs();
    const waitsFor = isWaiting ? "peer" : "node";
    if (this.#account.waitsFor !== waitsFor) this.#account.wait(waitsFor, nowMs);
    this.#account.moved(movedBytes);
    if (bytes > 0) return this.#account.take(bytes, nowMs, this.#spareBytes);
    this.#account.release(-bytes);
    return true;
  }

  close(): void {
    this.#account.close();
  }
}
