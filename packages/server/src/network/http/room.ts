/**
 * A memory budget that large requests share. Each reserves a part of it, and those that do not fit wait in the order of
 * their arrival, for a limited time (I489, I490). A request that needs at most `SMALL_BYTES` does not wait.
 */
import type { Clock } from "@kvorum/core";

/**
 * A request that needs no more than this of the memory budget for large requests gets it at once, even if the budget is
 * used up, so that large requests don't hold up small ones.
 */
const SMALL_BYTES = 256 * 1024;
/**
 * How long a large request keeps memory that it has reserved but does not use. After that the reservation *lapses*: it
 * shrinks to what is in use. A request that takes this long is probably waiting for a member that is down, and must not
 * keep other requests out. The lapse is postponed while `Room.isWorking` reports that requests are waiting for the CPU.
 */
const RESERVED_MS = 2_000;

export class Room {
  /** The bytes that all requests together hold or have reserved. */
  bytes = 0;
  readonly waiting = new Set<Reservation>();
  /**
   * The reservations above `SMALL_BYTES`, oldest first. The oldest may exceed this budget's limit, `bytesMax`, so that
   * one large request can always finish.
   */
  readonly large = new Set<Reservation>();
  #isAdmitting = false;

  constructor(
    readonly bytesMax: number,
    readonly clock: Clock,
    /**
     * Whether long work, such as parsing a request's body, is waiting for this node's CPU. Reserved memory that a
     * request has not used for a while is normally given to others, but not while this is true, because admitting more
     * requests would only fill the heap.
     */
    readonly isWorking = (): boolean => false,
  ) {}

  /**
   * Admits waiting requests, in order, as far as they fit. That happens in a later turn of the event loop, so that
   * earlier responses can be sent first. Reads from this node's own store may finish synchronously, and otherwise the
   * results of all waiting requests could pile up in memory before any was sent.
   */
  admit(): void {
    if (this.#isAdmitting || this.waiting.size === 0) return;
    this.#isAdmitting = true;
    this.clock.after(0, () => {
      this.#isAdmitting = false;
      for (const reservation of this.waiting) if (!reservation.enter()) return;
    });
  }
}

export interface Applicant {
  /** How much memory the request expects to need. The number may change while the request waits. */
  wantedBytes(): number;
  /**
   * Tells the request that it has its memory, or that its wait has timed out. Called once, unless the reservation is
   * released first.
   */
  decided(isAdmitted: boolean): void;
}

/**
 * The memory that one request has reserved, or is waiting for, in a budget that large requests share (a {@link Room}).
 */
export class Reservation {
  #bytes = 0;
  /**
   * The bytes of data that the request has reported through {@link keep}. A large reservation shrinks to this amount,
   * normally after `RESERVED_MS`, so that others can have the memory which it does not use.
   */
  #keptBytes = 0;
  #hasLapsed = false;
  #isReleased = false;
  /**
   * Cancels the current timer: first the one that limits the wait for memory, and later the one that takes back the
   * reserved memory which the request has not used.
   */
  #cancel: (() => void) | undefined;

  constructor(
    private readonly room: Room,
    private readonly applicant: Applicant,
  ) {}

  /**
   * Asks for the memory, and waits at most `waitMs` for it. The applicant's `decided` may be called before this
   * returns.
   */
  apply(waitMs: number): void {
    const { room, applicant } = this;
    if ((room.waiting.size === 0 || applicant.wantedBytes() <= SMALL_BYTES) && this.enter()) return;
    room.waiting.add(this);
    this.#cancel = room.clock.after(waitMs, () => {
      this.release();
      applicant.decided(false);
    });
  }

  /** Reserves the request's memory now, or returns false if it has to wait for that. Only this file may call it. */
  enter(): boolean {
    const { room, applicant } = this;
    const bytes = applicant.wantedBytes();
    if (bytes > SMALL_BYTES && room.large.size > 0 && room.bytes + bytes > room.bytesMax) return false;
    room.waiting.delete(this);
    this.#cancel?.();
    this.#cancel = undefined;
    this.#hold(bytes);
    applicant.decided(true);
    return true;
  }

  /**
   * Whether the request may hold `bytes` of memory in total: that is little, or within its reservation, or fits into
   * the shared budget. The oldest large request always may, so that at least one can finish.
   */
  fits(bytes: number): boolean {
    const { room } = this;
    if (bytes <= Math.max(SMALL_BYTES, this.#bytes) || room.bytes - this.#bytes + bytes <= room.bytesMax) return true;
    return (room.large.values().next().value ?? this) === this;
  }

  /**
   * Records that the request now holds `keptBytes` of data, and resizes the reservation to what it expects to need in
   * total. Beyond `keptBytes`, the reservation grows only into free memory, because {@link fits} lets the request fill
   * it without a further check. Once its time is up (`RESERVED_MS`), it is exactly `keptBytes`.
   */
  keep(keptBytes: number): void {
    const { room, applicant } = this;
    const freeBytes = Math.max(0, room.bytesMax - room.bytes);
    const reservedBytes = this.#hasLapsed ? 0 : Math.min(applicant.wantedBytes(), this.#bytes + freeBytes);
    this.#keptBytes = keptBytes;
    this.#hold(Math.max(keptBytes, reservedBytes));
    room.admit();
  }

  release(): void {
    this.#cancel?.();
    this.#hold(0);
    this.#isReleased = true;
    this.room.waiting.delete(this);
    this.room.admit();
  }

  #hold(bytes: number): void {
    if (this.#isReleased) return;
    const { room } = this;
    room.bytes += bytes - this.#bytes;
    this.#bytes = bytes;
    if (bytes <= SMALL_BYTES) return void room.large.delete(this);
    room.large.add(this);
    this.#cancel ??= room.clock.after(RESERVED_MS, () => this.#lapse());
  }

  #lapse(): void {
    const { room } = this;
    if (room.isWorking()) return void (this.#cancel = room.clock.after(RESERVED_MS, () => this.#lapse()));
    this.#hasLapsed = true;
    this.keep(this.#keptBytes);
  }
}
