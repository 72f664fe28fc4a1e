/**
 * Decides which transfers run. Only a few run at once, and only one for each partition, so that the later sources of a
 * partition need not send what the first has sent.
 */
import type { Scope } from "../../base/scope.js";
import { waitFor, type Task } from "../../base/task.js";

const TRANSFERS_AT_ONCE = 8;
export const RETRY_MS = 500;

interface Transfer {
  readonly partition: number;
}

export class TransferQueue {
  /** In their order, each with the function that resumes its task. */
  readonly #waiting = new Map<Transfer, () => void>();
  /** Transfers that have failed. They share one timer, after which they wait again. */
  readonly #failed = new Map<Transfer, () => void>();
  /** By partition. */
  readonly #running = new Map<number, Transfer>();
  #hasTimer = false;
  #isAdmitting = false;

  constructor(private readonly scope: Scope) {}

  /** Waits until `admit` lets the transfer run. It then counts as running until `remove` or `retry`. */
  enter(transfer: Transfer): Task {
    return waitFor("other transfers", (resume) => void this.#waiting.set(transfer, resume));
  }

  /** Lets other transfers run, and waits until this one may run again. */
  retry(transfer: Transfer): Task {
    return waitFor("the next attempt of a transfer", (resume) => {
      this.remove(transfer);
      this.#failed.set(transfer, resume);
      if (!this.#hasTimer) this.scope.after(RETRY_MS, () => this.#requeue());
      this.#hasTimer = true;
      this.admit();
    });
  }

  /** Admits no other transfer, because a change of the ring may be about to remove that one too. */
  remove(transfer: Transfer): void {
    this.#waiting.delete(transfer);
    this.#failed.delete(transfer);
    if (this.#running.get(transfer.partition) === transfer) this.#running.delete(transfer.partition);
  }

  /** Resumes as many transfers as may run. Those that fail within this call do not make the stack grow. */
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
