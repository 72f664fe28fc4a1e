/**
 * Runs computations one after the other in a process of its own, which exists only while it is needed (decision 78).
 * A thread would not do: one that runs out of memory may end its whole process.
 */
import { fork, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { computedHere, fail, limits, NOT_COMPUTED } from "@kvorum/core";
import type { Clock, Computation, Log, Offload, Outcome, Primitives } from "@kvorum/core";
import { paced } from "../pacing.js";
import { version } from "../version.js";
import { writeComputations } from "./computations.js";
import { WORKER_ARGUMENT, type Order, type Report } from "./messages.js";

export interface WorkerOptions {
  readonly program: URL;
  readonly primitives: Primitives;
  readonly clock: Clock;
  readonly log: Log;
}

interface Task {
  readonly computation: Computation<unknown, unknown>;
  readonly input: unknown;
  readonly weight: number;
  /** Undefined once it was called. */
  done: ((outcome: Outcome<unknown>) => void) | undefined;
}

/** Work that was given up may go on for so long, because a new process costs time too. */
const GRACE_MS = 1_000;
/** Many siblings weigh far more than their memory. */
const TASK_WEIGHT_MAX = limits.siblingsBytesMax;
const HEAP_MB = limits.workerHeapBytes / 2 ** 20;
const GIVEN_UP = { ok: false, failure: NOT_COMPUTED } as const;

/** Patches and updates of items have a worker of their own: their keys wait for them, and must not wait for a long view of a conflict. */
export function createWorkers(options: WorkerOptions): { readonly offload: Offload; close(): void } {
  const [patches, others] = [new Worker(options), new Worker(options)];
  return {
    offload: (computation, input, done) =>
      (writeComputations.includes(computation) ? patches : others).run(computation, input, done as Task["done"]),
    close: () => [patches, others].forEach((each) => each.close()),
  };
}

class Worker {
  readonly #waiting = new Set<Task>();
  #waitingWeight = 0;
  #running: Task | undefined;
  #child: ChildProcess | undefined;
  #isReady = false;
  #isClosed = false;
  /** After a failed start, work runs on the main thread until then. */
  #startsFromMs = -Infinity;
  #cancelTimer = (): void => {};

  constructor(private readonly options: WorkerOptions) {}

  run(computation: Task["computation"], input: unknown, done: Task["done"]): () => void {
    const task = { computation, input, done, weight: Math.min(computation.weightOf(input), TASK_WEIGHT_MAX) };
    if (this.#isClosed || this.#waitingWeight > limits.workerQueueBytesMax) answer(task, GIVEN_UP);
    else {
      this.#waiting.add(task);
      this.#waitingWeight += task.weight;
      this.#next();
    }
    return () => {
      this.#remove(task);
      answer(task, GIVEN_UP);
      if (this.#running === task && this.#child !== undefined) this.#after(GRACE_MS, () => this.#end(GIVEN_UP));
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const task of this.#waiting) answer(task, GIVEN_UP);
    this.#waiting.clear();
    this.#end(GIVEN_UP);
  }

  #remove(task: Task): void {
    if (this.#waiting.delete(task)) this.#waitingWeight -= task.weight;
  }

  #next(): void {
    const { clock, primitives } = this.options;
    const [task] = this.#waiting;
    const child = this.#child;
    if (this.#running !== undefined || (child !== undefined && !this.#isReady)) return;
    if (task === undefined) return child && this.#after(limits.workerIdleMs, () => this.#end(GIVEN_UP));
    if (child === undefined && clock.monotonicMs() >= this.#startsFromMs) return this.#start();
    this.#remove(task);
    this.#running = task;
    const { computation, input } = task;
    if (child === undefined)
      return void paced(() => computedHere(primitives, computation, input)).then((outcome) => this.#finish(outcome));
    this.#after(limits.workerTimeoutMs, () => this.#end(this.#tooLarge(`${limits.workerTimeoutMs / 1000} seconds`)));
    // If the process has gone, its exit tells.
    child.send({ name: computation.name, input } satisfies Order, () => {});
  }

  #start(): void {
    const { program } = this.options;
    try {
      if (!existsSync(program)) throw new Error(`${program.href} is missing`);
      // Without the flags and the environment of the program, it neither loads the modules that these name nor gets tokens.
      const child = fork(program, [WORKER_ARGUMENT], {
        execArgv: [`--max-old-space-size=${HEAP_MB}`],
        env: { LD_LIBRARY_PATH: process.env["LD_LIBRARY_PATH"] },
        serialization: "advanced",
        stdio: ["ignore", "ignore", "ignore", "ipc"],
      });
      this.#child = child;
      child.on("message", (report: Report) => this.#child === child && this.#take(report));
      child.on("error", ({ message }) => this.#child === child && this.#lost(message));
      child.on("exit", (code, signal) => this.#child === child && this.#lost(signal ?? `exit code ${code}`));
      // A request keeps the node's process alive, and an idle worker must not.
      child.unref();
      child.channel?.unref();
      this.#after(limits.workerTimeoutMs, () => this.#lost("it does not answer"));
    } catch (error) {
      this.#lost((error as Error).message);
    }
  }

  #take(report: Report): void {
    if ("outcome" in report) return this.#finish(report.outcome);
    if ("mistake" in report) return this.options.primitives.onMistake?.(report.name, report.mistake);
    if (report.version !== version) return this.#lost(`its file is of release ${report.version}`);
    this.#isReady = true;
    this.#next();
  }

  #lost(why: string): void {
    const { clock, log } = this.options;
    if (this.#isReady) log("warn", "a worker process has ended", { why, work: this.#running?.computation.name });
    else {
      log("warn", "no worker process starts, so large patches and merges delay other requests", { why });
      this.#startsFromMs = clock.monotonicMs() + limits.workerIdleMs;
    }
    // V8 ends a process with one of these when its heap is full.
    this.#end(why === "SIGABRT" || why === "SIGTRAP" ? this.#tooLarge(`${HEAP_MB} MB`) : GIVEN_UP);
  }

  #tooLarge(limit: string): Outcome<never> {
    const advice = "write a whole value instead, with the context of a read";
    return fail("too-large", `the ${this.#running?.computation.name} needs more than ${limit} for this key; ${advice}`);
  }

  /** Ends the process, and its task with this outcome. */
  #end(outcome: Outcome<never>): void {
    if (this.#child?.pid !== undefined) this.#child.kill("SIGKILL");
    this.#child = undefined;
    this.#isReady = false;
    this.#finish(outcome);
  }

  #finish(outcome: Outcome<unknown>): void {
    this.#cancelTimer();
    if (this.#running !== undefined) answer(this.#running, outcome);
    this.#running = undefined;
    this.#next();
  }

  #after(ms: number, then: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.options.clock.after(ms, then);
  }
}

function answer(task: Task, outcome: Outcome<unknown>): void {
  const { done } = task;
  task.done = undefined;
  if (done !== undefined) setImmediate(done, outcome);
}
