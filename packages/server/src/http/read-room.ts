/**
 * Limits the memory of requests that read many values, from their first read until their answer is handed to the
 * connection, whose budget counts it from then on (I489).
 *
 * The size of a value is known only when it has arrived. So a request reserves what the last values from the same source
 * suggest, waits its turn if that is much, and asks for no more at once than its answer can use.
 */
import type { Clock } from "@kvorum/core";

export interface ReadPlan {
  /** Names reads that probably find values of one size, such as those of one bucket. */
  readonly source: string;
  /** How many reads the request makes at most. */
  readonly count: number;
  /** What one read is expected to bring while its source is unknown. */
  readonly eachBytesMax: number;
  /** The answer is full at this size. */
  readonly answerBytesMax: number;
  /** The request waits for room during the first half of the time until then. */
  readonly deadlineAtMs: number;
}

/** `go` must be followed by {@link Reading.got} or {@link Reading.failed}. */
export type Turn = "go" | "full" | "no-room";

/** A request that holds no more than this neither waits nor is refused, so that large reads don't hold up small ones. */
const SMALL_BYTES = 256 * 1024;
/** Reads that take longer probably wait for a member that is down. They must not keep other requests out. */
const RESERVED_MS = 2_000;
const SOURCES_MAX = 1_024;

export class ReadRoom {
  /** What all requests hold or have reserved. */
  bytes = 0;
  /** In the order of their arrival. */
  readonly waiting = new Set<Reading>();
  /** The requests that are not small. The first may exceed the limit, so that one of them always gets a whole answer. */
  readonly large = new Set<Reading>();
  /** The mean size of what the last request has read from each source. */
  readonly sizes = new Map<string, number>();
  #isAdmitting = false;

  constructor(
    readonly bytesMax: number,
    readonly clock: Clock,
  ) {}

  learn(source: string, bytes: number): void {
    if (this.sizes.size >= SOURCES_MAX && !this.sizes.has(source)) this.sizes.clear();
    this.sizes.set(source, bytes);
  }

  /** In a later turn: reads of the node's own disk may end at once, and no answer would leave until all were collected. */
  admit(): void {
    if (this.#isAdmitting || this.waiting.size === 0) return;
    this.#isAdmitting = true;
    this.clock.after(0, () => {
      this.#isAdmitting = false;
      for (const reading of this.waiting) if (!reading.enter()) return;
    });
  }
}

/** The reads of one request. */
export class Reading {
  #state: "new" | "waiting" | "reading" | "over" = "new";
  /** Reads that have not begun, in order. */
  readonly #turns: ((turn: Turn) => void)[] = [];
  #running = 0;
  #ended = 0;
  #arrived = 0;
  #arrivedBytes = 0;
  #keptBytes = 0;
  #answerBytes = 0;
  /** Its part of the room's bytes. */
  #heldBytes = 0;
  #isReserving = true;
  #isEnded = false;
  /** Of the timer that ends its wait, and later of the one that ends its reservation. */
  #cancel: (() => void) | undefined;

  /** `isAwaited`: whether the client is still there. */
  constructor(
    private readonly room: ReadRoom,
    private readonly plan: ReadPlan,
    private readonly isAwaited: () => boolean = () => true,
  ) {}

  /** Resolves when the next read may begin, or must be left out. */
  turn(): Promise<Turn> {
    return new Promise((resolve) => {
      this.#turns.push(resolve);
      if (this.#state === "new") this.#arrive();
      this.#goOn();
    });
  }

  /**
   * A read has brought `bytes`, of which the request keeps `keptBytes`; they fill its answer by `answerBytes`.
   * Returns false if there is no room for them. The request must then drop them.
   */
  got(bytes: number, keptBytes = bytes, answerBytes = keptBytes): boolean {
    const { room, plan } = this;
    this.#arrivedBytes += bytes;
    room.learn(plan.source, this.#arrivedBytes / ++this.#arrived);
    const allBytes = this.#keptBytes + keptBytes;
    const fits =
      allBytes <= Math.max(SMALL_BYTES, this.#heldBytes) ||
      room.bytes - this.#heldBytes + allBytes <= room.bytesMax ||
      (room.large.values().next().value ?? this) === this;
    if (fits) {
      this.#keptBytes = allBytes;
      this.#answerBytes += answerBytes;
    } else this.#state = "over";
    this.failed();
    return fits;
  }

  /** A read has ended without a value. */
  failed(): void {
    this.#running--;
    this.#ended++;
    // A reservation grows only where there is room, because it lets the request keep that much unchecked.
    const freeBytes = Math.max(0, this.room.bytesMax - this.room.bytes);
    this.#hold(Math.max(this.#keptBytes, Math.min(this.#wantedBytes(), this.#heldBytes + freeBytes)));
    this.#goOn();
    this.room.admit();
  }

  /** For a request that makes one call, and keeps all of its result. Undefined if there is no room for it. */
  async once<T>(call: () => Promise<T>, bytesOf: (result: T) => number): Promise<T | undefined> {
    if ((await this.turn()) !== "go") return undefined;
    const result = await call();
    this.got(bytesOf(result));
    return result;
  }

  /** The request is answered, or has waited for too long. */
  end(): void {
    this.#cancel?.();
    this.#state = "over";
    this.#hold(0);
    this.#isEnded = true;
    this.room.waiting.delete(this);
    this.#goOn();
    this.room.admit();
  }

  /** For {@link ReadRoom} alone. Returns false if the request has to wait. */
  enter(): boolean {
    const { room } = this;
    const bytes = this.#wantedBytes();
    if (bytes > SMALL_BYTES && room.large.size > 0 && room.bytes + bytes > room.bytesMax) return false;
    room.waiting.delete(this);
    this.#cancel?.();
    this.#cancel = undefined;
    this.#state = this.isAwaited() ? "reading" : "over";
    this.#hold(this.#wantedBytes());
    this.#goOn();
    return true;
  }

  #arrive(): void {
    const { waiting, clock } = this.room;
    if ((waiting.size === 0 || this.#wantedBytes() <= SMALL_BYTES) && this.enter()) return;
    this.#state = "waiting";
    waiting.add(this);
    this.#cancel = clock.after((this.plan.deadlineAtMs - clock.monotonicMs()) / 2, () => this.end());
  }

  #stopReserving(): void {
    this.#isReserving = false;
    this.#hold(this.#keptBytes);
    this.room.admit();
  }

  #goOn(): void {
    const { answerBytesMax } = this.plan;
    while (this.#turns.length > 0 && this.#state !== "waiting") {
      const turn = this.#answerBytes >= answerBytesMax ? "full" : this.#state === "over" ? "no-room" : "go";
      if (turn === "go") {
        if (this.#answerBytes + this.#running * this.#eachBytes() >= answerBytesMax) return;
        this.#running++;
      }
      this.#turns.shift()?.(turn);
    }
  }

  #eachBytes(): number {
    if (this.#arrived > 0) return this.#arrivedBytes / this.#arrived;
    return this.room.sizes.get(this.plan.source) ?? this.plan.eachBytesMax;
  }

  #wantedBytes(): number {
    const { count, answerBytesMax } = this.plan;
    if (!this.#isReserving || this.#state === "over") return this.#keptBytes;
    const eachBytes = this.#eachBytes();
    // The value that fills the answer may exceed it.
    const useful = Math.ceil(Math.max(0, answerBytesMax - this.#answerBytes) / Math.max(1, eachBytes));
    return this.#keptBytes + Math.ceil(Math.min(count - this.#ended, useful) * eachBytes);
  }

  #hold(bytes: number): void {
    if (this.#isEnded) return;
    this.room.bytes += bytes - this.#heldBytes;
    this.#heldBytes = bytes;
    if (bytes <= SMALL_BYTES) return void this.room.large.delete(this);
    this.room.large.add(this);
    this.#cancel ??= this.room.clock.after(RESERVED_MS, () => this.#stopReserving());
  }
}

export const NO_ROOM_TO_READ = {
  code: "overloaded",
  detail: "this node holds too many bytes of large reads; try again shortly, or ask another node",
  effect: "none",
} as const;
