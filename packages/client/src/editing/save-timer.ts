/** Decides when an editor's next save is due. At most one save is scheduled at a time. */
import { wakeAfter } from "../base/waits/time.js";

export class SaveTimer {
  /** Whether the time for a save has come. The editor clears it when it starts that save. */
  isDue = false;
  #cancel: (() => void) | undefined;

  /** `onDue` is called each time `isDue` becomes true. */
  constructor(private readonly onDue: () => void) {}

  /** Whether a save is scheduled for later. */
  get isRunning(): boolean {
    return this.#cancel !== undefined;
  }

  /** Schedules the next save in `ms` milliseconds, instead of any earlier schedule. With 0, it is due at once. */
  dueIn(ms: number): void {
    const due = (): void => {
      this.isDue = true;
      this.#cancel = undefined;
      this.onDue();
    };
    this.#cancel?.();
    this.isDue = false;
    if (ms === 0) due();
    else this.#cancel = wakeAfter(ms, due);
  }

  /** Cancels the scheduled save. Call it when the editor has ended, so that no timer keeps the process alive. */
  stop(): void {
    this.#cancel?.();
  }
}
