/**
 * Measures the real memory of a node and its worker processes against the limit of its container or machine (decision
 * 105, I1570). Near the limit it frees what it can, and admits fewer and fewer *large* requests, which are those of
 * more than `limits.largeRequestBytes`. If what remains is still too much, the memory is full, and a node whose engine
 * keeps an index of the keys in memory refuses new keys (decision 116, I2520).
 */
import { limits, type Clock, type Log, type MemoryGauge, type RealMemory } from "@kvorum/core";
import { Fullness, type KeyAdmission } from "./key-admission.js";
import type { OwnMemory } from "./resident.js";

const MIB = 1024 * 1024;

/**
 * If the memory limit of the container or machine is lower, the gauge acts as if it were this. Node.js and one worker
 * process alone need nearly this much, so no large request would ever be admitted below it.
 */
const LIMIT_BYTES_MIN = 256 * MIB;
/**
 * The *margin* is the unit in which the gauge measures free memory: this share of the container's or machine's memory
 * limit, but at most `bytesMax`. With less than one margin free, the node counts as near its limit. The thresholds in
 * {@link LEFT} are multiples of it.
 */
const MARGIN = { share: 0.3, bytesMax: 600 * MIB } as const;
/**
 * How little free memory triggers each of the gauge's reactions, in margins (a margin is 30% of the memory limit, at
 * most 600 MiB). `collect`: collect garbage while large requests arrive. `near`: collect it without them too, and slow
 * down background work. `free`: also empty caches. `full`: refuse new keys. `refuse`: refuse large requests.
 * `exhausted`: refuse even the new records that deletes need. `endWorkers`: end the worker processes.
 */
const LEFT = { collect: 1.3, near: 1, free: 0.7, full: 0.55, refuse: 0.4, exhausted: 0.3, endWorkers: 0.15 } as const;
/**
 * Freed memory that the allocator has kept is fragmented: when a hash table of the key index grows, it needs a larger
 * block than those that were freed. So when the gauge decides whether there is room for new keys, it treats such memory
 * as unavailable, up to this fraction of the memory in use.
 */
const FRAGMENTS_SHARE = 1 / 4;
/**
 * Garbage can make the memory seem full, so the gauge collects it before it decides to refuse new keys. To keep these
 * pauses rare, such a collection waits at least `ms` after the last one, and at least `times` as long as that one took.
 * It comes sooner only if the memory in use has grown much since.
 */
const JUDGE_AGAIN = { ms: 2_000, times: 30 } as const;
/**
 * While the node refuses new keys because its memory is full, it collects garbage to see whether deletes have made
 * room. Those collections are at least this far apart, because each pauses the node.
 */
const FULL_AGAIN_MS = 10_000;
/** How often the memory limit of the container or machine is read again, since a container can be resized. */
const LIMIT_AGAIN_MS = 5_000;
/**
 * The memory that the gauge sets aside for the worker processes (which run large merges and patches) even while none
 * runs, so that one can be started. It is `bytes`, but at most the fraction `shareAboveMin` of what the memory limit
 * has above {@link LIMIT_BYTES_MIN}. The fraction `spare` of it is lent to the few large requests that a node still
 * admits when only its allocator's freed memory would make it refuse them ({@link FEW_REQUESTS}).
 */
const WORKER = { bytes: 80 * MIB, shareAboveMin: 0.3, spare: 0.5 } as const;
/**
 * How the memory that a large request needs is estimated, to decide whether it is admitted. While it is parsed, copied
 * and sent to the replicas, it takes about `times` its size. The share `buffers` of that is in buffers, which can reuse
 * freed memory that the allocator has kept, and then add nothing to the size of the process.
 */
const COST = { times: 6, buffers: 2 / 3 } as const;
/**
 * Freed memory that the allocator has kept can make a node seem too full for large requests. Such a node still admits a
 * few, up to this total of their estimated memory: `margins` times the gauge's safety margin ({@link MARGIN}), but at
 * least `bytesMin`. One patch of the largest document asks for admission at each of its steps, and their sum must fit,
 * or that patch would be refused forever.
 */
const FEW_REQUESTS = { margins: 0.15, bytesMin: 48 * MIB } as const;
/**
 * Near the memory limit, the gauge adds up the estimated memory of the large requests that it admits, and counts it as
 * in use, because its measurements do not show it yet. It resets that sum at this interval, by when they are assumed to
 * show it.
 */
const RESERVED_MS = 250;
/**
 * The milliseconds between two periodic measurements of the memory. Normally that is `calm`. It is the shorter `busy`
 * if memory could run out before then: when little is free (`LEFT.free`), or when somewhat more is free
 * (`LEFT.collect`) but a large request has arrived in the last `BUSY_MS`.
 */
const LOOK_MS = { calm: 500, busy: 20 } as const;
const BUSY_MS = 2_000;
/**
 * How much the memory must have grown, from its lowest point since the gauge last collected garbage, before it collects
 * again. The unit is the gauge's safety margin, a fraction of the memory limit ({@link MARGIN}). `near` applies when
 * less than one margin is free. `before` applies when a little more is free (`LEFT.collect`), and only while large
 * requests arrive.
 */
const GROWTH = { near: 1 / 8, before: 1 / 4 } as const;
/**
 * Before a large request is refused for lack of memory, the gauge empties caches and collects garbage, unless the last
 * collection was less than this long ago.
 */
const FREE_AGAIN_MS = 1_000;
/**
 * After the gauge has refused a large request, the node's reports show a shortage of memory for this long, because the
 * memory in use can rise and fall within a second. A refusal is logged only if there was none for this long. A node
 * near its limit also collects garbage at this interval, even if it is idle.
 */
const SHOWN_MS = 60_000;

export interface GaugeOptions {
  /**
   * Reads the current memory limit of the container or machine. If any call but the first throws, the last limit stays
   * in force.
   */
  readonly limitBytes: () => number;
  /**
   * The switch by which the gauge makes the node refuse new keys when its memory is full. Undefined if the storage
   * engine keeps no index of keys in memory, so that refusing keys would not help.
   */
  readonly keys?: Pick<KeyAdmission, "fullness" | "update"> | undefined;
  readonly clock: Pick<Clock, "monotonicMs" | "after">;
  readonly log: Log;
  readonly ownMemory: () => OwnMemory;
  readonly workers: { residentBytes(): number; endIdle(): void; endAll(): void };
  readonly emptyCaches: () => void;
  readonly collectGarbage: (isThorough: boolean) => void;
  /**
   * Runs a thorough garbage collection, also in a node that is embedded in a program, where `collectGarbage` may do
   * nothing. The gauge uses it before it declares the memory full.
   */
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
  /**
   * The last garbage collection that was run to find out whether the memory is too full for new keys: when it ended,
   * how long it took, and how much memory was in use after it. These decide when the next one is due.
   */
  #judged = { atMs: -Infinity, tookMs: 0, liveBytes: 0 };
  #admittedAtMs = -Infinity;
  /**
   * The lowest memory use since the gauge last collected garbage, in total and in buffers. When memory is short and
   * either figure has grown far enough above this ({@link GROWTH}), the gauge collects garbage again.
   */
  #lowest = { totalBytes: 0, bufferBytes: 0 };
  /**
   * The total size of the large requests that have asked for admission since the memory was last measured. From 1 MiB
   * on, the next such request causes a new measurement, so that a burst is not admitted by an outdated one.
   */
  #unmeasuredBytes = 0;
  /**
   * The estimated memory of the large requests that were admitted since `#reservedAtMs` while memory was short. It
   * counts against further requests, because the measurements may not show it yet.
   */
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

  /**
   * The resident memory of the node's own process, less the freed memory that its allocator has kept for reuse. Garbage
   * that is not yet collected still counts.
   */
  get #liveBytes(): number {
    return this.#now.residentBytes - this.#now.reusableBytes;
  }

  /**
   * Whether there is memory for new keys, by the last measurement. As memory runs short, new keys are refused earlier
   * than large requests, so that a full node still has room to read and overwrite large values. The exception is a node
   * that still accepts new keys and has just admitted a large request. Much of its memory will soon be free again, so
   * it counts as full only at the later threshold, that for large requests (`LEFT.refuse`).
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
   * Whether the node is near its memory limit, or the gauge has refused a large request in the last `BUSY_MS`.
   * Background work then slows down. Freed memory that the allocator has kept is not counted as in use here, or the
   * node would seem near its limit forever after one flood of large requests.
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
   * Called when no client request is running. Drops the memory estimates of the large requests that were admitted,
   * since those have ended. Otherwise a client that sends such requests one after the other could be refused because of
   * its earlier ones. The next large request then causes a new measurement, which shows what memory they have left in
   * use.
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
   * Whether there is room for large requests that together are estimated to need `costBytes` of memory. After a flood
   * of requests, the freed memory that the allocator has kept can alone make a node seem too full for them,
   * permanently. So a node that is not near its limit without that memory still admits a few at a time
   * (`FEW_REQUESTS`), unless they would leave so little free that it must end its worker processes.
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
    // Measure often if little memory is free, also without large requests: on a nearly full node, even the garbage of
    // small requests could use up the rest between two measurements at the usual interval.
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
   * Measures the memory, and reacts: it collects garbage if that is due, updates whether new keys are refused, and ends
   * the worker processes as a last resort. The growth of buffers is watched besides that of the resident memory,
   * because new buffers first reuse freed memory that the allocator has kept. The resident memory grows only once that
   * is used up, so collecting only then would let the process grow a little before every collection.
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
    // Garbage can only make the memory seem fuller than it is. So if this measurement shows more room for new keys than
    // was last reported, it is passed on without a garbage collection to confirm it.
    const { keys } = this.#options;
    if (keys !== undefined && this.#fullness < keys.fullness) keys.update(this.#fullness);
    const leftBytes = this.#limitBytes - this.#now.totalBytes;
    if (leftBytes < this.#marginBytes * LEFT.endWorkers) this.#options.workers.endAll();
  }

  /**
   * Whether to run a garbage collection now, to find out whether the memory is really too full for new keys. One is due
   * if the last measurement shows less room than the node currently assumes (`keys.fullness`). It is also due from time
   * to time while the memory stays full, because what deletes have freed shows only after a collection. Both cases are
   * rate-limited.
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
   * Collects garbage. With `isAll`, it also frees what takes time to rebuild: idle worker processes, caches, and the
   * heap's empty pages.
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

  /**
   * Whether the free memory would fall below a threshold, if `moreBytes` were in use in addition to the last
   * measurement. The threshold is `margins` times the gauge's safety margin, which is a fraction of the memory limit.
   * The worker processes are assumed to use at least `workerBytes`.
   */
  #isBeyond(margins: number, moreBytes = 0, workerBytes = this.#workerBytes): boolean {
    const { totalBytes, residentBytes } = this.#now;
    const usedBytes = Math.max(totalBytes, residentBytes + workerBytes);
    return this.#limitBytes - usedBytes - moreBytes < this.#marginBytes * margins;
  }
}
