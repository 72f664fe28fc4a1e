/**
 * Detects which reads a live query's function makes, so that the query can watch them (I1493).
 *
 * On a server, `AsyncLocalStorage` tells. Browsers lack that, so this also uses the event loop. The function is started
 * in a task of its own, and each response is delivered to it in another such task. Whatever runs in the microtasks of
 * these tasks must be part of the function, so concurrent reads of other code are not attributed to it. In a browser,
 * its reads go unnoticed once it has awaited anything else, such as a timer.
 */
import { flowStorage, nextTurn } from "#platform";
import type { ItemKey } from "../key.js";

/**
 * What one request of a live query's function has read, and through which transport. A range query has no `sort`, a
 * list of keys has only a `prefix`, and a find in a whole bucket has none of the three.
 */
export type Read = { readonly transport: object; readonly bucket: string; readonly prefix?: string } & Partial<ItemKey>;

/**
 * Each read in the first this many microtasks of a task in which a live query's function resumes counts as a read of
 * that function. A count is needed because no event marks the end of a task.
 */
const MICROTASKS_MAX = 4_000;

/** The execution of a live query's function to which the event loop's current task belongs, if any. */
let current: Run | undefined;
const runs = flowStorage<Run>();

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
   * the function's.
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

/** Runs `work`, a live query's function, and calls `onRead` for each read of a client that succeeds in it. */
export async function withReadsTracked<R>(work: () => R | Promise<R>, onRead: (read: Read) => void): Promise<R> {
  const run = new Run(onRead);
  await run.resumeAfter(Promise.resolve());
  try {
    return await runs.run(run, work);
  } finally {
    run.isOver = true;
    if (current === run) current = undefined;
  }
}

export function isTracking(): boolean {
  return (runs.getStore() ?? current)?.isOver === false;
}

/**
 * Wraps the promise of a request (`work`), and returns it unchanged unless a live query's function has made that
 * request. In that case, this reports `reads`, the data that the request reads, to the query. A request that fails is
 * not reported, because the function may expect that, as for a key that it may not read, and a watch would fail too.
 */
export function tracked<T>(work: Promise<T>, ...reads: readonly Read[]): Promise<T> {
  const run = runs.getStore() ?? current;
  if (run === undefined || run.isOver) return work;
  const reported = work.then((result) => {
    for (const read of reads) run.onRead(read);
    return result;
  });
  return run === current ? run.resumeAfter(reported) : reported;
}
