/**
 * Sequences of disk operations, written as generators: a task yields an operation and is resumed with its result. Promises would read the same, but
 * their continuations would escape the simulator's virtual time.
 */

/** Starts an operation and calls `resume` exactly once, within the call or later. */
type Step = (resume: (answer: unknown) => void) => void;

export type Task<T> = Generator<Step, T, unknown>;

/** Inside a task: `const bytes = yield* wait((done) => file.read(0, 16, done))`. */
export function* wait<T>(begin: (done: (answer: T) => void) => void): Task<T> {
  return (yield begin as Step) as T;
}

/** Runs a task to its end. Answers that arrive within the call are handled in a loop, so that many of them do not overflow the stack. */
export function run<T>(task: Task<T>, done: (result: T) => void): void {
  const advance = (first: unknown): void => {
    let answer = first;
    for (;;) {
      const next = task.next(answer);
      if (next.done === true) return done(next.value);
      let isWithinCall = true;
      let isAnswered = false;
      next.value((given) => {
        if (!isWithinCall) return advance(given);
        isAnswered = true;
        answer = given;
      });
      isWithinCall = false;
      if (!isAnswered) return;
    }
  };
  advance(undefined);
}

/** Runs tasks side by side, until all have ended. */
export function all(tasks: readonly Task<void>[]): Task<void> {
  return wait((done) => {
    let open = tasks.length + 1;
    const one = (): void => void (--open === 0 && done());
    for (const task of tasks) run(task, one);
    one();
  });
}

/** Runs tasks one after the other. */
export class TaskQueue {
  readonly #waiting: (() => void)[] = [];
  #isBusy = false;

  run<T>(task: () => Task<T>, done: (result: T) => void): void {
    const begin = (): void => {
      this.#isBusy = true;
      run(task(), (result) => {
        this.#isBusy = false;
        done(result);
        if (!this.#isBusy) this.#waiting.shift()?.();
      });
    };
    if (this.#isBusy) this.#waiting.push(begin);
    else begin();
  }
}
