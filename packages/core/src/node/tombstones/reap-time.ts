/**
 * The time by which tombstones and expired values are removed. It follows the cluster's time, except when that jumps
 * ahead. If the clocks are set a year ahead by mistake, all values with a TTL are hidden immediately, but they must be
 * there again when the clocks are corrected. So a jump (a *leap*) is accepted only after it has lasted for a day.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { durationText } from "../../base/duration-text.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import { wait, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { Storage } from "../../ports/storage.js";
import type { Log } from "../environment.js";

const metaName = "reap-time";
const SAVE_INTERVAL_MS = 10 * 60_000;

export interface ReapTimeOptions {
  readonly primitives: Primitives;
  readonly clock: Clock;
  readonly storage: Storage;
  readonly log: Log;
  /**
   * Whether another member, which was already running before this node's start, has told it the time. If so, the time
   * that seems to have passed while this node was down is real, and not a jump of its clock.
   */
  readonly wasTold: () => boolean;
}

/**
 * If the cluster's time jumps ahead, reaping ignores the jump until the node has run with it for a day, in case a clock
 * is wrong. This is what the node stores about that, so that it survives a restart: the cluster's time when this was
 * written (`wallMs`), the size of the ignored jump (`leaptMs`), and for how long the node has run since the jump
 * (`heldMs`).
 */
interface Saved {
  readonly wallMs: number;
  readonly leaptMs: number;
  readonly heldMs: number;
}

export class ReapTime {
  readonly #options: ReapTimeOptions;
  #saved: Saved | undefined;
  #isLoaded = false;
  #savedAtMs = -Infinity;
  #last: { readonly wallMs: number; readonly monotonicMs: number } | undefined;
  /**
   * By how much the cluster's time has jumped ahead, as long as reaping ignores that jump because a clock may be wrong.
   * It returns to 0 when the jump has lasted for a day.
   */
  #leaptMs = 0;
  /**
   * For how long this node has run since the cluster's time jumped ahead. Reaping ignores the jump until this reaches a
   * day, in case a clock is wrong.
   */
  #heldMs = 0;

  constructor(options: ReapTimeOptions) {
    this.#options = options;
  }

  /**
   * When the cluster's time jumps ahead, a clock may be wrong, and values may only seem expired. So reaping ignores
   * such a jump for a day. This task reads what the node has saved about that before its restart: the cluster's time,
   * and the jump that was being ignored, if any.
   *
   * Nothing may be reaped until this is done. Otherwise a clock that is far ahead would go unnoticed, and values would
   * be removed that have not really expired.
   */
  load(): Task {
    const { primitives, storage } = this.#options;
    return wait((done) =>
      storage.getMeta(metaName, (outcome) => {
        const bytes = outcome.kind === "found" ? unseal(primitives, metaName, outcome.value) : undefined;
        const reader = bytes && new Reader(primitives.text, bytes);
        this.#saved = reader && { wallMs: reader.uvarint(), leaptMs: reader.uvarint(), heldMs: reader.uvarint() };
        this.#isLoaded = true;
        done();
      }),
    );
  }

  /**
   * Checks whether the cluster's time has jumped ahead. Reaping ignores such a jump for a day, in case a clock is
   * wrong. Occasionally this also writes the current time and the size of the jump to disk, so that both are known
   * after a restart. Must be called regularly, once the cluster's time is known.
   */
  look(): void {
    if (this.#last === undefined) this.#begin();
    this.#follow();
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#savedAtMs >= SAVE_INTERVAL_MS) this.#save(nowMs);
  }

  /**
   * The time to use for reaping, in milliseconds since the epoch. It is the cluster's time, minus any jump ahead that
   * has not yet lasted for a day, and so may come from a wrong clock. It is 0, so that nothing is reaped, until the
   * method `look` has first checked for such a jump.
   */
  get nowMs(): number {
    if (this.#last === undefined) return 0;
    this.#follow();
    return this.#last.wallMs - this.#leaptMs;
  }

  /**
   * Corrects the cluster's time `wallMs` for deciding what to remove: subtracts any jump ahead that has not yet lasted
   * for a day, and so may come from a wrong clock. Returns 0 until `load` has read from disk whether there was such a
   * jump before the restart. Call this only when the cluster's time is known.
   */
  beforeLeap(wallMs: number): number {
    if (!this.#isLoaded) return 0;
    if (this.#last === undefined) this.look();
    this.#follow();
    return wallMs - this.#leaptMs;
  }

  /**
   * The text for operators that explains why expired records are kept after the cluster's time has jumped ahead.
   * Undefined if there is no such jump, or if it has lasted for a day, after which the node takes the new time to be
   * right.
   */
  get doubt(): string | undefined {
    if (this.#leaptMs === 0) return undefined;
    const left = durationText(limits.leapHeldMs - this.#heldMs);
    return `the time has leapt ahead by ${durationText(this.#leaptMs)}: what expired by that is kept for another ${left}, in case a clock is wrong`;
  }

  #begin(): void {
    const { clock, wasTold } = this.#options;
    const wallMs = clock.wallMs();
    const monotonicMs = clock.monotonicMs();
    this.#last = { wallMs, monotonicMs };
    if (this.#saved === undefined) return;
    const downMs = wallMs - this.#saved.wallMs;
    this.#leaptMs = this.#saved.leaptMs;
    this.#heldMs = this.#saved.heldMs;
    // If the node seems to have been off for more than a day, its clock may just as well be that far ahead. Unless a
    // running member has confirmed the time, treat the gap as a jump of the clock: values that expired during it are
    // then kept for another day, in case the clock is wrong.
    if (downMs < 0 || (downMs > limits.leapHeldMs && !wasTold())) this.#leapt(downMs);
  }

  #follow(): void {
    const { clock } = this.#options;
    const wallMs = clock.wallMs();
    const monotonicMs = clock.monotonicMs();
    const last = this.#last ?? { wallMs, monotonicMs };
    this.#last = { wallMs, monotonicMs };
    const elapsedMs = monotonicMs - last.monotonicMs;
    const leapMs = wallMs - last.wallMs - elapsedMs;
    if (this.#leaptMs > 0) this.#heldMs += elapsedMs;
    if (leapMs < 0 || (leapMs > limits.clockSkewMaxMs && clock.mayLeap !== true)) this.#leapt(leapMs);
    if (this.#heldMs >= limits.leapHeldMs) this.#believe();
  }

  #leapt(byMs: number): void {
    const before = this.#leaptMs;
    this.#leaptMs = Math.max(0, before + byMs);
    if (this.#leaptMs === 0) return this.#believe();
    if (before === 0)
      this.#options.log("warn", "the time has leapt ahead; what expired by that is kept for a day", { byMs });
  }

  #believe(): void {
    this.#leaptMs = 0;
    this.#heldMs = 0;
  }

  #save(nowMs: number): void {
    const { primitives, storage } = this.#options;
    this.#savedAtMs = nowMs;
    const writer = new Writer(primitives.text);
    writer.uvarint(this.#last?.wallMs ?? 0);
    writer.uvarint(Math.round(this.#leaptMs));
    writer.uvarint(Math.round(this.#heldMs));
    storage.apply({ meta: [{ name: metaName, value: seal(primitives, metaName, writer.take()) }] }, () => {});
  }
}
