/** Tells a long-running command to stop: after SIGTERM or SIGINT, or when its terminal or its parent process has ended. */
import type { Io } from "./io.js";

const STOPPED_AT_ONCE = 1;
const LOOK_MS = 500;

export class StopRequest {
  /** Resolves when the command shall stop. */
  readonly requested: Promise<undefined>;
  /** If set, a second signal calls it, and does not end the process. */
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
      // A closing terminal sends SIGHUP, and its shell sends it again. That is no request to hurry.
      if (this.#asked && signal === "SIGHUP") return;
      if (this.#asked) return this.onRepeat === undefined ? io.exitNow(STOPPED_AT_ONCE) : this.onRepeat();
      this.#asked = true;
      this.#request();
    });
  }

  /**
   * Stops when stdin ends. The parent process holds the other end of the pipe, and the system closes it even if the
   * parent is killed.
   */
  whenStdinEnds(): void {
    this.#io.stdin.on("close", this.#request).on("end", this.#request).on("error", this.#request).resume();
  }

  /** Stops when the process that started this one has ended, which no signal tells. */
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
