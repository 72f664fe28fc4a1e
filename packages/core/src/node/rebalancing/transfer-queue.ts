/**
 * Decides which transfers run. Only a few run at once, and only one for each partition. A partition is fetched from
 * each of its old owners, and if they take turns, the later ones need not send what the first has sent.
 */
import type { Scope } from "../../base/scope.js";
import { waitFor, type Task } from "../../base/task.js";

const TRANSFERS_AT_ONCE = 8;
export const RETRY_MS = 500;

interface Transfer {
  readonly partition: number;
}

export class TransferQueue {
  /** The transfers that are waiting to run, in order, each with the function that resumes its task. */
  readonly #waiting = new Map<Transfer, () => void>();
  /**
   * The transfers of partitions that have failed and wait for a retry, each with the function that resumes its task.
   * One shared timer moves them all back to the queue `#waiting`.
   */
  readonly #failed = new Map<Transfer, () => void>();
  /** The running transfers, by partition. */
  readonly #running = new Map<number, Transfer>();
  #hasTimer = false;
  #isAdmitting = false;

  constructor(private readonly scope: Scope) {}

  /**
   * Queues a transfer, and waits until it may run, because only a few run at once. The method `admit` starts queued
   * transfers. This one then occupies its place until the caller passes it to `remove`, or to `retry` after a failure.
   */
  enter(transfer: Transfer): Task {
    return waitFor("other transfers", (resume) => void this.#waiting.set(transfer, resume));
  }

  /** Called by a transfer that has failed. Gives its place to other transfers, and waits until it may run again. */
  retry(transfer: Transfer): Task {
    return waitFor("the next attempt of a transfer", (resume) => {
      this.remove(transfer);
      this.#failed.set(transfer, resume);
      if (!this.#hasTimer) this.scope.after(RETRY_MS, () => this.#requeue());
      this.#hasTimer = true;
      this.admit();
    });
  }

  /**
   * Removes a transfer, whether it is waiting or running. This does not start the next waiting transfer, because the
   * same change of the ring may be about to cancel that one too. Call `admit` afterwards to start it.
   */
  remove(transfer: Transfer): void {
    this.#waiting.delete(transfer);
    this.#failed.delete(transfer);
    if (this.#running.get(transfer.partition) === transfer) this.#running.delete(transfer.partition);
  }

  /**
   * Starts as many waiting transfers as may run. If one fails synchronously and calls this method again, that call
   * returns at once, so the stack does not grow.
   */
  admit(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    for (let next; this.#running.size < TRANSFERS_AT_ONCE && (next = this.#next());) {
      const [transfer, resume] = next;
      this.#waiting.delete(transfer);
      this.#running.set(transfer.partition, transfer);
      resume();
    }
    this.#isAdmitting = false;
  }

  #next(): [Transfer, () => void] | undefined {
    for (const entry of this.#waiting) if (!this.#running.has(entry[0].partition)) return entry;
    return undefined;
  }

  #requeue(): void {
    this.#hasTimer = false;
    for (const [transfer, resume] of this.#failed) this.#waiting.set(transfer, resume);
    this.#failed.clear();
    this.admit();
  }
}
