/**
 * Computes the backoff of a transaction that must run again because another client has changed a key that it had read.
 * It is used only if the next run does not reserve its keys, which would keep other writers away. The pause is a
 * multiple of the time that the failed run took, so slow runs, as on a busy cluster, are also repeated less often. If
 * pauses only grew, the transactions that have failed most often would try least often, and starve. So the pauses
 * shrink again as the transaction uses up its timeout.
 */

const RUNS_MAX = 16;
/**
 * A transaction that keeps failing because others change the keys that it has read pauses before it runs its function
 * again. The pauses shrink as it gets older, so that it does not starve, and are shortest once it has used this
 * fraction of its timeout.
 */
const URGENT = 0.5;

/**
 * Returns the random pause before a transaction runs again, after another client has changed a key that it had read.
 * `losses` is the number of its earlier runs that failed too, at least 1. `runMs` is the duration of its last run, and
 * `ageMs` the time since its first run began. The pause grows with `losses`, but shrinks as the transaction uses up its
 * timeout, so that it does not starve.
 */
export function contentionPauseMs(losses: number, runMs: number, ageMs: number, timeoutMs: number): number {
  const growing = Math.min(timeoutMs / RUNS_MAX, runMs * Math.min(2 ** losses, RUNS_MAX));
  return Math.random() * growing * Math.max(1 / RUNS_MAX, 1 - ageMs / (URGENT * timeoutMs));
}
