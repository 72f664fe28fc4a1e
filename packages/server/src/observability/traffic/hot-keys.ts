/**
 * Finds the keys that clients request most, with limited memory: the Space-Saving sketch (Metwally, Agrawal, El Abbadi
 * 2005). A busy node counts only a sample of its requests, so that this costs a request only some nanoseconds.
 */
import type { Clock } from "@kvorum/core";

/**
 * How many keys are tracked at once in the search for the most requested ones. A key with more than 1/256 of the
 * counted requests is always among them.
 */
const COUNTERS_MAX = 256;
/**
 * The target for how many requests are sampled each second to find the most requested keys. A busier node skips the
 * others.
 */
const COUNTED_A_SECOND = 250;
/**
 * The rate at which requests are sampled is recomputed after this many samples at the latest, so that it follows the
 * load.
 */
const ADAPT_AFTER = 1_000;
/** A key with a smaller share of the sampled reads and writes is not reported as hot. */
const SHARE_MIN = 0.001;

interface Counter {
  readonly name: string;
  readonly reads: number;
  readonly writes: number;
}

export interface HotKey {
  /** The key's encoded ID: its bucket, its key and, in an ordered bucket, its sort key. `namesOf` decodes it. */
  readonly id: Buffer;
  /** The key's reads and writes per second, estimated from the sampled requests. */
  readonly reads: number;
  readonly writes: number;
  /** This key's fraction of the sampled reads and writes, from 0 to 1. */
  readonly share: number;
}

export interface HotKeyReport {
  /** The reads and writes per second that were reported to {@link HotKeys}, for all keys, estimated from a sample. */
  readonly requests: number;
  /** The most requested keys, in descending order. */
  readonly keys: readonly HotKey[];
}

export class HotKeys {
  /**
   * Only a sample of the requests is counted. Each request lowers this number, and the one that brings it to 0 is
   * counted. That request stands for `#stride` requests, the mean gap between two samples.
   */
  #skip = 1;
  #stride = 1;
  #counted = 0;
  #adaptedAtMs: number;
  #current: Sketch;
  #last: Sketch;

  constructor(
    readonly clock: Clock,
    /** Returns a number from 0 to 1, like Math.random. */
    readonly random: () => number = Math.random,
  ) {
    this.#adaptedAtMs = clock.monotonicMs();
    this.#current = new Sketch(this.#adaptedAtMs);
    this.#last = this.#current;
  }

  /**
   * Reports one read or write of a key. Only a sample of them is counted. `id` is not retained, so the caller may reuse
   * its bytes.
   */
  saw(id: Uint8Array, isWrite: boolean): void {
    if (--this.#skip <= 0) this.#count(id, isWrite);
  }

  /**
   * Starts a new sketch (a set of counters for the most requested keys), and drops all older ones but the last. It is
   * called periodically, so that a report, which adds up these two sketches, covers only recent requests.
   */
  turn(): void {
    this.#last = this.#current;
    this.#current = new Sketch(this.clock.monotonicMs());
    this.#adapt();
  }

  report(limit: number): HotKeyReport {
    const sketches = new Set([this.#last, this.#current]);
    const beganAtMs = Math.min(...[...sketches].map((sketch) => sketch.beganAtMs));
    const seconds = Math.max(1, (this.clock.monotonicMs() - beganAtMs) / 1_000);
    const sums = new Map<string, { reads: number; writes: number }>();
    let total = 0;
    for (const sketch of sketches) {
      total += sketch.total;
      for (const { name, reads, writes } of sketch.counters()) {
        const sum = sums.get(name) ?? { reads: 0, writes: 0 };
        sums.set(name, { reads: sum.reads + reads, writes: sum.writes + writes });
      }
    }
    const keys = [...sums]
      .map(([name, { reads, writes }]) => ({
        id: Buffer.from(name, "latin1"),
        reads: reads / seconds,
        writes: writes / seconds,
        share: (reads + writes) / total,
      }))
      .filter(({ share }) => share >= SHARE_MIN)
      .sort((a, b) => b.share - a.share || Buffer.compare(a.id, b.id));
    return { requests: total / seconds, keys: keys.slice(0, limit) };
  }

  #count(id: Uint8Array, isWrite: boolean): void {
    const stride = this.#stride;
    // The gap to the next sampled request is random, with `stride` as its mean, because a fixed gap could coincide with
    // a regular pattern in the clients' requests.
    this.#skip = stride === 1 ? 1 : 1 + Math.floor(this.random() * (2 * stride - 1));
    this.#current.add(Buffer.from(id.buffer, id.byteOffset, id.length).toString("latin1"), isWrite, stride);
    if (++this.#counted >= ADAPT_AFTER) this.#adapt();
  }

  #adapt(): void {
    const nowMs = this.clock.monotonicMs();
    const requestsASecond = (this.#counted * this.#stride * 1_000) / Math.max(1, nowMs - this.#adaptedAtMs);
    this.#stride = Math.max(1, Math.round(requestsASecond / COUNTED_A_SECOND));
    this.#skip = Math.min(this.#skip, this.#stride);
    this.#counted = 0;
    this.#adaptedAtMs = nowMs;
  }
}

class Sketch {
  /** For each tracked key, its slot: its index in `#names` and in the arrays of counts. */
  readonly #places = new Map<string, number>();
  readonly #names: string[] = [];
  readonly #reads = new Float64Array(COUNTERS_MAX);
  readonly #writes = new Float64Array(COUNTERS_MAX);
  /**
   * For each slot, the requests of its key plus those of the keys that had the slot before. This is an upper bound for
   * the key's true count, while `#reads` and `#writes` together are a lower bound.
   */
  readonly #counts = new Float64Array(COUNTERS_MAX);
  total = 0;

  constructor(readonly beganAtMs: number) {}

  add(name: string, isWrite: boolean, requests: number): void {
    this.total += requests;
    const place = this.#places.get(name) ?? this.#placeFor(name);
    this.#counts[place] = (this.#counts[place] as number) + requests;
    const own = isWrite ? this.#writes : this.#reads;
    own[place] = (own[place] as number) + requests;
  }

  *counters(): Iterable<Counter> {
    for (const [place, name] of this.#names.entries()) {
      yield { name, reads: this.#reads[place] as number, writes: this.#writes[place] as number };
    }
  }

  /**
   * Gives a new key a free slot or, if there is none, that of the key with the lowest count. It inherits that count in
   * `#counts`, as the Space-Saving algorithm requires.
   */
  #placeFor(name: string): number {
    let place = this.#names.length;
    if (place === COUNTERS_MAX) {
      place = 0;
      for (let each = 1; each < COUNTERS_MAX; each++) {
        if ((this.#counts[each] as number) < (this.#counts[place] as number)) place = each;
      }
      this.#places.delete(this.#names[place] as string);
    }
    this.#names[place] = name;
    this.#places.set(name, place);
    this.#reads[place] = 0;
    this.#writes[place] = 0;
    return place;
  }
}
