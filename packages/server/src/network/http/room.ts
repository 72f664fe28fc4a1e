/** Memory that large requests share. Those for which it has no space wait in the order of their arrival (I489, I490). */
import type { Clock } from "@kvorum/core";

/** A request that holds no more than this neither waits nor is refused, so that large requests don't hold up small ones. */
const SMALL_BYTES = 256 * 1024;
/** A request that takes longer probably waits for a member that is down. It must not keep other requests out. */
const RESERVED_MS = 2_000;

export class Room {
  /** What all requests hold or have reserved. */
  bytes = 0;
  readonly waiting = new Set<Reservation>();
  /** The requests that are not small. The first may exceed the limit, so that one of them always ends. */
  readonly large = new Set<Reservation>();
  #isAdmitting = false;

  constructor(
    readonly bytesMax: number,
    readonly clock: Clock,
    /** Whether requests wait for this node's processor. Letting more in would then only fill the heap. */
    readonly isWorking = (): boolean => false,
  ) {}

  /** In a later turn: reads of the node's own disk may end at once, and no answer would leave until all were collected. */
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
  /** What the request expects to need. It may change while the request waits. */
  wantedBytes(): number;
  /** Called once, unless the reservation is released first. */
  decided(isAdmitted: boolean): void;
}

/** One request's part of a {@link Room}. */
export class Reservation {
  #bytes = 0;
  /** The part of it that is in use, and so does not lapse. */
  #keptBytes = 0;
  #hasLapsed = false;
  #isReleased = false;
  /** Of the timer that ends its wait, and later of the one that lets it lapse. */
  #cancel: (() => void) | undefined;

  constructor(
    private readonly room: Room,
    private readonly applicant: Applicant,
  ) {}

  /** The decision may come before this returns. */
  apply(waitMs: number): void {
    const { room, applicant } = this;
    if ((room.waiting.size === 0 || applicant.wantedBytes() <= SMALL_BYTES) && this.enter()) return;
    room.waiting.add(this);
    this.#cancel = room.clock.after(waitMs, () => {
      this.release();
      applicant.decided(false);
    });
  }

  /** For {@link Room} alone. Returns false if the request has to wait. */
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

  /** Whether the request may keep so many bytes in all. */
  fits(bytes: number): boolean {
    const { room } = this;
    if (bytes <= Math.max(SMALL_BYTES, this.#bytes) || room.bytes - this.#bytes + bytes <= room.bytesMax) return true;
    return (room.large.values().next().value ?? this) === this;
  }

  /** The reservation grows beyond `keptBytes` only where there is space, because the request may fill it unchecked. */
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
