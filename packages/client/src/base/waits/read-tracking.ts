/**
 * Detects which reads a live query's function makes, so that the client can warn of reads that the query does not watch
 * (I1493).
 *
 * Browsers have no `AsyncLocalStorage`, so this uses the event loop. The function is started in a task of its own, and
 * each response is delivered to it in another such task. Whatever runs in the microtasks of these tasks must be part of
 * the function, so concurrent reads of other code are not attributed to it. Once the function has awaited anything
 * else, such as a timer, its reads go unnoticed.
 */
import { nextTurn } from "#platform";
import type { ItemKey } from "../key.js";

/**
 * What one request of a live query's function reads. The query warns if it does not watch that data. A list of a whole
 * bucket has no `key`, and a range query has no `sort`.
 */
export type Read = { readonly bucket: string } & Partial<ItemKey>;

/**
 * A live query warns if its function reads data that the query does not watch. To tell which reads are the function's,
 * it resumes the function in an event loop task of its own, and counts each read in that task's first `MICROTASKS_MAX`
 * microtasks as such. A count is needed because no event marks the end of a task. Later reads cause no warning.
 */
const MICROTASKS_MAX = 4_000;

/**
 * The execution of a live query's function to which the event loop's current task belongs, if any. Reads that start now
 * are reported to it, so that the query can warn of reads of data that it does not watch.
 */
let current: Run | undefined;

class Run {
  isOver = false;
  /**
   * One callback for each finished request whose result the live query's function has not received yet. The callbacks
   * deliver those results together, in an event loop task of their own, so that the reads which follow can be
   * attributed to the query's function.
   */
  readonly due: (() => void)[] = [];

  constructor(readonly onRead: (read: Read) => void) {}

  /**
   * Returns a promise with the outcome of `work`, a request of a live query's function. The promise settles in a new
   * task of the event loop, in which only that function continues. So the reads that start in that task are known to be
   * the function's, and can be checked against the data that the query watches.
   */
  resumeAfter<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      const settled = (): void => {
        if (this.due.push(() => resolve(work)) === 1) nextTurn(() => void runTaskOf(this));
      };
      work.then(settled, settled);
    });
  }
}

async function runTaskOf(run: Run): Promise<void> {
  for (const resume of run.due.splice(0)) resume();
  if (run.isOver) return;
  current = run;
  for (let count = 0; count < MICROTASKS_MAX; count++) {
    await Promise.resolve();
    if (current !== run) return;
  }
  current = undefined;
}

/**
 * Runs `work`, a live query's function, and calls `onRead` for the reads that it makes through a client, so that the
 * query can warn of data that it does not watch. Once `work` has awaited anything other than a client's request, such
 * as a timer, its further reads go unnoticed.
 */
export async function withReadsTracked<R>(work: () => R | Promise<R>, onRead: (read: Read) => void): Promise<R> {
  const run = new Run(onRead);
  await run.resumeAfter(Promise.resolve());
  try {
    return await work();
  } finally {
    run.isOver = true;
    if (current === run) current = undefined;
  }
}

export function isTracking(): boolean {
  return current !== undefined;
}

/**
 * Wraps the promise of a request (`work`), and returns it unchanged unless a live query's function has made that
 * request. In that case, this reports `reads`, the data that the request reads, to the query, which warns of data that
 * it does not watch. The returned promise then also lets the function's next reads be detected.
 */
export function tracked<T>(work: Promise<T>, ...reads: readonly Read[]): Promise<T> {
  if (current === undefined) return work;
  for (const read of reads) current.onRead(read);
  return current.resumeAfter(work);
}
