/**
 * Keeps the process alive while a call is waiting for its response. The sockets, files and timers of a client and of an
 * embedded node do not keep it alive, so that a program need not close them. Without this file, a program that only
 * awaits a call would exit in the middle of it, with exit code 13.
 */
import { realTime } from "#platform";

/**
 * How often the timer that keeps the process alive checks whether a call is still pending. The process may stay alive
 * for this long after the last response.
 */
const LOOK_MS = 20;
/**
 * Whether this runs in a web page. A Node.js process needs a timer that keeps it from exiting while a call is pending.
 * A page does not exit by itself, so it gets no such timer. There, the timer would only run all day while the page
 * watches for changes, because a watch always has a request pending.
 */
const IS_PAGE = "document" in globalThis && !("process" in globalThis);

export type Timer = ReturnType<typeof setTimeout>;

/**
 * Keeps a timer from holding the process open. In a browser this does nothing, because a timer is only a number there.
 */
export function unref(timer: Timer): Timer {
  return (timer as { unref?(): Timer }).unref?.() ?? timer;
}

export class KeepAlive {
  #timer: Timer | undefined;

  /** `isNeeded` returns whether a call is still pending, so that the process must stay alive. */
  constructor(readonly isNeeded: () => boolean) {}

  /**
   * Keeps the process from exiting until `isNeeded` returns false. The client's sockets do not keep it alive, because
   * they are unreferenced. Call this whenever a call begins to wait. All pending calls share one timer.
   */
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
