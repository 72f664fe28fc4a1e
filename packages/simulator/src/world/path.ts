/** One direction between two hosts: its delay and its disturbances, drawn from a random stream of its own. */
import type { Rng } from "@kvorum/core";

export interface Weather {
  /** The chance for each frame, among the kinds that may suffer it (see pipe.ts). */
  readonly loss: number;
  readonly duplicate: number;
  readonly reorder: number;
  readonly delayFactor: number;
}

export const FAIR: Weather = { loss: 0, duplicate: 0, reorder: 0, delayFactor: 1 };

/** Why a path is closed: `held` by a partition, or `clogged` for a moment. */
export type Closure = "held" | "clogged";

/** Something that waits while a path is closed. */
export interface Traveller {
  /** Called when the path is open again. */
  depart(): void;
}

export class Path {
  weather: Weather = FAIR;
  /** What slow lines at its ends add to each delay. */
  lagMs = 0;
  /** How many partitions and clogs close the path now, and the kind of the latest. */
  #closures = 0;
  closedBy: Closure = "held";
  /** Counts the healings: a closure from before a healing no longer counts. */
  #age = 0;
  #waiting = new Set<Traveller>();

  constructor(
    /** `from>to`, for the trace. */
    readonly name: string,
    /** A short number, for the digest. */
    readonly number: number,
    readonly rng: Rng,
    readonly delayMinMs: number,
    readonly delayMaxMs: number,
  ) {}

  get isOpen(): boolean {
    return this.#closures === 0;
  }

  /** Holds back everything that is sent from now on; what is already in flight still arrives. The returned function ends this closure. */
  close(by: Closure = "held"): () => void {
    const age = this.#age;
    this.closedBy = by;
    let isOver = false;
    this.#closures++;
    return () => {
      if (isOver || age !== this.#age) return;
      isOver = true;
      if (--this.#closures === 0) this.#release();
    };
  }

  /** Registers a traveller to be told when the path opens. */
  wait(traveller: Traveller): void {
    this.#waiting.add(traveller);
  }

  travelMs(): number {
    const { delayMinMs, delayMaxMs, weather } = this;
    return (delayMinMs + this.rng.float() * (delayMaxMs - delayMinMs)) * weather.delayFactor + this.lagMs;
  }

  heal(): void {
    this.weather = FAIR;
    this.lagMs = 0;
    this.#closures = 0;
    this.#age++;
    this.#release();
  }

  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const traveller of waiting) traveller.depart();
  }
}
