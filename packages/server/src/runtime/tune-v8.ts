/** Settings of V8 for a process that runs one node and nothing else. An embedded node leaves those of its program alone. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** V8 reads each of these when it needs it, so they may be changed after its start. */
const FLAGS = [
  // The path of a request is many small functions. V8 inlines those up to this size without counting them against its budget.
  "--max-inlined-bytecode-size-small=90",
  // Few young objects survive. Waiting for other threads on a busy machine takes longer than copying them.
  "--no-parallel-scavenge",
  // What a request holds while other members answer looks long-lived to V8, which would then allocate its like among the old objects.
  "--no-allocation-site-pretenuring",
  // For collectGarbage. Only contexts that are created later get the function.
  "--expose-gc",
];

/** These save time and cost memory, for which a small budget has no room. */
const ROOMY_FROM_BYTES = 256 * 1024 * 1024;
const ROOMY = [
  // The heap is small and most memory is in buffers, which would start a full collection after every few megabytes.
  "--heap-growing-percent=200",
  // A small young generation fills up before the requests in flight end, and so their objects are promoted as well.
  "--semi-space-growth-factor=16",
];
const TIGHT = ["--optimize-for-size"];

/** Flags that the operator has given to Node.js keep their values. */
export function tuneV8(budgetBytes: number): void {
  const given = process.execArgv.join(" ").replaceAll("_", "-");
  for (const flag of [...FLAGS, ...(budgetBytes < ROOMY_FROM_BYTES ? TIGHT : ROOMY)])
    if (!given.includes(flag.replace(/^--(no-)?|=.*/g, ""))) setFlagsFromString(flag);
}

/**
 * After an ordinary collection, V8 keeps the heap's empty pages for itself, up to 100 MiB of them. This kind of
 * collection returns them to the system.
 */
const RETURNING_PAGES = { type: "major", execution: "sync", flavor: "last-resort" } as const;

type Collect = (options?: typeof RETURNING_PAGES) => void;

let collect: Collect | undefined;

/**
 * Runs a full collection. A thorough one takes longer, and also returns the heap's empty pages to the system. In an
 * embedded node it does nothing, unless the program was started with `--expose-gc`.
 */
export function collectGarbage(isThorough: boolean): void {
  collect ??= runInNewContext("globalThis.gc") as typeof collect;
  collect?.();
  if (isThorough) collect?.(RETURNING_PAGES);
}

/**
 * Runs a thorough collection, also in an embedded node. That node must not refuse new keys because of its program's
 * garbage. The flag is set only while the function is fetched, so the program's own contexts do not get it.
 */
export function forceCollection(): void {
  collect ??= runInNewContext("globalThis.gc") as typeof collect;
  if (collect !== undefined) return collectGarbage(true);
  setFlagsFromString("--expose-gc");
  const borrowed = runInNewContext("globalThis.gc") as Collect | undefined;
  setFlagsFromString("--no-expose-gc");
  borrowed?.();
  borrowed?.(RETURNING_PAGES);
}
