/**
 * Limits the memory of all inbound connections of the peer port together: incomplete frames, and replies that the other
 * side has not read (I153). When memory is short, connections whose other side is slow are closed first.
 */
import type { HeldMemory } from "@kvorum/client/internal";
import { MemoryBudget, type Clock, type MemoryAccount } from "@kvorum/core";

/** The memory of an open connection on which nothing waits. */
const CONNECTION_BYTES = 16 * 1024;
/** What one address may hold while others need memory. */
const ADDRESS_SHARE = 3 / 4;
/** A frame cannot be refused alone: its connection closes, with all requests on it. So several may exceed a small limit. */
const OVERDRAWN_MAX = 16;

export class PeerMemory {
  /** How many connections of one address fit, if nothing waits on them. */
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

  /** `host`: the other side's IP address. `cut` must close the connection. */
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

  /** `spareBytes`: what it must leave to new connections. */
  constructor(account: MemoryAccount, clock: Clock, spareBytes = 0) {
    this.#spareBytes = spareBytes;
    this.#account = account;
    this.#clock = clock;
    // While nothing waits for the other side, a request of it may be in progress: then this connection is not closed.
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
