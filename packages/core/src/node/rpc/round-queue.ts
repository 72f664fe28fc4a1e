/**
 * A queue for each key, in which operations on the key (*jobs*) wait to be run in batches (*rounds*). Only one round
 * runs for a key at a time, and jobs that arrive meanwhile share a later round. So many concurrent operations on one
 * key need only a few reads and writes.
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { equalBytes } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import type { Clock } from "../../ports/clock.js";

/**
 * The operations (jobs) that are waiting for a key while an earlier batch of its operations is running. `waiting` has
 * the oldest job first.
 */
export interface KeyLine<Job> {
  readonly key: KeyId;
  waiting: Job[];
}

export class RoundQueue<Job extends { readonly isGivenUp: boolean }> {
  readonly #lines = new BusyKeys<KeyLine<Job>>();
  #beginning: KeyLine<Job> | undefined;

  /**
   * `round` runs a batch of the jobs in a key's queue. When it has finished, it must call {@link next} or
   * {@link close}.
   */
  constructor(
    readonly clock: Pick<Clock, "after">,
    readonly round: (line: KeyLine<Job>) => void,
  ) {}

  /**
   * Adds a job to the key's queue, and starts a round if none is running. Returns whether the job has to wait for a
   * running round.
   */
  submit(key: KeyId, job: Job): boolean {
    const running = this.#lines.get(key.hash);
    if (running === undefined) {
      const line = { key, waiting: [job] };
      this.#lines.set(key.hash, line);
      this.next(line);
    } else if (equalBytes(running.key.id, key.id)) {
      running.waiting.push(job);
    } else if (!job.isGivenUp) {
      // Queues are looked up by hash, and this one is in use by another key with the same hash. So try again shortly.
      this.clock.after(1, () => this.submit(key, job));
    }
    return running !== undefined;
  }

  next(line: KeyLine<Job>): void {
    line.waiting = line.waiting.filter(({ isGivenUp }) => !isGivenUp);
    if (line.waiting.length === 0) return this.close(line);
    // If the previous round has ended synchronously, the next one starts from a timer. Otherwise a long series of such
    // rounds would overflow the stack.
    if (this.#beginning === line) return void this.clock.after(0, () => this.next(line));
    const outer = this.#beginning;
    this.#beginning = line;
    try {
      this.round(line);
    } finally {
      this.#beginning = outer;
    }
  }

  /** Removes the key's queue. The caller must complete or fail the jobs that are still in it. */
  close({ key }: KeyLine<Job>): void {
    this.#lines.delete(key.hash);
  }

  lines(): KeyLine<Job>[] {
    return this.#lines.values();
  }
}
