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

/** Milliseconds on a clock that never goes back. */
export function now(): number {
  return realTime.now() + skippedMs;
}

/** Calls `run` after `ms` of real or of fake time. The returned function cancels this. */
export function wakeAfter(ms: number, run: () => void, graceTurns = 0): () => void {
  const { setTimeout: setReal, clearTimeout: clearReal } = realTime;
  if (!isTimeFaked()) {
    const timer = setReal(run, ms);
    return () => clearReal(timer);
  }
  const [endMs, clearFake] = [now() + ms, clearTimeout];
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
