/**
 * The speed limit of background work, set by the latency of clients' requests (Dynamo §6.5, the admission controller;
 * known disaster 26). It rises in steps while latency is about normal, and halves when latency is clearly higher, but
 * never falls below a minimum, so that repair always proceeds.
 */
import { limits } from "../base/limits.js";

/**
 * A measuring window counts as slow if the mean latency of clients' requests exceeds the normal latency both by
 * `SLOW_FACTOR` and by `SLOW_MS`. The factor alone is not enough, because very small latencies often double by chance.
 */
const SLOW_FACTOR = 2;
const SLOW_MS = 2;
/**
 * Background work slows down when clients' requests take clearly longer than normal. Their mean latency is measured in
 * successive short windows of time. The normal latency is the lowest mean among this many recent windows, so that it
 * adapts to lasting changes of the load.
 */
const NORMAL_WINDOWS = 120;
/**
 * The speed of background work follows the mean latency of clients' requests, which is measured in successive short
 * windows of time. A window with fewer requests than this has no meaningful mean. The node then counts as idle, and
 * background work speeds up.
 */
const ANSWERS_MIN = 5;

export class Pace {
  #bytesPerSecond: number = limits.backgroundBytesPerSecondMax;
  readonly #means: number[] = [];
  #sumMs = 0;
  #answers = 0;

  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  /** Reports the latency of a client's request. */
  answered(latencyMs: number): void {
    this.#sumMs += latencyMs;
    this.#answers++;
  }

  /**
   * Ends a window of latency measurements, and sets the speed limit of background work for the next window. The limit
   * is halved if requests were slow or `isMemoryShort` is set. It is doubled if there were hardly any requests, and
   * otherwise raised by one step.
   */
  turn(isMemoryShort = false): void {
    const { backgroundBytesPerSecondMin: min, backgroundBytesPerSecondMax: max } = limits;
    const meanMs = this.#answers < ANSWERS_MIN ? undefined : this.#sumMs / this.#answers;
    this.#sumMs = 0;
    this.#answers = 0;
    if (isMemoryShort) {
      this.#bytesPerSecond = Math.max(min, this.#bytesPerSecond / 2);
      return;
    }
    if (meanMs === undefined) {
      this.#bytesPerSecond = Math.min(max, this.#bytesPerSecond * 2);
      return;
    }
    this.#means.push(meanMs);
    if (this.#means.length > NORMAL_WINDOWS) this.#means.shift();
    const normalMs = Math.min(...this.#means);
    const isSlow = meanMs > normalMs * SLOW_FACTOR && meanMs > normalMs + SLOW_MS;
    if (isSlow) this.#bytesPerSecond = Math.max(min, this.#bytesPerSecond / 2);
    else this.#bytesPerSecond = Math.min(max, this.#bytesPerSecond + limits.backgroundBytesPerSecondStep);
  }
}
