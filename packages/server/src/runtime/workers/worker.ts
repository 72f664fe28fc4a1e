/**
 * Runs computations one after the other in a child process, which is started on demand and ended after it has been idle
 * for a while (decision 80). A worker thread would not do, because one that runs out of memory may end the node's whole
 * process.
 */
import { fork, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { setImmediate } from "node:timers";
import { ampleMemory, computedHere, fail, limits, MEMORY_SHORT, NOT_COMPUTED, recordComputations } from "@kvorum/core";
import type { Clock, Computation, Log, MemoryGauge, MemoryLimits, Offload, Outcome, Primitives } from "@kvorum/core";
import { paced } from "../../base/pacing.js";
import { version } from "../../base/version.js";
import { residentBytesOf } from "../memory/resident.js";
import { writeComputations } from "./computations.js";
import { WORKER_ARGUMENT, type Order, type Report } from "./messages.js";

export interface WorkerOptions {
  readonly program: URL;
  readonly primitives: Primitives;
  readonly clock: Clock;
  readonly log: Log;
  readonly memory: Pick<MemoryLimits, "workerHeapBytes" | "workerQueueBytesMax">;
  readonly gauge?: Pick<MemoryGauge, "admits" | "hasRoomFor">;
}

interface Task {
  readonly computation: Computation<unknown, unknown>;
  readonly input: unknown;
  readonly weight: number;
  /** The callback for the outcome. It is set to undefined when it is called, so that it runs only once. */
  done: ((outcome: Outcome<unknown>) => void) | undefined;
}

/**
 * How long a cancelled computation may keep running before its worker process is killed. It is not killed at once,
 * because the computation may end sooner than a new process would start.
 */
const GRACE_MS = 1_000;
/**
 * The most bytes that one computation counts for against the memory limit of a worker's queue. Its size is taken from
 * its *weight* (`weightOf`), which estimates its work. For many siblings that is far more than the size of its input,
 * hence this cap.
 */
const TASK_WEIGHT_MAX = limits.siblingsBytesMax;
/**
 * The memory that a worker process takes in addition to its heap limit: Node.js itself, V8's young generation, and the
 * messages.
 */
const BESIDE_HEAP_BYTES = 80 * 2 ** 20;
const GIVEN_UP = { ok: false, failure: NOT_COMPUTED } as const;

export interface Workers {
  readonly offload: Offload;
  /**
   * The workers' share in the node's memory report, in bytes: the resident memory of their processes after their last
   * computation, plus an estimate for the inputs that are queued.
   */
  memoryBytes(): number;
  /**
   * The current resident memory of the worker processes. Without `/proc`, it is the value after their last computation.
   */
  residentBytes(): number;
  /** Ends the worker processes that have no work, to free their memory. */
  endIdle(): void;
  /**
   * Ends the processes, and fails all computations that are running or queued, as the last resort when the node is
   * about to run out of memory. Later work starts a new process.
   */
  endAll(): void;
  close(): void;
}

/**
 * Creates the pool of up to two child processes that run large computations. A patch or an update blocks further writes
 * of its key, so it should not queue behind other work, such as rendering a large conflict. The second process
 * therefore starts when a write's computation and another kind are pending at once, provided that the node has the
 * memory for two processes at their heap limits.
 */
export function createWorkers(options: WorkerOptions): Workers {
  const both = [new Worker(options), new Worker(options)] as const;
  const residentBytes = (): number => both[0].residentBytes + both[1].residentBytes;
  const hasRoomForBoth = (): boolean =>
    options.gauge?.hasRoomFor(2 * (options.memory.workerHeapBytes + BESIDE_HEAP_BYTES) - residentBytes()) !== false;
  return {
    offload: (computation, input, done) => {
      const kind = kindOf(computation);
      const worker =
        both.find((each) => each.busyWith === kind) ?? both[both[0].busyWith !== undefined && hasRoomForBoth() ? 1 : 0];
      return worker.run(computation, input, done as Task["done"]);
    },
    memoryBytes: () => both[0].memoryBytes + both[1].memoryBytes,
    residentBytes,
    endIdle: () => both.forEach((each) => each.busyWith === undefined && each.giveUp(GIVEN_UP)),
    endAll: () => both.forEach((each) => each.giveUp(MEMORY_SHORT)),
    close: () => both.forEach((each) => each.close()),
  };
}

function kindOf(computation: Task["computation"]): "writes" | "others" {
  return writeComputations.includes(computation) ? "writes" : "others";
}

/**
 * Whether this computation may be refused when the node is short of memory. Those that compute a write, such as a
 * patch, may be: a small patch passes the memory check for requests, and only here does it show that its document is
 * large. Those of a read are not refused, because the read was admitted already. Nor are those that only describe a
 * write, such as by its change record: the write would go on, and be stored without that information.
 */
function isRefusable(computation: Task["computation"]): boolean {
  return kindOf(computation) === "writes" && !recordComputations.includes(computation);
}

class Worker {
  #residentBytes = 0;
  readonly #waiting = new Set<Task>();
  #waitingWeight = 0;
  #running: Task | undefined;
  #child: ChildProcess | undefined;
  #isReady = false;
  #isClosed = false;
  /**
   * After its process has failed to start, this worker starts no other before this time on the monotonic clock. Until
   * then, its computations run on the node's main thread.
   */
  #startsFromMs = -Infinity;
  #cancelTimer = (): void => {};

  constructor(private readonly options: WorkerOptions) {}

  get busyWith(): ReturnType<typeof kindOf> | undefined {
    const [task = this.#running] = this.#waiting;
    return task && kindOf(task.computation);
  }

  get residentBytes(): number {
    const pid = this.#child?.pid;
    return pid === undefined ? 0 : (residentBytesOf(pid) ?? this.#residentBytes);
  }

  get memoryBytes(): number {
    return this.#residentBytes + this.#waitingWeight;
  }

  get #isSmall(): boolean {
    return this.options.memory.workerHeapBytes < ampleMemory.workerHeapBytes;
  }

  get #heapMiB(): number {
    return Math.floor(this.options.memory.workerHeapBytes / 2 ** 20);
  }

  run(computation: Task["computation"], input: unknown, done: Task["done"]): () => void {
    const task = { computation, input, done, weight: Math.min(computation.weightOf(input), TASK_WEIGHT_MAX) };
    if (this.#isClosed || this.#waitingWeight > this.options.memory.workerQueueBytesMax) answer(task, GIVEN_UP);
    else if (isRefusable(computation) && this.options.gauge?.admits(task.weight) === false) answer(task, MEMORY_SHORT);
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
    this.giveUp(GIVEN_UP);
  }

  /** Kills the worker process, and completes its running task and all queued ones with this outcome. */
  giveUp(outcome: Outcome<never>): void {
    for (const task of this.#waiting) answer(task, outcome);
    this.#waiting.clear();
    this.#waitingWeight = 0;
    this.#end(outcome);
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
    // The callback ignores errors, because the `exit` event reports a process that has gone.
    child.send({ name: computation.name, input } satisfies Order, () => {});
  }

  #start(): void {
    const { program } = this.options;
    try {
      if (!existsSync(program)) throw new Error(`${program.href} is missing`);
      // The worker gets none of the program's flags, and of its environment only the path for shared libraries. So it
      // preloads no modules, and sees no tokens.
      const child = fork(program, [WORKER_ARGUMENT], {
        execArgv: [`--max-old-space-size=${this.#heapMiB}`, ...(this.#isSmall ? ["--max-semi-space-size=4"] : [])],
        env: { LD_LIBRARY_PATH: process.env["LD_LIBRARY_PATH"] },
        serialization: "advanced",
        stdio: ["ignore", "ignore", "ignore", "ipc"],
      });
      this.#child = child;
      child.on("message", (report: Report) => this.#child === child && this.#take(report));
      child.on("error", ({ message }) => this.#child === child && this.#lost(message));
      child.on("exit", (code, signal) => this.#child === child && this.#lost(signal ?? `exit code ${code}`));
      // An idle worker must not keep the node's process alive. While a request waits for the worker, that pending
      // request keeps the process alive.
      child.unref();
      child.channel?.unref();
      this.#after(limits.workerTimeoutMs, () => this.#lost("it is not responding"));
    } catch (error) {
      this.#lost((error as Error).message);
    }
  }

  #take(report: Report): void {
    if ("outcome" in report) {
      this.#residentBytes = report.residentBytes;
      return this.#finish(report.outcome);
    }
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
    const heap = this.#isSmall ? `the ${this.#heapMiB} MB that this node's --memory allows` : `${this.#heapMiB} MB`;
    // V8 ends a process with one of these signals when its heap is full.
    this.#end(why === "SIGABRT" || why === "SIGTRAP" ? this.#tooLarge(heap) : GIVEN_UP);
  }

  #tooLarge(limit: string): Outcome<never> {
    const advice = "write a whole value instead, with the context of a read";
    return fail("too-large", `the ${this.#running?.computation.name} needs more than ${limit} for this key; ${advice}`);
  }

  /**
   * Kills the worker process, and completes its running task with this outcome. Queued tasks then get a new process, or
   * run on the main thread if this one has failed to start.
   */
  #end(outcome: Outcome<never>): void {
    if (this.#child?.pid !== undefined) this.#child.kill("SIGKILL");
    this.#child = undefined;
    this.#isReady = false;
    this.#residentBytes = 0;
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
