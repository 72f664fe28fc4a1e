/**
 * The clock and the timers for calls. They use real time, even in a test that has faked the global timers: a call must
 * neither wait for the test to advance them, nor time out at once because the test has skipped an hour. But advancing
 * the fake time does end a pause between retries, and times out a call that then still cannot finish, as in an outage
 * (docs/guide/testing.md).
 */
import { realTime } from "#platform";

/**
 * When a test's fake time has passed a call's deadline, the call does not time out at once, because it may not have had
 * a chance to run. The call first gets this many real timer ticks, of `GRACE_TURN_MS` each, in which to finish.
 */
const GRACE_TURNS = 20;
const GRACE_TURN_MS = 10;

/**
 * When a test's fake timer ends a wait early, the real time that the wait had left is added to this total. `now()`
 * includes it, so that a deadline has passed by that clock when its timer fires.
 */
let skippedMs = 0;

export function isTimeFaked(): boolean {
  return setTimeout !== realTime.setTimeout;
}

/**
 * If the wall clock has advanced at least this much more than the monotonic clock between two readings, the machine is
 * assumed to have been suspended meanwhile. A smaller difference comes from rounding or a clock correction.
 */
const SLEEP_MIN_MS = 1_000;
/** The original `Date`, saved before a test can replace it, so that faked dates are not taken for a machine's sleep. */
const RealDate = Date;

/**
 * Measures how long the machine has been suspended, so that timeouts can include that time (I1256). While a laptop
 * sleeps, the monotonic clock stands still and the wall clock goes on, so a jump in their difference counts as sleep.
 */
export const sleep = {
  totalMs: 0,
  /**
   * The wall clock minus the monotonic clock, at the last call of `sleptMs`. If that difference jumps by the next call,
   * the machine was suspended in between.
   */
  leadMs: Infinity,
  /** Returns the total time for which the machine has been suspended. The simulator replaces this function. */
  sleptMs(monotonicMs: number): number {
    const leadMs = isTimeFaked() ? Infinity : RealDate.now() - monotonicMs;
    if (leadMs !== Infinity && leadMs - this.leadMs >= SLEEP_MIN_MS) this.totalMs += leadMs - this.leadMs;
    this.leadMs = leadMs;
    return this.totalMs;
  },
};

/**
 * Milliseconds on a clock that never goes back, ignores a test's fake timers, and also counts the time for which the
 * machine was suspended. Deadlines are based on it, so that the time of a laptop's sleep counts toward a call's
 * timeout.
 */
export function realNow(): number {
  const monotonicMs = realTime.now();
  return monotonicMs + sleep.sleptMs(monotonicMs);
}

/**
 * The time by which calls measure their deadlines, in milliseconds. It is `realNow()`, plus `skippedMs`: when a test's
 * fake timer ends a wait early, this clock jumps to the end of that wait.
 */
export function now(): number {
  return realNow() + skippedMs;
}

/**
 * Measures elapsed time, mainly the age of something that expires in the cluster, such as a lock's lease or a write's
 * deduplication record. `startMs` is its age when this object is created. Under a test's fake timers it uses the fake
 * time, because a node in the same process expires things by that time.
 */
export class Age {
  readonly #monotonicMs = performance.now();
  readonly #dateMs = Date.now();

  constructor(readonly startMs = 0) {}

  /**
   * The age in milliseconds, by whichever of the monotonic and the wall clock has advanced more, because the first
   * stands still while the machine sleeps, and the second can be set back. One is subtracted from the wall clock's age,
   * because that clock counts whole milliseconds, and may be one ahead through rounding.
   */
  get ms(): number {
    return this.startMs + Math.max(performance.now() - this.#monotonicMs, Date.now() - this.#dateMs - 1);
  }
}

/**
 * Calls `run` after `ms` of real time, or of a test's fake time if that passes first. In the second case, `run` is
 * delayed by another `graceTurns` real timers of `GRACE_TURN_MS` each, so that a request can still finish before a
 * sudden jump of the fake time makes it time out. The returned function cancels the call of `run`.
 */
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

/**
 * Calls `run` when a timeout of `ms` has passed, and returns a function that cancels this. A test's fake time can jump
 * past the timeout before the timed call has had a chance to run, so that call then gets a moment of real time to
 * finish.
 */
export function timeOutAfter(ms: number, run: () => void): () => void {
  return wakeAfter(ms, run, GRACE_TURNS);
}
