/**
 * Asynchronous sequences, written as generators: a *task* yields what it waits for, and is resumed with the result
 * (decision 1). Promises would read the same, but their continuations would escape the simulator's virtual time.
 *
 * Anything may change while a task waits. So after each `yield*`, read the node's state again, for example the ring or
 * a partition's epoch. Bytes that are valid only during a callback must be copied within that callback.
 */
import { assert } from "./assert.js";

/** Ends a wait early. It does not recall a message that was sent, or a write that has begun. */
export type Cancel = () => void;

/**
 * What a task may ask of its *scope*: the object that owns a group of tasks and timers, and stops them all together
 * (scope.ts). A task can start another task in that group, and can record why its work has failed.
 */
export interface Owner {
  start<T>(task: Task<T>, done?: (result: T) => void): Cancel;
  noteFailure(reason: string): void;
}

/**
 * Pass this instead of a wait's description if the task is merely idle until there is new work, or until its next
 * round. Such a wait is not shown to operators (I1247).
 */
export const IDLE = undefined;

export interface Wait {
  /**
   * Describes for operators what the task is waiting for, such as "room on the disk". If it is undefined, the wait is
   * not shown.
   */
  readonly what: string | undefined;
  /**
   * Starts the operation that the task waits for, and may return a function that cancels it. It must call `resume` with
   * the result, synchronously or later. Further calls of `resume`, and calls after the task was stopped, are ignored.
   */
  readonly begin: (resume: (answer: unknown) => void, owner: Owner) => Cancel | undefined | void;
}

export type Task<T = void> = Generator<Wait, T, unknown>;

/**
 * Lets a task wait for an operation that takes a callback, and returns what the callback receives. `what` is a text
 * that shows operators what the task is waiting for. For example:
 *
 * ```ts
 * const reply = yield* waitFor("n2", (done) => peers.askWithin("n2", message, 500, done));
 * ```
 */
export function* waitFor<T = void>(
  what: string | undefined,
  begin: (done: (answer: T) => void, owner: Owner) => Cancel | undefined | void,
): Task<T> {
  return (yield { what, begin } as Wait) as T;
}

/** For a short wait that cannot be cancelled, such as one for the disk: `const bytes = yield* wait((done) => file.read(0, 16, done))`. */
export function* wait<T>(begin: (done: (answer: T) => void) => unknown): Task<T> {
  return (yield { what: "the disk", begin: (done) => void begin(done) }) as T;
}

export function sleep(
  clock: { after(delayMs: number, run: () => void): Cancel },
  delayMs: number,
  what: string | undefined,
): Task {
  return waitFor(what, (done) => clock.after(delayMs, done));
}

/** Records, for operators, why a background job has failed and has to try again. The task continues immediately. */
export function noteFailure(reason: string): Task {
  return waitFor(undefined, (done, owner) => {
    owner.noteFailure(reason);
    done();
  });
}

/**
 * Runs tasks concurrently, at most `atOnce` at a time, and returns their results in the order of the tasks. If the task
 * that waits for them is stopped, they are stopped too.
 */
export function all<A, B>(tasks: readonly [Task<A>, Task<B>]): Task<[A, B]>;
export function all<T>(tasks: readonly Task<T>[], atOnce?: number): Task<T[]>;
export function all<T>(tasks: readonly Task<T>[], atOnce = Infinity): Task<T[]> {
  return waitFor(undefined, (done, owner) => {
    const results: T[] = [];
    let begun = 0;
    let working = Math.min(atOnce, tasks.length) + 1;
    function* work(): Task {
      for (let at; (at = begun++) < tasks.length;) results[at] = yield* tasks[at] as Task<T>;
    }
    const end = (): void => void (--working === 0 && done(results));
    const stops = Array.from({ length: working - 1 }, () => owner.start(work(), end));
    end();
    return () => stops.forEach((stop) => stop());
  });
}

/** Gives the result of the task that ends first, and stops the others. */
export function first<T>(...tasks: readonly Task<T>[]): Task<T> {
  return waitFor(undefined, (done, owner) => {
    const stops: Cancel[] = [];
    let hasEnded = false;
    const stopAll = (): void => stops.forEach((stop) => stop());
    const end = (result: T): void => {
      hasEnded = true;
      stopAll();
      done(result);
    };
    for (const task of tasks) if (!hasEnded) stops.push(owner.start(task, end));
    return stopAll;
  });
}

/**
 * Lets an event wake the tasks that wait for it, like a condition variable. A wake-up is lost if no task is waiting, so
 * a task must check its condition before it waits.
 */
export class Signal {
  #waiting = new Set<() => void>();

  wait(what: string | undefined): Task {
    return waitFor(what, (done) => {
      const waiting = this.#waiting.add(done);
      return () => void waiting.delete(done);
    });
  }

  /** Waits until the condition holds. It is checked at once, and after each wake. */
  *until(what: string | undefined, holds: () => boolean): Task {
    while (!holds()) yield* this.wait(what);
  }

  /** Resumes all waiting tasks. They run synchronously, up to their next wait, before this returns. */
  wake(): void {
    if (this.#waiting.size === 0) return;
    const woken = this.#waiting;
    this.#waiting = new Set();
    for (const resume of woken) resume();
  }
}

/** Drives one task: it runs the generator, starts each wait that it yields, and resumes it with the result. */
export class Running<T> {
  /** What the task is waiting for. Undefined while it is executing, and after it has ended. */
  waiting: Wait | undefined;
  #cancel: Cancel | undefined | void = undefined;
  #isAdvancing = false;
  #isStopped = false;

  constructor(
    private readonly task: Task<T>,
    private readonly owner: Owner,
    private readonly done: (result: T) => void,
    private readonly onWait?: () => void,
  ) {}

  /**
   * Runs the task until it has to wait, or ends. `given` is the result of its previous wait. Waits that complete
   * synchronously are handled in this loop, and not by recursion, so that many of them do not overflow the stack.
   */
  advance(given?: unknown): void {
    let answer = given;
    this.#isAdvancing = true;
    for (let isAnswered = true; isAnswered && !this.#isStopped;) {
      this.waiting = this.#cancel = undefined;
      const next = this.task.next(answer);
      if (this.#isStopped) break;
      if (next.done === true) {
        this.#isStopped = true;
        return this.done(next.value);
      }
      isAnswered = false;
      this.waiting = next.value;
      const resume = (result: unknown): void => {
        if (this.waiting !== next.value) return;
        this.waiting = undefined;
        if (!this.#isAdvancing) return this.advance(result);
        answer = result;
        isAnswered = true;
      };
      this.#cancel = next.value.begin(resume, this.owner);
    }
    this.#isAdvancing = false;
    if (this.#isStopped) this.#unwind();
    else this.onWait?.();
  }

  /**
   * Stops the task: cancels what it is waiting for, and runs its `finally` blocks, which must not wait. If a task stops
   * itself, it continues up to its next wait first.
   */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    if (!this.#isAdvancing) this.#unwind();
  }

  #unwind(): void {
    const cancel = this.waiting && this.#cancel;
    this.waiting = undefined;
    cancel?.();
    assert(this.task.return(undefined as T).done === true, "a task does not wait in a finally block");
  }
}

const NO_OWNER: Owner = { start: run, noteFailure() {} };

/**
 * Runs a task that belongs to no scope, so that nothing but the returned function stops it. The store uses this,
 * because its tasks always end by themselves.
 */
export function run<T>(task: Task<T>, done: (result: T) => void = () => {}): Cancel {
  const running = new Running(task, NO_OWNER, done);
  running.advance();
  return () => running.stop();
}
