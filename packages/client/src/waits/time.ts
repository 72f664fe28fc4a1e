/**
 * The time of calls. It is real time, also in a test that has faked the global timers: a call must neither wait for the test to advance
 * them, nor time out because the test has skipped an hour. Only a call that really waits follows the fake time (docs/guide/testing.md).
 */
import { realTime } from "#platform";

/** After fake time has passed its deadline, a call still gets so many turns of the event loop, of at least so many milliseconds each. */
const GRACE_TURNS = 20;
const GRACE_TURN_MS = 10;

/** What calls have waited in fake time. */
let skippedMs = 0;

export function isTimeFaked(): boolean {
  return setTimeout !== realTime.setTimeout;
}

/** A smaller lead of the date is no sleep, but the rounding or the correction of a clock. */
const SLEEP_MIN_MS = 1_000;
/** As it is before a test replaces it. */
const RealDate = Date;

/** The monotonic clock stands still while a laptop sleeps, and the date can be set back. So what counts is the larger of their steps (SPEC, I1256). */
export const sleep = {
  totalMs: 0,
  /** By how much the date was ahead of the monotonic clock at the last look. */
  leadMs: Infinity,
  /** For how long the machine has slept in all. The simulator replaces this function. */
  sleptMs(monotonicMs: number): number {
    const leadMs = isTimeFaked() ? Infinity : RealDate.now() - monotonicMs;
    if (leadMs !== Infinity && leadMs - this.leadMs >= SLEEP_MIN_MS) this.totalMs += leadMs - this.leadMs;
    this.leadMs = leadMs;
    return this.totalMs;
  },
};

/** Milliseconds of real time, on a clock that never goes back and also runs during sleep. */
export function realNow(): number {
  const monotonicMs = realTime.now();
  return monotonicMs + sleep.sleptMs(monotonicMs);
}

/** The same with what calls have waited in fake time. */
export function now(): number {
  return realNow() + skippedMs;
}

/** The age of something that the cluster forgets in time, such as a lease or a write. It follows fake time, as a node in the same process does. */
export class Age {
  readonly #monotonicMs = performance.now();
  readonly #dateMs = Date.now();

  constructor(readonly startMs = 0) {}

  /** By the clock that has advanced more. The date has only whole milliseconds, and may be one ahead for that reason. */
  get ms(): number {
    return this.startMs + Math.max(performance.now() - this.#monotonicMs, Date.now() - this.#dateMs - 1);
  }
}

/** Calls `run` after `ms` of real or of fake time. The returned function cancels this. */
export function wakeAfter(ms: number, run: () => void, graceTurns = 0): () => void {
  const { setTimeout: setReal, clearTimeout: clearReal } = realTime;
  if (!isTimeFaked()) {
    const timer = setReal(run, ms);
    return () => clearReal(timer);
  }
  const endMs = now() + ms;
  const clearFake = clearTimeout;
  const cancel = (): void => {
    clearReal(real);
    clearFake(fake);
  };
  const end = (turnsLeft: number): void => {
    cancel();
    if (turnsLeft > 0) return void (real = setReal(() => end(turnsLeft - 1), GRACE_TURN_MS));
    skippedMs += Math.max(0, endMs - now());
    run();
  };
  let real = setReal(() => end(0), ms);
  const fake = setTimeout(() => end(graceTurns), ms);
  return cancel;
}

/** The same for a timeout. Fake time can pass it before the call has had a turn, so the call gets a moment to finish. */
export function timeOutAfter(ms: number, run: () => void): () => void {
  return wakeAfter(ms, run, GRACE_TURNS);
}
