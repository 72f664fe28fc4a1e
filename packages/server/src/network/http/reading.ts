/**
 * Limits the memory of requests that read many values, from their first read until their response is handed to the
 * connection, whose budget counts it from then on (I489).
 *
 * The size of a value is known only when it has arrived. So a request estimates its need from the last values of the
 * same source, such as a bucket, and reserves that much, waiting if necessary. It then runs no more reads at once than
 * its response has room for.
 */
import { Reservation, Room, type Applicant } from "./room.js";

export interface ReadPlan {
  /**
   * A name, such as a bucket's, for reads that probably find values of similar size. Size estimates are kept under it.
   */
  readonly source: string;
  /** How many reads the request makes at most. */
  readonly count: number;
  /**
   * The size that is assumed for one read's result when memory is reserved, until an earlier read from the same
   * `source` gives an estimate.
   */
  readonly eachBytesMax: number;
  /**
   * The size in bytes at which the response is full. Once the values that were read add up to it, no further read
   * begins.
   */
  readonly answerBytesMax: number;
  /**
   * The request's deadline, on the monotonic clock. The request waits for memory for at most half of the time until
   * then, which leaves the other half for its reads.
   */
  readonly deadlineAtMs: number;
}

/**
 * Whether the next read may begin. `go`: it may, and counts as running until {@link RequestReads.got} or
 * {@link RequestReads.failed} is called. `full`: the response has reached its size limit. `no-room`: the node has no
 * memory for it, or the request has ended.
 */
export type Turn = "go" | "full" | "no-room";

const SOURCES_MAX = 1_024;

export class ReadRoom extends Room {
  /**
   * By source, the mean size in bytes of the values that the last request has read from it. A source is a name such as
   * a bucket's. The next request reserves its memory by that estimate.
   */
  readonly sizes = new Map<string, number>();

  learn(source: string, bytes: number): void {
    if (this.sizes.size >= SOURCES_MAX && !this.sizes.has(source)) this.sizes.clear();
    this.sizes.set(source, bytes);
  }
}

/**
 * Reserves memory for the reads of one request, and lets only as many run at once as its response is expected to have
 * room for.
 */
export class RequestReads implements Applicant {
  #state: "new" | "waiting" | "reading" | "over" = "new";
  readonly #reservation: Reservation;
  /** The callbacks of the reads that wait for permission to begin, in order. */
  readonly #turns: ((turn: Turn) => void)[] = [];
  #running = 0;
  #ended = 0;
  #arrived = 0;
  #arrivedBytes = 0;
  #keptBytes = 0;
  #answerBytes = 0;

  /**
   * `isAwaited` returns whether the client is still waiting for the response. If the client has gone by the time that
   * the memory is granted, no read begins.
   */
  constructor(
    private readonly room: ReadRoom,
    private readonly plan: ReadPlan,
    private readonly isAwaited: () => boolean = () => true,
  ) {
    this.#reservation = new Reservation(room, this);
  }

  /**
   * Asks whether the request's next read may begin, and resolves when that is decided. The first call reserves the
   * request's memory, and waits for it for at most half of the time until the deadline.
   */
  turn(): Promise<Turn> {
    return new Promise((resolve) => {
      this.#turns.push(resolve);
      if (this.#state !== "new") return this.#goOn();
      this.#state = "waiting";
      this.#reservation.apply((this.plan.deadlineAtMs - this.room.clock.monotonicMs()) / 2);
    });
  }

  /**
   * Reports that a read has returned a value of `bytes` bytes, from which the size of later values is estimated.
   * `keptBytes` is the memory that the request keeps for that value, and `answerBytes` what it adds to the response.
   * Returns false if there is no memory for it. The value is then not counted, and no further read begins.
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

  /** Reports that a read has ended without a value to keep, so that the next one can begin. */
  failed(): void {
    this.#running--;
    this.#ended++;
    this.#reservation.keep(this.#keptBytes);
    this.#goOn();
  }

  /**
   * A shortcut for a request that makes only one read: waits for memory, runs `call`, and counts the size of its result
   * as used memory. The result is returned even if it turns out not to fit. Returns undefined, without running `call`,
   * if the read may not begin, as when no memory could be reserved for it.
   */
  async once<T>(call: () => Promise<T>, bytesOf: (result: T) => number): Promise<T | undefined> {
    if ((await this.turn()) !== "go") return undefined;
    const result = await call();
    this.got(bytesOf(result));
    return result;
  }

  /** Releases the request's memory, once it has its response. Reads that still wait will not begin. */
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
    // How many more values the response can take. It is rounded up, because the last value may exceed the size limit.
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
