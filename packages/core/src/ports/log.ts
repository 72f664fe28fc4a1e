/** The log port, and a rate-limited log for events that clients or peers can cause as often as they like. */

/** The log levels, from the least to the most severe. */
export const logLevels = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof logLevels)[number];

/** Writes to the log: what happened, and details. The runtime decides where it goes. */
export type Log = (level: LogLevel, event: string, about?: Readonly<Record<string, unknown>>) => void;

const WINDOW_MS = 1_000;
const LINES_A_WINDOW = 10;

interface Window {
  beganMs: number;
  lines: number;
  leftOut: number;
}

/**
 * Writes each event at most ten times a second, and then how many lines were left out. So a flood of invalid messages
 * or failed requests does not fill the disk.
 */
export class ThrottledLog {
  readonly #windows = new Map<string, Window>();

  constructor(
    readonly log: Log,
    /** Returns the time on the monotonic clock. */
    readonly nowMs: () => number,
  ) {}

  write(level: LogLevel, event: string, about: Readonly<Record<string, unknown>>): void {
    const nowMs = this.nowMs();
    let window = this.#windows.get(event);
    const leftOut = window?.leftOut ?? 0;
    if (window === undefined || nowMs - window.beganMs >= WINDOW_MS) {
      window = { beganMs: nowMs, lines: 0, leftOut: 0 };
      this.#windows.set(event, window);
    }
    if (window.lines === LINES_A_WINDOW) {
      window.leftOut++;
      return;
    }
    const isFirst = window.lines++ === 0;
    this.log(level, event, isFirst && leftOut > 0 ? { ...about, leftOut } : about);
  }
}
