/**
 * Promise helpers for the start and stop of a node: the core and its ports take callbacks, and the server awaits them.
 */

export function called(run: (done: () => void) => void): Promise<void> {
  return new Promise((resolve) => run(resolve));
}
