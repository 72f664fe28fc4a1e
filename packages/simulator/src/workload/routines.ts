/** Work of clients and operators that takes virtual time, written as generators: promises would leave the timeline. */
import type { Timeline } from "../world/timeline.js";

/** It yields a function that calls `resume` when the wait is over. */
export type Routine<T = void> = Generator<(resume: () => void, timeline: Timeline) => void, T, void>;

const LOOK_MS = 150;

/** The returned function tells whether the routine has ended. */
export function begin(timeline: Timeline, routine: Routine<unknown>): () => boolean {
  let isOver = false;
  // In an event of its own, so that it never runs inside a member's process.
  const resume = (): unknown =>
    timeline.after(0, () => {
      const step = routine.next();
      if (step.done === true) isOver = true;
      else step.value(resume, timeline);
    });
  resume();
  return () => isOver;
}

export function* sleep(forMs: number): Routine {
  yield (resume, timeline) => timeline.after(forMs, resume);
}

export function* until(condition: () => boolean): Routine {
  while (!condition()) yield* sleep(LOOK_MS);
}

export function* answerOf<T>(ask: (answer: (value: T) => void) => void): Routine<T> {
  let answer: T | undefined;
  yield (resume) =>
    ask((value) => {
      answer = value;
      resume();
    });
  return answer as T;
}
