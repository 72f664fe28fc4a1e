/**
 * Tells a long-running command to stop: after a signal such as SIGTERM or SIGINT, or when its terminal has closed. A
 * command can also ask to be stopped when its parent process ends.
 */
import type { Io } from "./io.js";

const STOPPED_AT_ONCE = 1;
const LOOK_MS = 500;

export class StopRequest {
  /** Resolves when the command is to stop. */
  readonly requested: Promise<undefined>;
  /**
   * Called at each further signal after the one that requested the stop, except for SIGHUP. If it is not set, such a
   * signal ends the process at once.
   */
  onRepeat: (() => void) | undefined;
  readonly #io: Io;
  readonly #forget: () => void;
  #request!: () => void;
  #asked = false;
  #look: NodeJS.Timeout | undefined;

  constructor(io: Io) {
    this.#io = io;
    this.requested = new Promise((resolve) => {
      this.#request = () => resolve(undefined);
    });
    this.#forget = io.onSignal((signal) => {
      // A closing terminal sends SIGHUP, and its shell sends it again. That repetition must not count as a second
      // signal, which would end the process at once.
      if (this.#asked && signal === "SIGHUP") return;
      if (this.#asked) return this.onRepeat === undefined ? io.exitNow(STOPPED_AT_ONCE) : this.onRepeat();
      this.#asked = true;
      this.#request();
    });
  }

  /**
   * Also requests a stop when stdin ends, so that the command ends with its parent process. The parent must hold the
   * other end of that pipe, which the system closes even if the parent is killed.
   */
  whenStdinEnds(): void {
    this.#io.stdin.on("close", this.#request).on("end", this.#request).on("error", this.#request).resume();
  }

  /**
   * Also requests a stop when the parent process has ended. No signal reports that, so this polls the parent's process
   * id.
   */
  whenParentEnds(): void {
    const parent = process.ppid;
    this.#look = setInterval(() => {
      if (process.ppid !== parent) this.#request();
    }, LOOK_MS).unref();
  }

  dispose(): void {
    clearInterval(this.#look);
    this.#forget();
  }
}
