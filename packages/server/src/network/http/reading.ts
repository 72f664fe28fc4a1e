/**
 * Limits the memory of requests that read many values, from their first read until their answer is handed to the
 * connection, whose budget counts it from then on (I489).
 *
 * The size of a value is known only when it has arrived. So a request reserves what the last values from the same source
 * suggest, waits its turn if that is much, and asks for no more at once than its answer can use.
 */
import { Reservation, Room, type Applicant } from "./room.js";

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

/** `go` must be followed by {@link RequestReads.got} or {@link RequestReads.failed}. */
export type Turn = "go" | "full" | "no-room";

const SOURCES_MAX = 1_024;

export class ReadRoom extends Room {
  /** The mean size of what the last request has read from each source. */
  readonly sizes = new Map<string, number>();

  learn(source: string, bytes: number): void {
    if (this.sizes.size >= SOURCES_MAX && !this.sizes.has(source)) this.sizes.clear();
    this.sizes.set(source, bytes);
  }
}

/** The reads of one request. */
export class RequestReads implements Applicant {
  #state: "new" | "waiting" | "reading" | "over" = "new";
  readonly #reservation: Reservation;
  /** Reads that have not begun, in order. */
  readonly #turns: ((turn: Turn) => void)[] = [];
  #running = 0;
  #ended = 0;
  #arrived = 0;
  #arrivedBytes = 0;
  #keptBytes = 0;
  #answerBytes = 0;

  /** `isAwaited`: whether the client is still there. */
  constructor(
    private readonly room: ReadRoom,
    private readonly plan: ReadPlan,
    private readonly isAwaited: () => boolean = () => true,
  ) {
    this.#reservation = new Reservation(room, this);
  }

  /** Resolves when the next read may begin, or must be left out. */
  turn(): Promise<Turn> {
    return new Promise((resolve) => {
      this.#turns.push(resolve);
      if (this.#state !== "new") return this.#goOn();
      this.#state = "waiting";
      this.#reservation.apply((this.plan.deadlineAtMs - this.room.clock.monotonicMs()) / 2);
    });
  }

  /**
   * A read has brought `bytes`, of which the request keeps `keptBytes`; they fill its answer by `answerBytes`.
   * Returns false if there is no room for them. The request must then drop them.
   */
  got(bytes: number, keptBytes = bytes, answerBytes = keptBytes): boolean {
    this.#arrivedBytes += bytes;
    this.room.learn(this.plan.source, this.#arrivedBytes / ++this.#arrived);
    const fits = this.#reservation.fits(this.#keptBytes + keptBytes);
    if (fits) {
      this.#keptBytes += keptBytes;
      this.#answerBytes += answerBytes;
    } else this.#state = "over";
    this.failed();
    return fits;
  }

  /** A read has ended without a value. */
  failed(): void {
    this.#running--;
    this.#ended++;
    this.#reservation.keep(this.#keptBytes);
    this.#goOn();
  }

  /** For a request that makes one call, and keeps all of its result. Undefined if there is no room for it. */
  async once<T>(call: () => Promise<T>, bytesOf: (result: T) => number): Promise<T | undefined> {
    if ((await this.turn()) !== "go") return undefined;
    const result = await call();
    this.got(bytesOf(result));
    return result;
  }

  /** The request is answered. */
  end(): void {
    this.#state = "over";
    this.#reservation.release();
    this.#goOn();
  }

  decided(isAdmitted: boolean): void {
    if (!isAdmitted || !this.isAwaited()) return this.end();
    this.#state = "reading";
    this.#goOn();
  }

  wantedBytes(): number {
    const { count, answerBytesMax } = this.plan;
    if (this.#state === "over") return this.#keptBytes;
    const eachBytes = this.#eachBytes();
    // The value that fills the answer may exceed it.
    const useful = Math.ceil(Math.max(0, answerBytesMax - this.#answerBytes) / Math.max(1, eachBytes));
    return this.#keptBytes + Math.ceil(Math.min(count - this.#ended, useful) * eachBytes);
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
}

export const NO_ROOM_TO_READ = {
  code: "overloaded",
  detail: "this node holds too many bytes of large reads for its --memory; try again shortly, or ask another node",
  effect: "none",
} as const;
