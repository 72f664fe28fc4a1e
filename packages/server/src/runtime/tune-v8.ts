/**
 * Tunes V8 for a process that runs one node and nothing else, and runs garbage collections on demand. An embedded node
 * is not tuned, because the flags would also apply to its program.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { returnFreedMemory } from "./memory/allocator.js";

/**
 * The V8 flags for a process that runs only a node, whatever its memory budget. V8 reads each of them when it needs it,
 * so they take effect although they are set after its start.
 */
const FLAGS = [
  // A request passes through many small functions, so inline more of them. V8 inlines functions of up to this many
  // bytes of bytecode without counting them against its inlining budget.
  "--max-inlined-bytecode-size-small=90",
  // Collect the young generation on one thread. Few of its objects survive a collection, and on a busy machine, waiting
  // for helper threads takes longer than copying those.
  "--no-parallel-scavenge",
  // The objects that a request holds while it waits for other members look long-lived to V8, although they end with the
  // request. With pretenuring, it would allocate all such objects in the old generation, where only a costly full
  // collection frees them.
  "--no-allocation-site-pretenuring",
  // `collectGarbage` needs the function `gc`. Only V8 contexts that are created after this flag is set have it.
  "--expose-gc",
];

/**
 * From this memory budget of the node (`--memory`) on, V8 gets the `ROOMY` flags, which let its heap grow further. They
 * save CPU time but cost memory, for which a smaller budget has no room.
 */
const ROOMY_FROM_BYTES = 256 * 1024 * 1024;
const NEVER_MS = 2_000_000_000;
const ROOMY = [
  // Let the heap grow more between full collections. V8 starts one after an amount of new memory that depends on the
  // heap's size. A node's heap is small and it allocates many buffers, so that would happen after every few megabytes.
  "--heap-growing-percent=200",
  // Grow the young generation quickly. A small one fills up before the requests in flight end, and their objects are
  // then promoted to the old generation.
  "--semi-space-growth-factor=16",
  // Stay warm through a lull. V8 shrinks an idle heap with collections that also drop the hidden classes of requests'
  // objects, and with those all optimized code that uses them. That collector cannot be turned off after the start, so it
  // is put off for weeks. A node that is short of memory collects by itself (`collectGarbage`).
  `--memory-reducer-delay-ms=${NEVER_MS}`,
  `--gc-memory-reducer-start-delay-ms=${NEVER_MS}`,
  "--retain-maps-for-n-gc=100",
];
const TIGHT = ["--optimize-for-size"];

/**
 * Sets the V8 flags that suit the node's memory budget. Flags that the operator has given on the command line of
 * Node.js keep their values.
 */
export function tuneV8(budgetBytes: number): void {
  const given = process.execArgv.join(" ").replaceAll("_", "-");
  for (const flag of [...FLAGS, ...(budgetBytes < ROOMY_FROM_BYTES ? TIGHT : ROOMY)])
    if (!given.includes(flag.replace(/^--(no-)?|=.*/g, ""))) setFlagsFromString(flag);
}

/**
 * The options for a garbage collection that returns the heap's empty pages to the system. After an ordinary one, V8 may
 * keep many of them.
 */
const RETURNING_PAGES = { type: "major", execution: "sync", flavor: "last-resort" } as const;

type Collect = (options?: typeof RETURNING_PAGES) => void;

let collect: Collect | undefined;

/**
 * Runs a full garbage collection. A thorough one takes longer, and also returns the heap's empty pages and the memory of
 * freed buffers to the system. In an embedded node it does nothing, unless the program was started with `--expose-gc`.
 */
export function collectGarbage(isThorough: boolean): void {
  collect ??= runInNewContext("globalThis.gc") as typeof collect;
  if (collect === undefined) return;
  collect();
  if (!isThorough) return;
  collect(RETURNING_PAGES);
  returnFreedMemory();
}

/**
 * Runs a full garbage collection that returns empty pages to the system, even in a node that is embedded in a program
 * without `--expose-gc`. It is called before the memory is declared full, so that the node does not refuse new keys
 * merely because of garbage. The flag is set only while `gc` is fetched, so the program's own V8 contexts do not get
 * that function.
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
