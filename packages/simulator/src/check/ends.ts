/**
 * Tells when a value has expired, for checkers: to the second while most members' clocks are right, and not at all after that, because then no member
 * can know the time (decision 29).
 */
import { limits } from "@kvorum/core";
import type { Excuse } from "../excuses.js";
import type { World, WorldEvent } from "../world/world.js";
import type { Clocks, Expiry, Lifetime } from "./consistent/linearizable.js";

/** The longest delay of a flush or an answer. */
const TOLERANCE_MS = 2_000;
const CLOCK_FAULTS: ReadonlySet<string> = new Set(["skew", "clock-right", "heal"]);

export type EndsWorld = Pick<World, "nowMs" | "standing" | "isUp" | "clockErrorMs">;

function within(toleranceMs: number, longerMs: (write: Lifetime) => number = () => 0): Expiry {
  return {
    mayBeOver: ({ ttlSeconds, startMs }, atMs) =>
      ttlSeconds !== undefined && atMs >= startMs + ttlSeconds * 1_000 - toleranceMs,
    isOver: (write, atMs) =>
      write.ttlSeconds !== undefined && atMs > write.endMs + write.ttlSeconds * 1_000 + longerMs(write) + toleranceMs,
  };
}

const TRUE_TIME = within(0);

export class Ends implements Clocks {
  /** The most by which a clock has been wrong. */
  clockErrorMsMax = 0;
  #isSet = false;
  #changedMs = -Infinity;
  #wrong = 0;
  /** When members went down with a wrong clock. The others learn only from the member itself that it was set right. */
  readonly #downWrongAtMs = new Map<string, number>();
  #doubtfulFromMs = Infinity;
  /** The times in which a clock was wrong, and too few right ones were up to prove the time to a member that starts. */
  readonly #unproven: { readonly fromMs: number; toMs: number; readonly aheadMs: number }[] = [];

  constructor(
    readonly world: EndsWorld,
    /** How far the wall clocks of two members can differ while none is set wrong. */
    readonly apartMs: number,
  ) {
    this.#look();
  }

  event({ kind, ...about }: WorldEvent): void {
    if (kind !== "fault" && kind !== "down" && kind !== "up") return;
    if ("fault" in about && CLOCK_FAULTS.has(about.fault)) this.#changedMs = this.world.nowMs;
    if ("fault" in about && about.fault === "skew") this.#isSet = true;
    if ("how" in about && this.#isWrong(about.node)) this.#downWrongAtMs.set(about.node, this.world.nowMs);
    if ("boot" in about && this.#isRemembered(about.node)) this.#changedMs = this.world.nowMs;
    if ("boot" in about) this.#downWrongAtMs.delete(about.node);
    this.#look();
  }

  /** Whether all clocks have been right for long enough that the members know it. */
  get areClocksRight(): boolean {
    const isCalm = this.world.nowMs - this.#changedMs > TOLERANCE_MS;
    // This includes members that are gone for good: the others learn of that later.
    const isOneRemembered = this.#downWrongAtMs.keys().some((name) => this.#isRemembered(name));
    return isCalm && !isOneRemembered && !this.world.standing.some((name) => this.#isWrong(name));
  }

  get wasAClockWrong(): boolean {
    return this.#isSet;
  }

  /** For a request that fails after the healing. For a day after the time has leapt, members refuse keys that have expired only by the leap (I83). */
  excuseOfRefusal(failure: string | undefined): Excuse {
    return this.#isSet && failure?.startsWith("clock-skew") === true && "expired-by-leap";
  }

  /** Looks by the true time first, and then with each doubt about it that this run gives reason for. */
  find<T>(look: (expiry: Expiry) => T | false | undefined): { found: T; excuse: Excuse } | undefined {
    let found = look(TRUE_TIME);
    if (found === undefined || found === false) return undefined;
    for (const [excuse, expiry] of this.#doubts()) {
      const still = look(expiry);
      if (still === undefined || still === false) return { found, excuse };
      found = still;
    }
    return { found, excuse: false };
  }

  /** Each allows all that the one before allows. */
  *#doubts(): Iterable<[Excuse, Expiry]> {
    yield ["expiry-within-bound", within(this.#toleranceMs)];
    const longer = within(this.#toleranceMs, (write) => this.#longerMs(write));
    if (this.#unproven.length > 0) yield ["ttl-from-fast-clock", longer];
    const fromMs = this.#doubtfulFromMs;
    if (fromMs === Infinity) return;
    yield [
      "most-clocks-wrong",
      {
        mayBeOver: (write, atMs) => write.ttlSeconds !== undefined && (atMs >= fromMs || longer.mayBeOver(write, atMs)),
        isOver: (write, atMs) => atMs < fromMs && longer.isOver(write, atMs),
      },
    ];
  }

  #longerMs({ startMs, endMs }: Lifetime): number {
    const during = this.#unproven.filter(({ fromMs, toMs }) => fromMs <= endMs && startMs <= toMs + TOLERANCE_MS);
    return Math.max(0, ...during.map(({ aheadMs }) => aheadMs));
  }

  #look(): void {
    const errorsMs = this.world.standing.map((name) => Math.abs(this.world.clockErrorMs(name)));
    this.clockErrorMsMax = Math.max(this.clockErrorMsMax, ...errorsMs);
    const { world } = this;
    const wrong = world.standing.filter((name) => this.#isWrong(name)).length;
    // Also the removal of a member with a wrong clock takes time to become known.
    if (wrong < this.#wrong) this.#changedMs = world.nowMs;
    this.#wrong = wrong;
    this.#noteUnproven();
    if (wrong === 0 || this.#doubtfulFromMs < Infinity) return;
    this.#isSet = true;
    // Members with wrong clocks that run alone have nothing to compare with, and may serve requests for one reply.
    const up = world.standing.filter((name) => world.isUp(name));
    const areAlone = up.length > 0 && up.every((name) => this.#isWrong(name));
    if (areAlone || wrong * 2 >= world.standing.length) this.#doubtfulFromMs = world.nowMs;
  }

  /** A member without a proven time counts a TTL from the latest clock, unless that is so far ahead that it refuses the write. */
  #noteUnproven(): void {
    const { world } = this;
    const up = world.standing.filter((name) => world.isUp(name));
    const exact = up.filter((name) => Math.abs(world.clockErrorMs(name)) <= limits.clocksApartMs / 2);
    const last = this.#unproven.at(-1);
    if (last !== undefined) last.toMs = Math.min(last.toMs, world.nowMs);
    if (this.#wrong === 0 || exact.length * 2 > world.standing.length) return;
    const errorsMs = up.filter((name) => this.#isWrong(name)).map((name) => world.clockErrorMs(name));
    const near = errorsMs.filter((errorMs) => errorMs <= limits.clockSkewMaxMs + this.apartMs / 2);
    this.#unproven.push({ fromMs: world.nowMs, toMs: Infinity, aheadMs: Math.max(0, ...near) });
  }

  /** Whether others may still count the wrong clock of a member that is down. They stop when they suspect it. */
  #isRemembered(name: string): boolean {
    return this.world.nowMs - (this.#downWrongAtMs.get(name) ?? -Infinity) < limits.suspectAfterMs + TOLERANCE_MS;
  }

  #isWrong(name: string): boolean {
    return Math.abs(this.world.clockErrorMs(name)) > this.apartMs / 2 + limits.clocksApartMs;
  }

  get #toleranceMs(): number {
    // Members believe a clock that is off by less than they can detect.
    return TOLERANCE_MS + this.apartMs + (this.#isSet ? 2 * limits.clocksApartMs : 0);
  }
}
