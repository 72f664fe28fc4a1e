/**
 * How long a transaction pauses after another writer has changed its keys first. With the usual growing pauses, the writers that have lost most often
 * would try least often, and starve. So pauses grow only at first, and then shrink with the writer's age: the oldest writers soon have the keys
 * nearly to themselves.
 */

const PAUSE_FIRST_MS = 4;
const PAUSE_MAX_MS = 256;
/** A writer that has tried for so long hardly pauses any more. */
const URGENT_MS = 1_200;

/** `losses`: how often the writer has lost, from 1. `ageMs`: since its first attempt began. */
export function contentionPauseMs(losses: number, ageMs: number): number {
  const growing = PAUSE_FIRST_MS * 4 ** (losses - 1);
  const shrinking = PAUSE_FIRST_MS + PAUSE_MAX_MS * Math.max(0, 1 - ageMs / URGENT_MS) ** 2;
  return Math.random() * Math.min(growing, shrinking);
}
