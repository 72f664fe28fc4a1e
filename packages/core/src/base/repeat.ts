/**
 * Loops for callback code, whose steps may finish synchronously or later. Steps that finish synchronously do not make
 * the stack grow.
 */

/**
 * Runs `step` repeatedly. Each step calls `again`, synchronously or later, to have the next one run, or ends the loop
 * by not calling it.
 */
export function repeat(step: (again: () => void) => void): void {
  let isRunning = false;
  let isDue = false;
  const again = (): void => {
    isDue = true;
    if (isRunning) return;
    isRunning = true;
    while (isDue) {
      isDue = false;
      step(again);
    }
    isRunning = false;
  };
  again();
}

/** Works on one item after the other. */
export function inSeries<T>(items: readonly T[], work: (item: T, next: () => void) => void, done: () => void): void {
  let at = 0;
  repeat((again) => (at < items.length ? work(items[at++] as T, again) : done()));
}

/** Begins the work on all items at once, and gives the results in their order. */
export function together<T, Result = void>(
  items: readonly T[],
  work: (item: T, done: (result: Result) => void) => void,
  done: (results: Result[]) => void,
): void {
  const results: Result[] = [];
  let open = items.length;
  if (open === 0) return done(results);
  items.forEach((item, at) =>
    work(item, (result) => {
      results[at] = result;
      if (--open === 0) done(results);
    }),
  );
}
