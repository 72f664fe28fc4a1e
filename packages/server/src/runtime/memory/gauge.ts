/**
 * Measures the real memory of a node and its workers against its limit (decision 105, I1570). Near the limit it frees
 * what it can, and admits fewer and fewer large requests. If what remains is still too much, the memory is full, and the
 * node refuses new keys (decision 116, I2520).
 */
import { limits, type Clock, type Log, type MemoryGauge, type RealMemory } from "@kvorum/core";
import { Fullness, type KeyAdmission } from "./key-admission.js";
import type { OwnMemory } from "./resident.js";

const MIB = 1024 * 1024;

/**
 * A lower limit is treated as this one. Node.js and one worker alone need nearly this much, so no large request would
 * ever be admitted below it.
 */
const LIMIT_BYTES_MIN = 256 * MIB;
/**
 * The *margin*: a share of the limit, up to a maximum. Memory use within one margin of the limit counts as near it, and
 * the thresholds below are multiples of the margin.
 */
const MARGIN = { share: 0.3, bytesMax: 600 * MIB } as const;
/**
 * The thresholds of the gauge's reactions, as the number of margins that are still free when each begins: collecting
 * garbage, counting as near the limit, freeing caches, refusing new keys (`full`), refusing large requests, refusing
 * even the reserve of keys (`exhausted`), and ending the worker processes.
 */
const LEFT = { collect: 1.3, near: 1, free: 0.7, full: 0.55, refuse: 0.4, exhausted: 0.3, endWorkers: 0.15 } as const;
/**
 * A growing hash table of the key index needs a larger block than the one that it frees. So a part of the freed memory
 * that the allocator has kept may be of no use for new keys. That part is assumed to be at most this share of the
 * memory in use.
 */
const FRAGMENTS_SHARE = 1 / 4;
/**
 * A garbage collection that only serves to find out whether the memory is full waits at least `ms` after the last one,
 * and at least `times` as long as that one took.
 */
const JUDGE_AGAIN = { ms: 2_000, times: 30 } as const;
/** While the memory stays full, a garbage collection checks that again after this time. */
const FULL_AGAIN_MS = 10_000;
/** The time between two readings of the limit, which changes when a container is resized. */
const LIMIT_AGAIN_MS = 5_000;
/**
 * The memory that is set aside for the worker processes even while none runs, because a worker cannot reuse what the
 * node's allocator has kept. It is at most `bytes`, and at most `shareAboveMin` of the limit above its minimum. The
 * admission of {@link FEW_REQUESTS} leaves the share `spare` of it untouched.
 */
const WORKER = { bytes: 80 * MIB, shareAboveMin: 0.3, spare: 0.5 } as const;
/**
 * The memory cost of a request: parsed, copied and sent to the replicas, it takes about `times` its size, of which the
 * share `buffers` is in buffers.
 */
const COST = { times: 6, buffers: 2 / 3 } as const;
/**
 * The total cost of the requests that are still admitted when the node is near its limit only because the allocator has
 * kept freed memory. It must cover one patch of the largest document, which asks for admission at each of its steps, or
 * that patch would be refused forever.
 */
const FEW_REQUESTS = { margins: 0.15, bytesMin: 48 * MIB } as const;
/** How long the cost of an admitted request stays reserved. After that, the measurement is taken to include it. */
const RESERVED_MS = 250;
/**
 * The time between measurements: `calm` normally, and `busy` when memory is getting short, as during the `BUSY_MS`
 * after a large request.
 */
const LOOK_MS = { calm: 500, busy: 20 } as const;
const BUSY_MS = 2_000;
/**
 * Garbage is collected again when the memory has grown by this many margins since its lowest point: `near` the limit,
 * and `before` that.
 */
const GROWTH = { near: 1 / 8, before: 1 / 4 } as const;
/** The least time between a garbage collection and the next one that a request causes because it does not fit. */
const FREE_AGAIN_MS = 1_000;
/**
 * Reports show a shortage for this long after the last refusal, because the memory in use rises and falls within a
 * second.
 */
const SHOWN_MS = 60_000;

export interface GaugeOptions {
  /** Reads the limit as it is now. After the first call, an exception leaves the last limit in force. */
  readonly limitBytes: () => number;
  /** Undefined if the storage engine keeps no index of keys in memory, so that refusing keys would not help. */
  readonly keys?: Pick<KeyAdmission, "fullness" | "update"> | undefined;
  readonly clock: Pick<Clock, "monotonicMs" | "after">;
  readonly log: Log;
  readonly ownMemory: () => OwnMemory;
  readonly workers: { residentBytes(): number; endIdle(): void; endAll(): void };
  readonly emptyCaches: () => void;
  readonly collectGarbage: (isThorough: boolean) => void;
  /** A thorough collection that also runs where `collectGarbage` does nothing. */
  readonly forceCollection: () => void;
}

interface Reading extends OwnMemory {
  /** The resident memory of the node and its worker processes together. */
  readonly totalBytes: number;
  readonly atMs: number;
}

export class Gauge implements MemoryGauge {
  readonly #options: GaugeOptions;
  #availableBytes: number;
  #limitReadAtMs: number;
  #now: Reading;
  /** When a collection last decided whether the memory is full, how long it took, and how much was in use after it. */
  #judged = { atMs: -Infinity, tookMs: 0, liveBytes: 0 };
  #admittedAtMs = -Infinity;
  /** The lowest readings since the last garbage collection, against which growth is measured. */
  #lowest = { totalBytes: 0, bufferBytes: 0 };
  /** The total size of the large requests that have asked for admission since the last reading. */
  #unmeasuredBytes = 0;
  /** The cost of the requests that were admitted near the limit since `#reservedAtMs`. */
  #reservedBytes = 0;
  #reservedAtMs = -Infinity;
  #freedAtMs = -Infinity;
  #askedAtMs = -Infinity;
  #refusedAtMs = -Infinity;
  #refusals = 0;
  #cancel = (): void => {};

  constructor(options: GaugeOptions) {
    this.#options = options;
    this.#availableBytes = options.limitBytes();
    this.#now = this.#read();
    this.#limitReadAtMs = this.#now.atMs;
  }

  /** The memory limit of the container or machine, as it was last read. */
  get availableBytes(): number {
    return this.#availableBytes;
  }

  get #limitBytes(): number {
    return Math.max(this.#availableBytes, LIMIT_BYTES_MIN);
  }

  get #marginBytes(): number {
    return Math.min(this.#limitBytes * MARGIN.share, MARGIN.bytesMax);
  }

  get #workerBytes(): number {
    return Math.min(WORKER.bytes, (this.#limitBytes - LIMIT_BYTES_MIN) * WORKER.shareAboveMin);
  }

  /** The node's own memory without what its allocator has kept. It includes garbage. */
  get #liveBytes(): number {
    return this.#now.residentBytes - this.#now.reusableBytes;
  }

  /**
   * How full the memory is by the last reading. New keys are refused before large requests are, so that a full node can
   * still read and overwrite large values. But while large requests run, much of the memory is theirs and will soon be
   * free again. New keys are then refused only from the same point as those requests.
   */
  get #fullness(): Fullness {
    const { reusableBytes, atMs } = this.#now;
    const leftBytes = this.#limitBytes - this.#liveBytes;
    if (leftBytes < this.#marginBytes * LEFT.exhausted) return Fullness.exhausted;
    const heldBackBytes = Math.max(this.#workerBytes, Math.min(reusableBytes, this.#liveBytes * FRAGMENTS_SHARE));
    const isLenient = atMs - this.#admittedAtMs < BUSY_MS && this.#options.keys?.fullness === Fullness.room;
    const isFull = leftBytes - heldBackBytes < this.#marginBytes * (isLenient ? LEFT.refuse : LEFT.full);
    return isFull ? Fullness.full : Fullness.room;
  }

  /**
   * Whether memory is really short, or a request was refused just now. Freed memory that the allocator has kept does
   * not count, or a node would seem short forever after one flood of large requests.
   */
  get isNear(): boolean {
    const { atMs, reusableBytes } = this.#now;
    return this.#isBeyond(LEFT.near, -reusableBytes) || atMs - this.#refusedAtMs < BUSY_MS;
  }

  get #isBusy(): boolean {
    return this.#now.atMs - this.#askedAtMs < BUSY_MS;
  }

  /** Starts the periodic measurements. The returned function stops them. */
  watch(): () => void {
    this.#look();
    return () => this.#cancel();
  }

  admits(bytes: number): boolean {
    if (bytes <= limits.largeRequestBytes) return true;
    const nowMs = (this.#askedAtMs = this.#options.clock.monotonicMs());
    if (this.#unmeasuredBytes >= MIB || nowMs - this.#now.atMs >= LOOK_MS.busy) this.#measure();
    this.#unmeasuredBytes += bytes;
    if (nowMs - this.#reservedAtMs >= RESERVED_MS) {
      this.#reservedBytes = 0;
      this.#reservedAtMs = nowMs;
    }
    const costBytes = this.#reservedBytes + bytes * COST.times;
    if (!this.#fits(costBytes) && nowMs - this.#freedAtMs >= FREE_AGAIN_MS) this.#free(true);
    if (!this.#fits(costBytes)) return this.#refuse(nowMs);
    if (this.#isBeyond(LEFT.near)) this.#reservedBytes += bytes * COST.times;
    this.#admittedAtMs = nowMs;
    return true;
  }

  hasRoomFor(bytes: number): boolean {
    return !this.#isBeyond(LEFT.refuse, bytes);
  }

  /**
   * Drops the reserved cost of requests that have ended. Otherwise a client that sends large requests one after the
   * other would be refused because of its earlier ones. What those have left behind shows in the next measurement,
   * which is therefore made due at once.
   */
  releaseReserved(): void {
    if (this.#reservedBytes === 0) return;
    this.#reservedBytes = 0;
    this.#unmeasuredBytes = Infinity;
  }

  report(): RealMemory {
    const { totalBytes, atMs } = this.#read();
    return { totalBytes, isShort: this.isNear || atMs - this.#refusedAtMs < SHOWN_MS, refusals: this.#refusals };
  }

  /**
   * Whether requests with this total cost may run. The allocator never returns the freed memory that it has kept, so
   * after a flood that memory alone can hold a node beyond the threshold for refusals. Such a node still admits a few
   * requests at a time, up to the threshold at which it would end its workers.
   */
  #fits(costBytes: number): boolean {
    const { reusableBytes } = this.#now;
    const newBytes = costBytes - Math.min(reusableBytes, costBytes * COST.buffers);
    if (this.hasRoomFor(newBytes)) return true;
    const isShort =
      this.#isBeyond(LEFT.near, -reusableBytes) ||
      this.#isBeyond(LEFT.endWorkers, newBytes, this.#workerBytes * (1 - WORKER.spare));
    return !isShort && costBytes <= Math.max(this.#marginBytes * FEW_REQUESTS.margins, FEW_REQUESTS.bytesMin);
  }

  #refuse(nowMs: number): false {
    if (nowMs - this.#refusedAtMs >= SHOWN_MS) {
      const about = { usedBytes: this.#now.totalBytes, limitBytes: this.#availableBytes };
      this.#options.log("warn", "this node is close to its memory limit, and refuses large requests", about);
    }
    this.#refusedAtMs = nowMs;
    this.#refusals++;
    return false;
  }

  #look(): void {
    this.#readLimit();
    this.#measure();
    // On a nearly full node, even the garbage of small requests could use up the rest between two calm measurements.
    const isWatchful =
      (this.#isBusy && this.#isBeyond(LEFT.collect)) || this.#isBeyond(LEFT.free, -this.#now.reusableBytes);
    this.#cancel = this.#options.clock.after(isWatchful ? LOOK_MS.busy : LOOK_MS.calm, () => this.#look());
  }

  #readLimit(): void {
    const { clock, limitBytes, log } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#limitReadAtMs < LIMIT_AGAIN_MS) return;
    this.#limitReadAtMs = nowMs;
    const beforeBytes = this.#availableBytes;
    try {
      this.#availableBytes = limitBytes();
    } catch {
      return;
    }
    if (this.#availableBytes !== beforeBytes)
      log("info", "the memory limit has changed", { beforeBytes, limitBytes: this.#availableBytes });
  }

  /**
   * Takes a reading, and frees memory if that is due. Growth of the buffers counts even while the resident memory stays
   * the same: they first fill what the allocator has kept, and if they were collected only after that, each round would
   * take a little more from the system.
   */
  #measure(): void {
    const { totalBytes, bufferBytes, atMs } = (this.#now = this.#read());
    const lowest = this.#lowest;
    this.#unmeasuredBytes = 0;
    lowest.totalBytes = Math.min(lowest.totalBytes, totalBytes);
    lowest.bufferBytes = Math.min(lowest.bufferBytes, bufferBytes);
    const growth = Math.max(totalBytes - lowest.totalBytes, bufferBytes - lowest.bufferBytes) / this.#marginBytes;
    const isDue = this.#isBeyond(LEFT.near)
      ? growth >= GROWTH.near
      : growth >= GROWTH.before && this.#isBusy && this.#isBeyond(LEFT.collect);
    // Near the limit, also collect from time to time, because V8 may keep garbage for long when no new requests arrive.
    const isStale = atMs - this.#freedAtMs >= SHOWN_MS && this.isNear;
    if (this.#isJudgementDue) this.#judge();
    else if (isDue || isStale) this.#free(this.#isBeyond(LEFT.free));
    // Garbage can only make the memory seem fuller, so an improvement needs no collection to be believed.
    const { keys } = this.#options;
    if (keys !== undefined && this.#fullness < keys.fullness) keys.update(this.#fullness);
    const leftBytes = this.#limitBytes - this.#now.totalBytes;
    if (leftBytes < this.#marginBytes * LEFT.endWorkers) this.#options.workers.endAll();
  }

  /**
   * Whether to find out by a collection how full the memory really is. That is needed if it seems fuller than it was
   * judged to be, and from time to time while it is full, because what deletes have freed is garbage at first.
   */
  get #isJudgementDue(): boolean {
    const { keys } = this.#options;
    if (keys === undefined || this.#fullness === Fullness.room) return false;
    const { atMs, tookMs, liveBytes } = this.#judged;
    const agoMs = this.#now.atMs - atMs;
    const restMs = Math.max(JUDGE_AGAIN.ms, tookMs * JUDGE_AGAIN.times);
    if (this.#fullness <= keys.fullness) return agoMs >= Math.max(restMs, FULL_AGAIN_MS);
    return agoMs >= restMs || this.#liveBytes - liveBytes >= this.#marginBytes * GROWTH.near;
  }

  #judge(): void {
    const { keys, forceCollection } = this.#options;
    const fromMs = this.#now.atMs;
    this.#free(true, forceCollection);
    const { atMs } = this.#now;
    this.#judged = { atMs, tookMs: atMs - fromMs, liveBytes: this.#liveBytes };
    keys?.update(this.#fullness);
  }

  /**
   * Collects garbage. With `isAll`, it also frees what takes time to rebuild: idle workers, caches, and the heap's
   * empty pages.
   */
  #free(isAll: boolean, collectGarbage = this.#options.collectGarbage): void {
    const { workers, emptyCaches } = this.#options;
    if (isAll) {
      workers.endIdle();
      emptyCaches();
    }
    collectGarbage(isAll);
    const { totalBytes, bufferBytes, atMs } = (this.#now = this.#read());
    this.#lowest = { totalBytes, bufferBytes };
    this.#freedAtMs = atMs;
  }

  #read(): Reading {
    const { clock, ownMemory, workers } = this.#options;
    const own = ownMemory();
    return { ...own, totalBytes: own.residentBytes + workers.residentBytes(), atMs: clock.monotonicMs() };
  }

  /** Whether less than this many margins of memory would be free, if `moreBytes` were in use in addition. */
  #isBeyond(margins: number, moreBytes = 0, workerBytes = this.#workerBytes): boolean {
    const { totalBytes, residentBytes } = this.#now;
    const usedBytes = Math.max(totalBytes, residentBytes + workerBytes);
    return this.#limitBytes - usedBytes - moreBytes < this.#marginBytes * margins;
  }
}
