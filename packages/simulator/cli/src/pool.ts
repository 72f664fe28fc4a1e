/** Runs seeds on worker threads. A thread gets a new seed whenever it finishes one; results are delivered in the order of the seeds. */
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { RunSummary } from "@kvorum/simulator";
import type { WorkerSetup } from "./worker.js";

export interface PoolOptions extends WorkerSetup {
  readonly workers: number;
  readonly first: number;
  /** Whether to start another seed, after `given` seeds. */
  readonly wants: (given: number) => boolean;
  /** Receives the results in order. Returning false stops the pool and discards the runs that have not finished. */
  readonly take: (result: RunSummary) => boolean;
}

export function runSeeds(options: PoolOptions): Promise<void> {
  return new Promise((resolve, reject) => new Pool(options, resolve, reject));
}

class Pool {
  readonly #early = new Map<number, RunSummary>();
  readonly #workers: Worker[];
  #given = 0;
  #taken = 0;
  #ended = false;

  constructor(
    readonly options: PoolOptions,
    readonly resolve: () => void,
    readonly reject: (error: unknown) => void,
  ) {
    const { workers, given, world, slow } = options;
    // With a planted bug, the program is a bundle in another folder.
    const program = join(process.argv[1] ?? "", "../worker.js");
    this.#workers = Array.from(
      { length: workers },
      () => new Worker(program, { workerData: { given, world, slow } satisfies WorkerSetup }),
    );
    for (const worker of this.#workers) {
      worker.on("error", (error) => this.#end(() => reject(error)));
      worker.on("message", (result: RunSummary) => {
        this.#early.set(result.seed, result);
        this.#give(worker);
        this.#handOn();
      });
      this.#give(worker);
    }
  }

  #give(worker: Worker): void {
    if (this.#ended || !this.options.wants(this.#given)) return;
    worker.postMessage(this.options.first + this.#given++);
  }

  #handOn(): void {
    while (!this.#ended) {
      const seed = this.options.first + this.#taken;
      const result = this.#early.get(seed);
      if (result === undefined) break;
      this.#early.delete(seed);
      this.#taken++;
      if (!this.options.take(result)) return this.#end(this.resolve);
    }
    if (this.#taken === this.#given) this.#end(this.resolve);
  }

  #end(then: () => void): void {
    if (this.#ended) return;
    this.#ended = true;
    void Promise.all(this.#workers.map((worker) => worker.terminate())).then(then, this.reject);
  }
}
