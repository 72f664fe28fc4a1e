/**
 * A memory limit shared by all connections of one server: partly received requests, and answers that the other side has
 * not read. Bytes count when they arrive, not when they are announced. When memory is short, connections with a slow
 * other side are closed first.
 */

/**
 * What a connection waits for. `peer`: the other side must send or read. `node`: this node is handling a request.
 * `nothing`: it is idle.
 */
export type WaitsFor = "peer" | "node" | "nothing";

/** A peer that sends or reads more slowly than this is late. That matters only when another connection needs memory. */
const SLOW_BYTES_PER_MS = 64;
/** Delays up to this are tolerated: they may come from the network. */
const LATE_MS = 250;
/** A connection that has been idle for less than this is probably about to bring its next request. */
const IN_USE_MS = 1_000;
/** When connections must be closed, at least this share of the limit is freed, so that the next request finds memory at once. */
const FREED_SHARE = 1 / 32;

/** A connection that holds no more than this needs no overdraft. */
const SMALL_BYTES = 256 * 1024;

/**
 * Lets the largest requests through a small limit (I582): so many connections at once do not count against it, while
 * all together stay within `bytesMax`.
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

  /** `shareBytesMax`: how much one address may use while other addresses need memory. */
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

  /** Whether `account` may use `ownBytes` more, and leave `spareBytes`. Closes other connections if that frees enough. */
  hasRoom(account: MemoryAccount, ownBytes: number, spareBytes: number, nowMs: number): boolean {
    const bytes = ownBytes + spareBytes;
    if (this.#bytes + bytes <= this.bytesMax) return true;
    const isLarge = account.bytes + ownBytes > SMALL_BYTES;
    const missing = this.#overdraw(account, bytes, isLarge);
    if (missing <= 0) return true;
    this.#makeRoom(account, Math.max(missing, this.bytesMax * FREED_SHARE), nowMs, isLarge);
    return this.#overdraw(account, bytes, isLarge) <= 0;
  }

  /** Closes the connection that is needed least; returns false if all are in use. For limits other than memory. */
  cutOne(except: MemoryAccount, nowMs: number): boolean {
    return this.#makeRoom(except, 1, nowMs);
  }

  /** For {@link MemoryAccount} alone. */
  add(account: MemoryAccount, bytes: number): void {
    this.#bytes += bytes;
    if (bytes < 0 && account.bytes <= SMALL_BYTES) this.#overdrawn.delete(account);
    const held = (this.#byAddress.get(account.address) ?? 0) + bytes;
    if (held > 0) this.#byAddress.set(account.address, held);
    else this.#byAddress.delete(account.address);
  }

  /** For {@link MemoryAccount} alone. */
  forget(account: MemoryAccount): void {
    this.#accounts.delete(account);
    this.#overdrawn.delete(account);
  }

  /** Gives the overdraft to the largest connections until `bytes` more fit. Returns how many bytes are still missing. */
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

  /** How far small connections may exceed a limit that has an overdraft, so that large ones cannot keep them out (I1573). */
  #lentBytes(): number {
    let bytes = 0;
    for (const each of this.#accounts) if (each.bytes > SMALL_BYTES && !this.#overdrawn.has(each)) bytes += each.bytes;
    return Math.min(bytes, this.bytesMax);
  }

  /** `isLarge`: a large request gains little from the connection of a client that is between two requests, and leaves it open. */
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
   * The connections that may be closed, in this order: those with a late peer, then idle ones, and last those of other
   * addresses that exceed their share. Within each group, those of the address that uses most memory come first.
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

  /** Since when it has been waiting for this. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  /** Adds bytes that have arrived or are about to. Returns false unless they leave `spareBytes` of the memory free. */
  take(bytes: number, nowMs: number, spareBytes = 0): boolean {
    if (!this.#isOpen || !this.#budget.hasRoom(this, bytes, spareBytes, nowMs)) return false;
    this.hold(bytes);
    return true;
  }

  /** Adds bytes that can't be refused any more. */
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

  /** Changes what the connection waits for. */
  wait(waitsFor: WaitsFor, nowMs: number): void {
    this.#waitsFor = waitsFor;
    this.#sinceMs = nowMs;
    this.#movedBytes = 0;
  }

  /** The peer has sent or read this many bytes. */
  moved(bytes: number): void {
    this.#movedBytes += bytes;
  }

  /**
   * How many milliseconds the peer is behind one of the lowest accepted speed; 0 or less if it is on time, or if
   * nothing is expected of it.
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
