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
 * A delayed message makes its sender's clock look slow. So if a member's clock seems to have fallen behind since the
 * stored reading of it, the new reading is ignored. This constant limits that in two ways. The new reading is accepted
 * if the clock has fallen behind by more than this time, or if the stored reading was taken longer ago than this time.
 */
const LATE_MAX_MS = 10_000;
/** The largest relative difference in speed that is assumed between two machines' clocks. */
const DRIFT_MAX = 1 / 1_000;

interface ClockSample {
  readonly offsetMs: number;
  readonly heardAtMs: number;
}

/**
 * The earliest and the latest time that the live members' clocks show. A node that has just started does not know which
 * of them is right, and so works with this range. It stops doing so permanently once a majority of all members has
 * agreed on the time.
 */
export interface ClockDoubt {
  readonly earliestMs: number;
  readonly latestMs: number;
  /** Whether this node knows no other member's clock. */
  readonly isAlone: boolean;
}

export function isWide({ earliestMs, latestMs }: ClockDoubt): boolean {
  return latestMs - earliestMs > limits.clockSkewMaxMs;
}

/**
 * The time on which the cluster's members agree. Each member's clock is stored as an offset: its wall-clock time minus
 * this machine's monotonic time.
 */
export class ClusterClock implements Clock {
  readonly #readings = new Map<number, ClockSample>();
  /** The other members that are alive. Only their clocks count. */
  #others: readonly number[] = [];
  /** The number of all members, with this one and those that are down. */
  #members = Infinity;
  /**
   * The cluster's time minus this machine's monotonic time. After the node's start it is undefined until a member that
   * knows the time has sent it, until the clocks of most live members agree, or until it is certain that there is no
   * other member.
   */
  #offsetMs: number | undefined;
  /**
   * Whether a majority of all members, not just of the live ones, has agreed on the time. This node may have seen that
   * itself, or have been told by another member. Until then the cluster's time is a guess, and is not sent to others:
   * the live members may be a minority with wrong clocks.
   */
  #isProven = false;
  /**
   * The cluster's time minus this machine's monotonic time, according to a member that was already running before this
   * node's start.
   */
  #toldMs: number | undefined;
  /**
   * This machine's wall-clock time minus its monotonic time, when its clock was last compared with the others. A change
   * shows that the wall clock has been set.
   */
  #judgedMs = Number.NaN;
  #followsMachine = true;
  #isOff = false;
  #lastMs = 0;
  readonly #startedMs: number;
  #agreedSinceMs: number;
  #waiting: (() => void)[] | undefined = [];
  /** Whether this node, after its start, has adopted the cluster's time from a member that was already running. */
  wasTold = false;
  /**
   * Whether there is no time on which a majority of the live members' clocks agrees. A clock that differs from the
   * cluster's time may then be the correct one.
   */
  isTied = false;

  /** The scope of all the node's timers, so that they are cancelled when the node stops. */
  readonly timers: Scope;

  constructor(
    readonly machine: Clock,
    /** Called when the time goes back by a large step: values that had expired may be valid again. */
    readonly onBack: () => void,
    /**
     * If true, the machine's clock is always used, and the other members' clocks are ignored. This is for a node whose
     * clock is deliberately frozen.
     */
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
    // If this machine's wall clock has jumped since it was last compared with the other members' clocks, compare it
    // with them again.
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
    // Call `wallMs` only for its side effect. If this machine's clock has just been set, it compares that clock with
    // those of the other members again, which brings `#isOff` up to date.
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

  /**
   * The range of times that the members' clocks show, while it is uncertain which is right. Undefined if a majority of
   * all members has agreed on the time, or if other members' clocks are known and all agree with this machine's.
   */
  get doubt(): ClockDoubt | undefined {
    if (this.#isProven || this.believesMachine) return undefined;
    const nowMs = this.machine.monotonicMs();
    const others = [...this.#heardOthers(nowMs)].map(({ offsetMs }) => Math.floor(nowMs + offsetMs));
    const times = [wallMsOf(this.machine), ...others];
    const doubt = { earliestMs: Math.min(...times), latestMs: Math.max(...times), isAlone: others.length === 0 };
    return doubt.isAlone || doubt.latestMs - doubt.earliestMs > limits.clocksApartMs ? doubt : undefined;
  }

  /**
   * The instance ids of the other members with the earliest and the latest clock, while the clocks are so far apart
   * that requests are refused. A clock's reading comes only from its own member. So the node gossips with these members
   * in every round, to learn quickly when one has been corrected.
   */
  get disputed(): readonly number[] {
    const { doubt } = this;
    if (doubt === undefined || !isWide(doubt)) return [];
    const offsetOf = (instance: number): number => (this.#readings.get(instance) as ClockSample).offsetMs;
    const heard = this.#others.filter((instance) => this.#readings.has(instance));
    return heard.sort((a, b) => offsetOf(a) - offsetOf(b)).filter((_, at) => at === 0 || at === heard.length - 1);
  }

  /**
   * For how much longer the age of deduplication records cannot be trusted. As long as no majority of the clocks
   * agrees, members can use different times, and a record from a member whose time is far behind looks older than it
   * is.
   *
   * The doubt lasts for `receiptLifeMs` after this node has last heard from such a member. It also lasts that long
   * after this node's start, because there may have been such a member before.
   */
  get ageDoubtMs(): number {
    return Math.max(0, this.#agreedSinceMs + limits.receiptLifeMs - this.machine.monotonicMs());
  }

  /** False after the start, until the cluster's time was found from other members or the wait for them has ended. */
  get isKnown(): boolean {
    return this.#waiting === undefined;
  }

  /**
   * Calls `run` as soon as this node, after its start, has learned the cluster's time from other members or has given
   * up waiting for them. It is called after `withinMs` at the latest.
   */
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

  /**
   * Sets whose clocks are compared. `others` has the instance ids of the live members other than this one. `members` is
   * the number of all members.
   */
  count(others: readonly number[], members: number): void {
    this.#others = others;
    // A node that is joining may know no member yet. No number of clocks then counts as a majority.
    this.#members = members === 0 ? Infinity : members;
    const counted = new Set(others);
    for (const instance of this.#readings.keys()) if (!counted.has(instance)) this.#readings.delete(instance);
    this.#judge();
  }

  /**
   * Returns the two times that every gossip message contains: this machine's own wall clock, and the cluster's time.
   * The latter is 0 until a majority of the members has agreed on it.
   */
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
    // Compare all members' clocks again, unless this reading of a member's clock agrees with the cluster's time. Such a
    // reading can wait for the next gossip round, which compares them anyway.
    const confirms = this.#isProven && Math.abs(offsetMs - (this.#offsetMs as number)) <= limits.clocksApartMs;
    if (!confirms) this.#judge();
    this.#standStillAt(clusterMs, heardAtMs);
  }

  /**
   * Adopts the cluster's time from another member as a lower bound for this node's. The clocks may have been set back
   * shortly before this node's start. The other members then keep their time frozen until their clocks have caught up.
   * This node must do the same, or it would return values that they already treat as expired.
   */
  #standStillAt(clusterMs: number, heardAtMs: number): void {
    if (this.#offsetMs === undefined) return;
    const isAhead = clusterMs - (heardAtMs + this.#offsetMs) > limits.clocksApartMs;
    const isFromBeforeStart = clusterMs - (this.#startedMs + this.#offsetMs) <= limits.clockSkewMaxMs;
    if (isAhead && isFromBeforeStart) this.#lastMs = Math.max(this.#lastMs, clusterMs);
  }

  /**
   * Recomputes the cluster's time from the known clocks. It changes only if a majority of the clocks agrees on another
   * time. If there are just two clocks and they differ, either may be right, so the time continues as before. A node
   * that has just started adopts the time of the others.
   */
  #judge(): void {
    const nowMs = this.machine.monotonicMs();
    const ownMs = wallMsOf(this.machine) - nowMs;
    this.#judgedMs = ownMs;
    const readings = [{ offsetMs: ownMs, doubtMs: 0 }, ...this.#heardOthers(nowMs)];
    const members = this.#others.length + 1;
    // If the cluster has other members but all are down or unreachable, this machine's clock alone does not count as a
    // majority that can decide the cluster's time.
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

  /**
   * Returns the cluster's time, as an offset from this machine's monotonic time, for the case that no majority of the
   * members' clocks agrees closely. The offset stays as it is, unless most clocks agree roughly (within
   * `clockSkewMaxMs`) on a time that is far from it. Rough agreement must be enough, because clocks without NTP may
   * never agree closely.
   */
  #unlessFarOff(readings: readonly ClockReading[], members: number): number | undefined {
    const roughMs = members > 1 ? agreedOffset(readings, members, limits.clockSkewMaxMs) : undefined;
    const isFarOff = roughMs !== undefined && Math.abs(roughMs - (this.#offsetMs as number)) > limits.clockSkewMaxMs;
    return isFarOff ? roughMs : this.#offsetMs;
  }

  /**
   * Called when the cluster's time is known for the first time. Until then `wallMs` has returned this machine's time,
   * which may have been far ahead. In that case `onBack` tells the parts of the node that may have used it.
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
    // These callbacks have waited for the cluster's time to become known, and start clients' requests. So each runs
    // from its own timer, and not in the middle of the call that has determined the time.
    for (const run of waiting) this.after(0, run);
  }
}

/** The machine's wall clock in whole milliseconds since the epoch, clamped to the range from 1970 to 2200. */
export function wallMsOf(machine: Clock): number {
  return Math.min(Math.max(0, Math.floor(machine.wallMs())), limits.wallMsMax);
}
