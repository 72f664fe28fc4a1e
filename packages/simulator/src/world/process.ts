/** One process. Everything that happens inside runs through it, so that a dead process does nothing, and a paused or slow one does it later. */
import type { Clock } from "@kvorum/core";
import type { Timeline } from "./timeline.js";
import type { WallClock } from "./wall-clock.js";

type Task = () => void;

export class Process {
  #alive = true;
  #paused = false;
  #waiting: Task[] = [];
  #cancelResume: Task = () => {};
  /** While the process crawls: what it has yet to do. The first task is being worked on. */
  #backlog: Task[] = [];
  #taskMs = 0;
  #cancelWork: Task = () => {};
  #cancelLimp: Task = () => {};
  readonly clock: Clock;

  constructor(
    readonly timeline: Timeline,
    wall: WallClock,
    /** Called when code inside throws an exception. */
    readonly onThrown: (error: unknown) => void,
  ) {
    const startMs = timeline.nowMs;
    this.clock = {
      // Monotonic clocks of different machines have nothing to do with each other.
      monotonicMs: () => timeline.nowMs - startMs + 1,
      wallMs: () => wall.nowMs,
      after: (delayMs, run) => this.#after(delayMs, run),
    };
  }

  get alive(): boolean {
    return this.#alive;
  }

  get paused(): boolean {
    return this.#paused;
  }

  /** Runs `task` now, or after the pause and the earlier tasks; never in a dead process. */
  run(task: Task): void {
    if (this.#taskMs === 0) this.#perform(task);
    else if (this.#alive && this.#backlog.push(task) === 1) this.#work();
  }

  /** Stands still for `stillMs` of each `everyMs`, until {@link recover}. */
  limp(stillMs: number, everyMs: number): void {
    if (!this.#alive) return;
    this.#cancelLimp();
    this.pause(stillMs);
    this.#cancelLimp = this.timeline.after(everyMs, () => this.limp(stillMs, everyMs));
  }

  /** Needs `taskMs` for each message, timer and answer of its disk, until {@link recover}. Tasks that come faster pile up. */
  crawl(taskMs: number): void {
    this.#taskMs = taskMs;
  }

  /** Ends a pause, a limp and a crawl. */
  recover(): void {
    this.#cancelLimp();
    this.#cancelWork();
    this.#taskMs = 0;
    this.resume();
    for (const task of this.#backlog.splice(0)) this.#perform(task);
  }

  #work(): void {
    this.#cancelWork = this.timeline.after(this.#taskMs, () => {
      const task = this.#backlog.shift() as Task;
      if (this.#backlog.length > 0) this.#work();
      this.#perform(task);
    });
  }

  #perform(task: Task): void {
    if (!this.#alive) return;
    if (this.#paused) {
      this.#waiting.push(task);
      return;
    }
    try {
      task();
    } catch (error) {
      this.onThrown(error);
    }
  }

  /** Stands still, as with SIGSTOP or a long garbage collection. Has no effect during another pause. */
  pause(forMs: number): void {
    if (!this.#alive || this.#paused) return;
    this.#paused = true;
    this.#cancelResume = this.timeline.after(forMs, () => this.resume());
  }

  resume(): void {
    if (!this.#paused) return;
    this.#cancelResume();
    this.#paused = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const task of waiting) this.#perform(task);
  }

  end(): void {
    this.#alive = false;
    for (const cancel of [this.#cancelResume, this.#cancelLimp, this.#cancelWork]) cancel();
    this.#waiting = [];
    this.#backlog = [];
  }

  #after(delayMs: number, run: Task): Task {
    let isOff = false;
    const once = (): void => {
      if (!isOff) run();
    };
    const cancel = this.timeline.after(delayMs, () => this.run(once));
    return () => {
      // Both are needed: the timer may have fired while the process was paused.
      isOff = true;
      cancel();
    };
  }
}
