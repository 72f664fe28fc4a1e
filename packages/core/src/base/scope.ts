/**
 * A scope owns tasks and timers. Stopping it ends all of them, so that each does not need its own "stopped" flag
 * (decision 1).
 */
import { Running, type Cancel, type Owner, type Task } from "./task.js";

interface Timers {
  monotonicMs(): number;
  after(delayMs: number, run: () => void): Cancel;
}

/** What a task is waiting for, as text for operators, and since when, on the monotonic clock. */
export interface Waiting {
  readonly what: string;
  readonly sinceMs: number;
}

export interface Failure {
  readonly reason: string;
  readonly atMs: number;
}

export class Scope implements Owner {
  /** The scope's running tasks, each with the time at which its current wait began. */
  readonly #tasks = new Map<Pick<Running<unknown>, "waiting" | "stop">, number>();
  readonly #children = new Set<Scope>();
  readonly #cancels = new Set<Cancel>();
  #isStopped = false;
  #lastFailure: Failure | undefined;

  constructor(
    private readonly clock: Timers,
    private readonly parent?: Scope,
  ) {}

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get lastFailure(): Failure | undefined {
    return this.#lastFailure;
  }

  /**
   * Starts a task in this scope, and runs it synchronously up to its first wait. `done` gets its result. It is never
   * called if the task is stopped, or if the scope was stopped already. Returns a function that stops the task.
   */
  start<T>(task: Task<T>, done?: (result: T) => void): Cancel {
    if (this.#isStopped) return () => {};
    const end = (result: T): void => {
      this.#tasks.delete(running);
      done?.(result);
    };
    const running: Running<T> = new Running(task, this, end, () => this.#tasks.set(running, this.clock.monotonicMs()));
    this.#tasks.set(running, 0);
    running.advance();
    return () => {
      this.#tasks.delete(running);
      running.stop();
    };
  }

  /**
   * Starts a timer that is cancelled when the scope stops. It is for event-driven code that cannot be written as a
   * sequential task.
   */
  after(delayMs: number, run: () => void): Cancel {
    if (this.#isStopped) return () => {};
    const cancel = this.clock.after(delayMs, () => {
      this.#cancels.delete(cancel);
      run();
    });
    this.#cancels.add(cancel);
    return () => void (this.#cancels.delete(cancel) && cancel());
  }

  /**
   * Registers `release` to be called when the scope stops, or calls it now if the scope has stopped. It is for
   * resources other than the scope's tasks and timers.
   */
  onStop(release: () => void): void {
    if (this.#isStopped) release();
    else this.#cancels.add(release);
  }

  /**
   * Creates a child scope, which stops with this one but can also be stopped earlier. An example is the work for one
   * link to another site.
   */
  child(): Scope {
    const child = new Scope(this.clock, this);
    if (this.#isStopped) child.stop();
    else this.#children.add(child);
    return child;
  }

  noteFailure(reason: string): void {
    if (this.parent === undefined) this.#lastFailure = { reason, atMs: this.clock.monotonicMs() };
    else this.parent.noteFailure(reason);
  }

  /** What the tasks of this scope and its child scopes are waiting for, in no particular order. */
  waits(): Waiting[] {
    const own = [...this.#tasks].flatMap(([{ waiting }, sinceMs]) =>
      waiting?.what === undefined ? [] : { what: waiting.what, sinceMs },
    );
    return [...own, ...[...this.#children].flatMap((child) => child.waits())];
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    if (this.parent !== undefined) this.parent.#children.delete(this);
    for (const child of this.#children) child.stop();
    for (const task of this.#tasks.keys()) task.stop();
    for (const cancel of this.#cancels) cancel();
    this.#tasks.clear();
    this.#cancels.clear();
  }
}
