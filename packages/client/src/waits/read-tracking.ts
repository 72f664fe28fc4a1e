/**
 * Tells which reads the function of a live query makes, although browsers cannot pass a context through `await` (SPEC, I1493). The function
 * begins in a task of its own, and gets each response in another. All that runs in the microtasks of such a task continues the function, so
 * concurrent reads of other code are not taken for its own. After it has awaited anything else, such as a timer, its reads go unnoticed.
 */
import { nextTurn } from "#platform";
import type { ItemKey } from "../base/key.js";

/** A list of a whole bucket has no key, and a range no sort key. */
export type Read = { readonly bucket: string } & Partial<ItemKey>;

/** Nothing tells when the microtasks of a task have ended, so they are counted. This is enough to list some hundred items. */
const MICROTASKS_MAX = 4_000;

/** The run whose task this is. */
let current: Run | undefined;

class Run {
  isOver = false;
  /** The waits that have ended, for its next task. */
  readonly due: (() => void)[] = [];

  constructor(readonly onRead: (read: Read) => void) {}

  /** Settles like `work`, in a task of this run. */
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

/** Runs `work`, and reports its reads. */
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

/** For a request, or another wait before one: a tracked function that has caused it is still known afterwards. `reads`: what it reads. */
export function tracked<T>(work: Promise<T>, ...reads: readonly Read[]): Promise<T> {
  if (current === undefined) return work;
  for (const read of reads) current.onRead(read);
  return current.resumeAfter(work);
}
