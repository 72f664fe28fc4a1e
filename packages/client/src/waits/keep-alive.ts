/**
 * Keeps the process alive while a call waits for its answer. The sockets, files and timers of a client and of an embedded node do not,
 * so a program need not close them. Without this file, a program that only awaits a call would end in the middle of it, with exit code
 * 13.
 */
import { realTime } from "#platform";

/** How long the process may be kept alive after the last answer. */
const LOOK_MS = 20;
/** A page does not end by itself, and a watch would make it run this timer all day. */
const IS_PAGE = "document" in globalThis && !("process" in globalThis);

export type Timer = ReturnType<typeof setTimeout>;

/** Lets the process end before the timer. In a page, a timer is only a number. */
export function unref(timer: Timer): Timer {
  return (timer as { unref?(): Timer }).unref?.() ?? timer;
}

export class KeepAlive {
  #timer: Timer | undefined;

  /** `isNeeded` tells whether a call still waits. */
  constructor(readonly isNeeded: () => boolean) {}

  /** Call this when a wait begins. One timer serves all waits. */
  begin(): void {
    if (IS_PAGE) return;
    const { setInterval } = realTime;
    this.#timer ??= setInterval(() => this.#look(), LOOK_MS);
  }

  #look(): void {
    if (this.isNeeded()) return;
    const { clearInterval } = realTime;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

/** Keeps the process alive until `work` has settled, and returns its result. */
export async function keptAlive<T>(work: Promise<T>): Promise<T> {
  let isSettled = false;
  new KeepAlive(() => !isSettled).begin();
  try {
    return await work;
  } finally {
    isSettled = true;
  }
}
