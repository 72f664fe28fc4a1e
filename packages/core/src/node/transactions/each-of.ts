/** Runs an asynchronous step for each key of a transaction, with limited concurrency. */
import { limits } from "../../base/limits.js";

/**
 * Calls `step` for each item, at most `limits.transactionKeysAtOnceMax` at a time, and then `done`. Each step must call
 * `ended` when it has finished, which may be synchronously. If it passes false, no further step is started.
 */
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
  // `running` counts the unfinished calls of `step`, and the caller's callback `done` is called when it reaches 0.
  // Count the loop below as one more, so that calls which finish synchronously cannot trigger `done` before the loop
  // has ended.
  running++;
  for (let lane = 0; lane < limits.transactionKeysAtOnceMax; lane++) begin();
  if (--running === 0) done();
}
