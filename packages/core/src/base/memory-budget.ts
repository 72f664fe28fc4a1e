/**
 * A memory limit shared by all connections of one server, for partly received requests and for responses that the other
 * side has not read. Bytes count when they arrive, not when they are announced. When memory is short, connections with
 * a slow other side are closed first.
 */

/**
 * What a connection waits for. `peer`: the other side must send or read. `node`: this node is handling a request.
 * `nothing`: it is idle.
 */
export type WaitsFor = "peer" | "node" | "nothing";

/**
 * A peer that sends or reads more slowly than this counts as *late*. Its connection is among the first to be closed,
 * but only when another connection needs the memory.
 */
const SLOW_BYTES_PER_MS = 64;
/**
 * How far a peer may fall behind the minimum transfer speed before its connection may be closed to free memory. Shorter
 * delays may be caused by the network.
 */
const LATE_MS = 250;
/** A connection that has been idle for less than this is probably about to bring its next request. */
const IN_USE_MS = 1_000;
/** When connections must be closed, at least this share of the limit is freed, so that the next request finds memory at once. */
const FREED_SHARE = 1 / 32;

/**
 * A connection that holds more memory than this counts as large. A few large connections may be exempted from the
 * memory limit that all connections share, because their requests might otherwise never fit (see {@link Overdraft}).
 * The requests of small connections fit without that.
 */
const SMALL_BYTES = 256 * 1024;

/**
 * An exemption that lets the largest valid requests through a small memory limit (I582). Up to `connections` large
 * connections at once do not count against the limit, as long as all connections together stay within `bytesMax`.
 */
export interface Overdraft {
  readonly connections: number;
  readonly bytesMax: number;
}

export class MemoryBudget {
  readonly #overdrawn = new Set<MemoryAccount>();
  readonly #accounts = new Set<MemoryAccount>();
  readonly #byAddress = new Map<string, number>();
  #bytes = 0;
  /** The number of connections closed to free memory. */
  cut = 0;

  /**
   * `bytesMax` is the limit for all connections together. `shareBytesMax` is how much the connections from one address
   * may use while other addresses need memory.
   */
  constructor(
    readonly bytesMax: number,
    readonly shareBytesMax: number,
    readonly overdraft: Overdraft = { connections: 0, bytesMax },
  ) {}

  get bytes(): number {
    return this.#bytes;
  }

  get connections(): number {
    return this.#accounts.size;
  }

  /** Registers a connection. `cut` must close it; it is called when others need its memory. */
  open(address: string, nowMs: number, cut: () => void): MemoryAccount {
    const account = new MemoryAccount(this, address, nowMs, cut);
    this.#accounts.add(account);
    return account;
  }

  /**
   * Whether the connection `account` may use `ownBytes` more memory, while `spareBytes` of the limit that all
   * connections share stay free. If there is no room, this first tries to make some by closing other connections.
   */
  hasRoom(account: MemoryAccount, ownBytes: number, spareBytes: number, nowMs: number): boolean {
    const bytes = ownBytes + spareBytes;
    if (this.#bytes + bytes <= this.bytesMax) return true;
    const isLarge = account.bytes + ownBytes > SMALL_BYTES;
    const missing = this.#overdraw(account, bytes, isLarge);
    if (missing <= 0) return true;
    this.#makeRoom(account, Math.max(missing, this.bytesMax * FREED_SHARE), nowMs, isLarge);
    return this.#overdraw(account, bytes, isLarge) <= 0;
  }

  /**
   * Closes the one connection that is needed least, other than `except`, and returns false if all are in use. This
   * serves limits other than memory, such as that on the number of connections.
   */
  cutOne(except: MemoryAccount, nowMs: number): boolean {
    return this.#makeRoom(except, 1, nowMs);
  }

  /** Records that a connection's memory has changed by `bytes`. Only {@link MemoryAccount} may call this. */
  add(account: MemoryAccount, bytes: number): void {
    this.#bytes += bytes;
    if (bytes < 0 && account.bytes <= SMALL_BYTES) this.#overdrawn.delete(account);
    const held = (this.#byAddress.get(account.address) ?? 0) + bytes;
    if (held > 0) this.#byAddress.set(account.address, held);
    else this.#byAddress.delete(account.address);
  }

  /** Unregisters a closed connection. Only {@link MemoryAccount} may call this. */
  forget(account: MemoryAccount): void {
    this.#accounts.delete(account);
    this.#overdrawn.delete(account);
  }

  /**
   * Tries to fit `bytes` more for the `asking` connection into the memory limit that all connections share. To do so it
   * exempts the largest connections: their memory no longer counts against the limit, which leaves room for the others.
   * At most `overdraft.connections` are exempt, and the total memory, with theirs, must stay within
   * `overdraft.bytesMax`. Returns how many bytes are still missing, which is 0 or less if they fit.
   */
  #overdraw(asking: MemoryAccount, bytes: number, isLarge: boolean): number {
    const beyondAll = this.#bytes + bytes - Math.max(this.bytesMax, this.overdraft.bytesMax);
    if (beyondAll > 0 || this.#overdrawn.has(asking)) return beyondAll;
    const sizeOf = (account: MemoryAccount): number => account.bytes + (account === asking ? bytes : 0);
    let missing = this.#bytes + bytes - this.bytesMax;
    for (const account of this.#overdrawn) missing -= account.bytes;
    if (!isLarge) missing -= this.#lentBytes();
    while (missing > 0 && this.#overdrawn.size < this.overdraft.connections && !this.#overdrawn.has(asking)) {
      let largest = asking;
      for (const each of this.#accounts)
        if (!this.#overdrawn.has(each) && sizeOf(each) > sizeOf(largest)) largest = each;
      if (sizeOf(largest) <= SMALL_BYTES) break;
      this.#overdrawn.add(largest);
      missing -= sizeOf(largest);
    }
    return missing;
  }

  /**
   * By how many bytes small connections (those that hold at most `SMALL_BYTES`) may exceed the memory limit that all
   * connections share. It is the part of the limit that larger connections currently occupy. So large requests cannot
   * keep small ones out (I1573).
   */
  #lentBytes(): number {
    let bytes = 0;
    for (const each of this.#accounts) if (each.bytes > SMALL_BYTES && !this.#overdrawn.has(each)) bytes += each.bytes;
    return Math.min(bytes, this.bytesMax);
  }

  /**
   * Frees `wantedBytes` for the connection `asking` by closing other connections, and returns whether that succeeded.
   * `isLarge` says that `asking` needs the memory for a large request. Connections that became idle only just now then
   * stay open: their clients are probably between two requests, and closing them would free too little to help.
   */
  #makeRoom(asking: MemoryAccount, wantedBytes: number, nowMs: number, isLarge = false): boolean {
    const untilBytes = this.#bytes - wantedBytes;
    for (const account of this.#dispensable(asking, nowMs)) {
      if (this.#bytes <= untilBytes) break;
      if (isLarge && account.waitsFor === "nothing" && nowMs - account.sinceMs < IN_USE_MS) continue;
      this.cut++;
      account.close();
      account.cut();
    }
    return this.#bytes <= untilBytes;
  }

  /**
   * The connections that may be closed to free memory for the connection `asking`, in this order:
   * 1. Those whose peer sends or reads too slowly.
   * 2. Idle ones.
   * 3. Those from an address that uses more than `shareBytesMax`, unless `asking` is from that address too.
   *
   * In the first two groups, the address that uses the most memory comes first. In the last, the largest connection
   * does.
   */
  *#dispensable(asking: MemoryAccount, nowMs: number): Iterable<MemoryAccount> {
    const held = (account: MemoryAccount): number => this.#byAddress.get(account.address) ?? 0;
    const others = [...this.#accounts].filter((account) => account !== asking);
    const late = others.filter((account) => account.lateMs(nowMs) > LATE_MS);
    yield* late.sort((a, b) => held(b) - held(a) || b.lateMs(nowMs) - a.lateMs(nowMs));
    const idle = others.filter((account) => account.isOpen && account.waitsFor === "nothing");
    yield* idle.sort((a, b) => held(b) - held(a) || a.sinceMs - b.sinceMs);
    const isBeyondShare = (account: MemoryAccount): boolean =>
      account.isOpen && account.address !== asking.address && held(account) > this.shareBytesMax;
    const largest = others.filter(isBeyondShare).sort((a, b) => b.bytes - a.bytes);
    for (const account of largest) if (isBeyondShare(account)) yield account;
  }
}

/** The memory used by one connection. */
export class MemoryAccount {
  readonly #budget: MemoryBudget;
  #bytes = 0;
  #movedBytes = 0;
  #isOpen = true;
  #sinceMs: number;
  #waitsFor: WaitsFor = "peer";

  constructor(
    budget: MemoryBudget,
    readonly address: string,
    nowMs: number,
    readonly cut: () => void,
  ) {
    this.#budget = budget;
    this.#sinceMs = nowMs;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get waitsFor(): WaitsFor {
    return this.#waitsFor;
  }

  /**
   * When this connection began its present wait: for its peer to send or read, for this node to handle a request, or
   * idly for the next request ({@link waitsFor}).
   */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  /**
   * Tries to reserve `bytes` of memory for data that has arrived on this connection, or is about to. Returns false, and
   * reserves nothing, unless `spareBytes` of the limit for all connections would still be free afterwards.
   */
  take(bytes: number, nowMs: number, spareBytes = 0): boolean {
    if (!this.#isOpen || !this.#budget.hasRoom(this, bytes, spareBytes, nowMs)) return false;
    this.hold(bytes);
    return true;
  }

  /** Counts bytes that are in memory already and can't be refused any more, even if they exceed the limit. */
  hold(bytes: number): void {
    if (!this.#isOpen) return;
    this.#bytes += bytes;
    this.#budget.add(this, bytes);
  }

  release(bytes: number): void {
    if (!this.#isOpen) return;
    this.#bytes -= bytes;
    this.#budget.add(this, -bytes);
  }

  /**
   * Records what the connection of this account waits for from now on: its peer, this node, or nothing because it is
   * idle. That decides whether it may be closed when memory is short. It also restarts the measurement of the peer's
   * speed.
   */
  wait(waitsFor: WaitsFor, nowMs: number): void {
    this.#waitsFor = waitsFor;
    this.#sinceMs = nowMs;
    this.#movedBytes = 0;
  }

  /**
   * Reports that the connection's peer has sent or read this many bytes. That shows how fast the peer is: when memory
   * is short, the connections of slow peers are closed first.
   */
  moved(bytes: number): void {
    this.#movedBytes += bytes;
  }

  /**
   * How many milliseconds the peer is behind the minimum transfer speed (`SLOW_BYTES_PER_MS`). The result is 0 or less
   * if it keeps up, or if the connection is not waiting for the peer.
   */
  lateMs(nowMs: number): number {
    if (!this.#isOpen || this.#waitsFor !== "peer") return 0;
    return nowMs - this.#sinceMs - this.#movedBytes / SLOW_BYTES_PER_MS;
  }

  /** Releases all memory: the connection has ended. */
  close(): void {
    if (!this.#isOpen) return;
    this.release(this.#bytes);
    this.#isOpen = false;
    this.#budget.forget(this);
  }
}
