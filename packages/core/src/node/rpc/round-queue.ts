/** The queue in which functions wait for their key. One round runs for each key, and jobs that arrive meanwhile share a later one. */
import { BusyKeys } from "../../base/busy-keys.js";
import { equalBytes } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import type { Clock } from "../../ports/clock.js";

/** The jobs of a key that has a round running, the oldest first. */
export interface KeyLine<Job> {
  readonly key: KeyId;
  waiting: Job[];
}

export class RoundQueue<Job extends { readonly isGivenUp: boolean }> {
  readonly #lines = new BusyKeys<KeyLine<Job>>();
  #beginning: KeyLine<Job> | undefined;

  /** `round` serves some of the line's jobs, and ends with {@link next} or {@link close}. */
  constructor(
    readonly clock: Pick<Clock, "after">,
    readonly round: (line: KeyLine<Job>) => void,
  ) {}

  /** Returns whether the job has to wait. */
  submit(key: KeyId, job: Job): boolean {
    const running = this.#lines.get(key.hash);
    if (running === undefined) {
      const line = { key, waiting: [job] };
      this.#lines.set(key.hash, line);
      this.next(line);
    } else if (equalBytes(running.key.id, key.id)) {
      running.waiting.push(job);
    } else if (!job.isGivenUp) {
      // Two keys with one hash.
      this.clock.after(1, () => this.submit(key, job));
    }
    return running !== undefined;
  }

  next(line: KeyLine<Job>): void {
    line.waiting = line.waiting.filter(({ isGivenUp }) => !isGivenUp);
    if (line.waiting.length === 0) return this.close(line);
    // A round can end at once, and a long line of such rounds would overflow the stack.
    if (this.#beginning === line) return void this.clock.after(0, () => this.next(line));
    const outer = this.#beginning;
    this.#beginning = line;
    try {
      this.round(line);
    } finally {
      this.#beginning = outer;
    }
  }

  /** The caller must end the jobs that still wait. */
  close({ key }: KeyLine<Job>): void {
    this.#lines.delete(key.hash);
  }

  lines(): KeyLine<Job>[] {
    return this.#lines.values();
  }
}
