/** A scope owns tasks and timers. Stopping it ends all of them, so they need no flags of their own (decision 1). */
import { Running, type Cancel, type Owner, type Task } from "./task.js";

interface Timers {
  monotonicMs(): number;
  after(delayMs: number, run: () => void): Cancel;
}

/** Times are on the monotonic clock. */
export interface Waiting {
  readonly what: string;
  readonly sinceMs: number;
}

export interface Failure {
  readonly reason: string;
  readonly atMs: number;
}

export class Scope implements Owner {
  /** With the time at which each began to wait. */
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

  /** Runs the task up to its first wait. A task that is stopped, or that a stopped scope is given, never calls `done`. */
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

  /** A timer that ends with the scope, for code that reacts to events in any order. */
  after(delayMs: number, run: () => void): Cancel {
    if (this.#isStopped) return () => {};
    const cancel = this.clock.after(delayMs, () => {
      this.#cancels.delete(cancel);
      run();
    });
    this.#cancels.add(cancel);
    return () => void (this.#cancels.delete(cancel) && cancel());
  }

  /** For what a part holds outside its tasks and timers. */
  onStop(release: () => void): void {
    if (this.#isStopped) release();
    else this.#cancels.add(release);
  }

  /** For work that may end sooner, such as that for one link. */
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

  /** What its tasks wait for, in no particular order. */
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
