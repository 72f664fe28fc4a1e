/**
 * The clock that all parts of a node use, for expiry, stamps and the removal of tombstones (decision 29). It shows the
 * machine's wall clock while the other members' clocks agree with it, and otherwise the time on which most of them
 * agree. So a single wrong clock neither hides a live value nor shows an expired one. No other part of the node reads
 * the machine's wall clock.
 */
import { limits } from "../../../base/limits.js";
import { Scope } from "../../../base/scope.js";
import { agreedOffset, middleOffset, type ClockReading } from "../../../gossip/clock-agreement.js";
import type { Clock } from "../../../ports/clock.js";
import type { ClockSaid } from "../../../wire/messages.js";

/**
 * A message that was delayed makes its sender's clock look slow. So if two readings differ by less than this, the
 * higher one counts.
 */
const LATE_MAX_MS = 10_000;
/** The largest difference in speed between two clocks. */
const DRIFT_MAX = 1 / 1_000;

interface ClockSample {
  readonly offsetMs: number;
  readonly heardAtMs: number;
}

/** What the clocks of the live members show, while most members have not agreed on the time since this node's start. */
export interface ClockDoubt {
  readonly earliestMs: number;
  readonly latestMs: number;
  /** No other member's clock is known. */
  readonly isAlone: boolean;
}

export function isWide({ earliestMs, latestMs }: ClockDoubt): boolean {
  return latestMs - earliestMs > limits.clockSkewMaxMs;
}

/** Clocks are stored as offsets: the wall-clock time minus this machine's monotonic time. */
export class ClusterClock implements Clock {
  readonly #readings = new Map<number, ClockSample>();
  /** The other members that are alive. Only their clocks count. */
  #others: readonly number[] = [];
  /** The number of all members, with this one and those that are down. */
  #members = Infinity;
  /**
   * The offset of the cluster's time. After the start it is undefined until a member that knows it has sent it, until
   * the clocks of most live members agree, or until it is certain that there is no other member.
   */
  #offsetMs: number | undefined;
  /**
   * Whether most of all members have agreed on the time, as this node has seen or was told. Until then the time is a
   * guess, which is not passed on: the live members may be a minority with wrong clocks.
   */
  #isProven = false;
  /** The offset of the cluster's time according to a member that was already running before this node's start. */
  #toldMs: number | undefined;
  /** The offset of this machine's clock when it was last compared with the others. */
  #judgedMs = Number.NaN;
  #followsMachine = true;
  #isOff = false;
  #lastMs = 0;
  readonly #startedMs: number;
  #agreedSinceMs: number;
  #waiting: (() => void)[] | undefined = [];
  /** Whether this node has adopted the time of a member that was already running. */
  wasTold = false;
  /** Whether no majority of the live members' clocks agrees. A clock that differs from the cluster's time may then be the right one. */
  isTied = false;

  /** All timers of the node, so that none outlives it. */
  readonly timers: Scope;

  constructor(
    readonly machine: Clock,
    /** Called when the time goes back by a large step: values that had expired may be valid again. */
    readonly onBack: () => void,
    /** For a stopped clock: the clocks of other members are ignored. */
    readonly believesMachine = false,
  ) {
    this.timers = new Scope(machine);
    this.#startedMs = machine.monotonicMs();
    this.#agreedSinceMs = this.#startedMs;
  }

  monotonicMs(): number {
    return this.machine.monotonicMs();
  }

  get mayLeap(): boolean {
    return this.machine.mayLeap === true;
  }

  after(delayMs: number, run: () => void): () => void {
    return this.timers.after(delayMs, run);
  }

  /**
   * Milliseconds since the epoch, as the members agree. If the time would go back by up to `clockSkewMaxMs`, it stands
   * still instead, so that expired values stay hidden. A larger step back is followed immediately, because then the
   * time before it was wrong.
   */
  wallMs(): number {
    const wallMs = wallMsOf(this.machine);
    const monotonicMs = this.machine.monotonicMs();
    // This machine's clock has been set since the last comparison, so compare again.
    if (!(Math.abs(wallMs - monotonicMs - this.#judgedMs) <= limits.clocksApartMs)) this.#judge();
    const nowMs = this.#followsMachine ? wallMs : Math.floor(monotonicMs + (this.#offsetMs as number));
    if (nowMs < this.#lastMs && this.#lastMs - nowMs <= limits.clockSkewMaxMs) return this.#lastMs;
    const wentBack = nowMs < this.#lastMs;
    this.#lastMs = nowMs;
    if (wentBack) this.onBack();
    return nowMs;
  }

  /**
   * How far this machine's clock is ahead, if most members differ from it by more than `clockSkewMaxMs`; otherwise 0.
   */
  get offMs(): number {
    // Notices if the machine's clock has just been set.
    this.wallMs();
    return this.#isOff ? this.aheadMs() : 0;
  }

  /**
   * By how many milliseconds a member's clock is ahead of the cluster's time. Negative if it is behind; 0 if it agrees
   * or is unknown. Without an instance, this machine's clock is meant.
   */
  aheadMs(instance?: number): number {
    const nowMs = this.wallMs();
    const own = instance === undefined ? { offsetMs: wallMsOf(this.machine) - this.monotonicMs() } : undefined;
    const reading = own ?? this.#readings.get(instance as number);
    const aheadMs = reading === undefined ? 0 : Math.round(reading.offsetMs + this.monotonicMs() - nowMs);
    return Math.abs(aheadMs) > limits.clocksApartMs ? aheadMs : 0;
  }

  /** Undefined if the time is proven, or if other members' clocks are known and all agree with this one. */
  get doubt(): ClockDoubt | undefined {
    if (this.#isProven || this.believesMachine) return undefined;
    const nowMs = this.machine.monotonicMs();
    const others = [...this.#heardOthers(nowMs)].map(({ offsetMs }) => Math.floor(nowMs + offsetMs));
    const times = [wallMsOf(this.machine), ...others];
    const doubt = { earliestMs: Math.min(...times), latestMs: Math.max(...times), isAlone: others.length === 0 };
    return doubt.isAlone || doubt.latestMs - doubt.earliestMs > limits.clocksApartMs ? doubt : undefined;
  }

  /**
   * The members with the earliest and the latest clock, while these are so far apart that requests are refused. A clock
   * is known only from its own member, so the node must ask them to learn soon that one was set right.
   */
  get disputed(): readonly number[] {
    const { doubt } = this;
    if (doubt === undefined || !isWide(doubt)) return [];
    const offsetOf = (instance: number): number => (this.#readings.get(instance) as ClockSample).offsetMs;
    const heard = this.#others.filter((instance) => this.#readings.has(instance));
    return heard.sort((a, b) => offsetOf(a) - offsetOf(b)).filter((_, at) => at === 0 || at === heard.length - 1);
  }

  /**
   * For how much longer something that a retry needs may look older than it is, because a member with a time far behind
   * has stamped it. Members can have different times for as long as no majority of the clocks agrees. The doubt lasts
   * for a receipt's life after this node has heard of such a member, and after its start, before which it heard nothing.
   */
  get ageDoubtMs(): number {
    return Math.max(0, this.#agreedSinceMs + limits.receiptLifeMs - this.machine.monotonicMs());
  }

  /** False after the start, until the cluster's time was found from other members or the wait for them has ended. */
  get isKnown(): boolean {
    return this.#waiting === undefined;
  }

  /** Calls `run` as soon as the time is known, or after `withinMs`. */
  whenKnown(withinMs: number, run: () => void): void {
    if (this.#waiting === undefined) return run();
    let isDone = false;
    const once = (): void => {
      if (!isDone) run();
      isDone = true;
    };
    this.#waiting.push(once);
    this.after(withinMs, once);
  }

  /** Starts to wait for the other members' clocks. If none arrives soon, this machine's clock is used. */
  start(): void {
    if (!this.isKnown) this.after(limits.clockWaitMs, () => this.#know());
  }

  /** Says which clocks count. `others` are the members that are alive, without this one; `members` counts all. */
  count(others: readonly number[], members: number): void {
    this.#others = others;
    // A node that is joining may know no member yet.
    this.#members = members === 0 ? Infinity : members;
    const counted = new Set(others);
    for (const instance of this.#readings.keys()) if (!counted.has(instance)) this.#readings.delete(instance);
    this.#judge();
  }

  /** The clock readings that every gossip message contains. */
  toSay(): ClockSaid {
    const clusterMs = this.#isProven ? this.wallMs() : 0;
    return { wallMs: wallMsOf(this.machine), clusterMs };
  }

  heard(instance: number, { wallMs, clusterMs }: ClockSaid): void {
    const heardAtMs = this.machine.monotonicMs();
    const offsetMs = wallMs - heardAtMs;
    const known = this.#readings.get(instance);
    const lateMs = known !== undefined && heardAtMs - known.heardAtMs < LATE_MAX_MS ? known.offsetMs - offsetMs : 0;
    if (lateMs <= 0 || lateMs > LATE_MAX_MS) this.#readings.set(instance, { offsetMs, heardAtMs });
    if (clusterMs > 0) this.#toldMs ??= clusterMs - heardAtMs;
    const behindMs = heardAtMs + (this.#offsetMs ?? -Infinity) - (clusterMs || wallMs);
    if (behindMs > limits.clockSkewMaxMs) this.#agreedSinceMs = heardAtMs;
    // A reading that confirms the cluster's time can wait for the next round, which compares all clocks anyway.
    const confirms = this.#isProven && Math.abs(offsetMs - (this.#offsetMs as number)) <= limits.clocksApartMs;
    if (!confirms) this.#judge();
    this.#standStillAt(clusterMs, heardAtMs);
  }

  /**
   * The clocks may have been set back shortly before this node's start. The other members' time then stands still, and
   * this node's must stand there too, or it would show values that they hide as expired.
   */
  #standStillAt(clusterMs: number, heardAtMs: number): void {
    if (this.#offsetMs === undefined) return;
    const isAhead = clusterMs - (heardAtMs + this.#offsetMs) > limits.clocksApartMs;
    const isFromBeforeStart = clusterMs - (this.#startedMs + this.#offsetMs) <= limits.clockSkewMaxMs;
    if (isAhead && isFromBeforeStart) this.#lastMs = Math.max(this.#lastMs, clusterMs);
  }

  /**
   * Adjusts the cluster's time. It changes only if most clocks agree on another time. If only two clocks differ, either
   * may be right, so the time continues as before. A node that has just started adopts the time of the others.
   */
  #judge(): void {
    const nowMs = this.machine.monotonicMs();
    const ownMs = wallMsOf(this.machine) - nowMs;
    this.#judgedMs = ownMs;
    const readings = [{ offsetMs: ownMs, doubtMs: 0 }, ...this.#heardOthers(nowMs)];
    const members = this.#others.length + 1;
    // The other members are down or cut off. This machine's clock alone proves nothing.
    const isCutOff = members === 1 && this.#members > 1;
    const agreedMs = isCutOff ? undefined : agreedOffset(readings, members, limits.clocksApartMs);
    this.isTied = agreedMs === undefined;
    const tieMs = !isCutOff && readings.length === members ? middleOffset(readings) : undefined;
    const provenMs = this.#isProven ? undefined : agreedOffset(readings, this.#members, limits.clocksApartMs);
    const offsetMs = this.#isProven
      ? (agreedMs ?? this.#unlessFarOff(readings, members))
      : (provenMs ?? this.#toldMs ?? agreedMs ?? tieMs ?? this.#offsetMs);
    const isFirst = this.#offsetMs === undefined;
    if (this.believesMachine) return this.#know();
    if (offsetMs === undefined) return;
    if (!this.#isProven) {
      this.#isProven = (provenMs ?? this.#toldMs) !== undefined;
      this.wasTold = this.#toldMs !== undefined && Math.abs(offsetMs - this.#toldMs) <= limits.clocksApartMs;
    }
    this.#followsMachine = Math.abs(ownMs - offsetMs) <= limits.clocksApartMs;
    this.#offsetMs = this.#followsMachine ? ownMs : offsetMs;
    this.#isOff = agreedMs !== undefined && Math.abs(ownMs - agreedMs) > limits.clockSkewMaxMs;
    if (isFirst) this.#replaceGuess(nowMs + offsetMs);
    this.#know();
  }

  /** The time so far, unless most clocks show roughly another one. Clocks without a time service may never agree more closely. */
  #unlessFarOff(readings: readonly ClockReading[], members: number): number | undefined {
    const roughMs = members > 1 ? agreedOffset(readings, members, limits.clockSkewMaxMs) : undefined;
    const isFarOff = roughMs !== undefined && Math.abs(roughMs - (this.#offsetMs as number)) > limits.clockSkewMaxMs;
    return isFarOff ? roughMs : this.#offsetMs;
  }

  /**
   * Replaces the first guess, which was this machine's clock. Parts of the node may already have used it, although it
   * may have been far ahead.
   */
  #replaceGuess(nowMs: number): void {
    const guessMs = this.#lastMs;
    this.#lastMs = 0;
    if (guessMs - nowMs > limits.clocksApartMs) this.onBack();
  }

  *#heardOthers(nowMs: number): Iterable<ClockReading> {
    for (const instance of this.#others) {
      const reading = this.#readings.get(instance);
      if (reading === undefined) continue;
      yield { offsetMs: reading.offsetMs, doubtMs: (nowMs - reading.heardAtMs) * DRIFT_MAX };
    }
  }

  #know(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    // Each in a turn of its own, because these callbacks begin clients' requests.
    for (const run of waiting) this.after(0, run);
  }
}

/** The machine's wall clock as a whole number from 0, also if it shows a time before 1970 or after 2200. */
export function wallMsOf(machine: Clock): number {
  return Math.min(Math.max(0, Math.floor(machine.wallMs())), limits.wallMsMax);
}
