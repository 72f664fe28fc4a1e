/**
 * A progress bar on stderr, if that is a terminal. No library is used, because the bars of prompt libraries take over
 * Ctrl-C and stdin, which an import may be reading.
 */
import type { OutputStream } from "./io.js";

export interface ProgressBar {
  /**
   * Moves the bar by `by`, in the unit of its total. `message` returns the text next to the bar. It is called only when
   * the bar is redrawn, which most calls skip.
   */
  advance(by: number, message: () => string): void;
  /** Erases the bar from the terminal. Call it before printing other lines. */
  clear(): void;
}

const REDRAW_MS = 100;
const LINE_MS = 5_000;
const CELLS = 24;
const ERASE_LINE = "\r\u001b[K";
const silent: ProgressBar = { advance: () => undefined, clear: () => undefined };

/**
 * Creates a progress bar, which is drawn only if it is `wanted` and `stream` is a terminal. With a `total` of 0, which
 * means unknown, only the message is shown.
 */
export function progressBar(stream: OutputStream, total: number, wanted = true): ProgressBar {
  if (!wanted || stream.isTTY !== true) return silent;
  let done = 0;
  let drawnAt = Number.NEGATIVE_INFINITY;
  return {
    advance(by, message) {
      done += by;
      const now = performance.now();
      if (now - drawnAt < REDRAW_MS) return;
      drawnAt = now;
      const line = `${total === 0 ? "" : `${barOf(done / total)} `}${message()}`;
      stream.write(ERASE_LINE + line.slice(0, (stream.columns ?? 80) - 1));
    },
    clear: () => void stream.write(ERASE_LINE),
  };
}

/** The progress of one step: a bar at a terminal, and otherwise a line every few seconds, which suits a log. */
export class Progress {
  readonly #bar: ProgressBar;
  readonly #lines: NodeJS.Timeout | undefined;
  #done = 0;

  constructor(
    stream: OutputStream,
    total: number,
    readonly text: (done: number) => string,
  ) {
    this.#bar = progressBar(stream, total);
    this.advance(0);
    if (stream.isTTY !== true) this.#lines = setInterval(() => stream.write(`${text(this.#done)}\n`), LINE_MS).unref();
  }

  advance(by: number): void {
    this.#done += by;
    this.#bar.advance(by, () => this.text(this.#done));
  }

  end(): void {
    clearInterval(this.#lines);
    this.#bar.clear();
  }
}

export function barOf(share: number): string {
  const full = Math.min(CELLS, Math.floor(share * CELLS));
  const percent = String(Math.min(100, Math.floor(share * 100))).padStart(3);
  return `${"█".repeat(full)}${"░".repeat(CELLS - full)} ${percent}%`;
}
