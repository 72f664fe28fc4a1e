/**
 * Lets the connections of a client or a node send at the end of a turn of the event loop, after all sockets that are
 * ready have been read. So the responses to several requests are sent together. Measured with the baseline Dynamo in
 * bench/, a node with several connections needs a sixth less CPU than if it sends after each read.
 */
import { nextTick, nextTurn } from "#platform";
import { isPageEnding } from "../base/platform/page-end.js";

export class SendTurn {
  #before: (() => void)[] = [];
  #flushes: (() => void)[] = [];
  #isScheduled = false;

  /**
   * Calls `run` once, just before the connections next send, so that the frames that it queues are sent with the
   * others.
   */
  before(run: () => void): void {
    this.#before.push(run);
    this.#schedule();
  }

  flush(flush: () => void): void {
    this.#flushes.push(flush);
    this.#schedule();
  }

  /**
   * Lets the connections send as soon as the current callback has returned, instead of at the end of the event loop's
   * turn. This is for a web page that is being hidden or unloaded, and may run no further task.
   */
  hurry(): void {
    nextTick(this.#end);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    if (isPageEnding()) this.hurry();
    else nextTurn(this.#end);
  }

  readonly #end = (): void => {
    const before = this.#before;
    this.#before = [];
    for (const run of before) run();
    const flushes = this.#flushes;
    this.#flushes = [];
    this.#isScheduled = false;
    // Each `flush` makes one connection write its queued frames to its socket. One that is added during this loop is
    // not run by it, but schedules a new call of this function.
    for (const flush of flushes) flush();
    if (this.#before.length > 0) this.#schedule();
  };
}
