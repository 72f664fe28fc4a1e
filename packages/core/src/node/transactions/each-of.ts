/** Runs a step for each key of a transaction, some at a time. */
import { limits } from "../../base/limits.js";

/** `step` calls its second argument when it has ended, perhaps at once. With `false`, no further step begins. */
export function eachOf<T>(
  items: readonly T[],
  step: (item: T, index: number, ended: (goesOn: boolean) => void) => void,
  done: () => void,
): void {
  let next = 0;
  let running = 0;
  const begin = (): void => {
    if (next === items.length) return;
    running++;
    const index = next++;
    step(items[index] as T, index, (goesOn) => {
      if (!goesOn) next = items.length;
      begin();
      if (--running === 0) done();
    });
  };
  // Counts as a step, so that `done` is not called before the first ones have all begun.
  running++;
  for (let lane = 0; lane < limits.transactionKeysAtOnceMax; lane++) begin();
  if (--running === 0) done();
}
