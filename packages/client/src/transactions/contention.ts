/**
 * How long a transaction that cannot reserve its keys pauses after another client has changed its keys first. The unit is the time of the lost run, so that slow runs, as on a
 * busy cluster, also become rarer. With pauses that only grow, the transactions that have lost most often would try least often, and starve. So
 * they shrink again when a part of the timeout has passed.
 */

const RUNS_MAX = 16;
/** The part of its timeout after which a transaction's pauses are shortest. */
const URGENT = 0.5;

/** `losses`: how often it has lost, from 1. `ageMs`: since its first run began. */
export function contentionPauseMs(losses: number, runMs: number, ageMs: number, timeoutMs: number): number {
  const growing = Math.min(timeoutMs / RUNS_MAX, runMs * Math.min(2 ** losses, RUNS_MAX));
  return Math.random() * growing * Math.max(1 / RUNS_MAX, 1 - ageMs / (URGENT * timeoutMs));
}
