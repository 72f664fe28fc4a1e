/**
 * The version vector counters of all chains of one lifetime of a key, run-length encoded. A chain is a series of writes
 * in which each replaces the one before (decision 4). A thousand puts without a context start a thousand chains, each
 * with the counter 1, and these are stored as a single run.
 */

/**
 * The version vector counters of the chains 0, 1, 2, … of one lifetime, run-length encoded as `[length, counter,
 * length, counter, …]`. For example, `[2, 5, 1, 3]` gives chains 0 and 1 the counter 5, and chain 2 the counter 3.
 *
 * The form is canonical: lengths are positive, adjacent counters differ, and the last counter is not 0. A chain with
 * the counter 0, or beyond the end, has no events.
 */
export type ChainRuns = readonly number[];

export const NO_CHAINS: ChainRuns = [];

/** The run-length encoded counters in which `chain` has the given counter, and all other chains have 0. */
export function singleChain(chain: number, counter: number): ChainRuns {
  return chain === 0 ? [1, counter] : [chain, 0, 1, counter];
}

export function counterAt(runs: ChainRuns, chain: number): number {
  let end = 0;
  for (let i = 0; i < runs.length; i += 2) {
    end += runs[i] as number;
    if (chain < end) return runs[i + 1] as number;
  }
  return 0;
}

/** The number of chains whose counter is not 0. */
export function eventfulChains(runs: ChainRuns): number {
  let count = 0;
  for (let i = 0; i < runs.length; i += 2) if (runs[i + 1] !== 0) count += runs[i] as number;
  return count;
}

/**
 * Iterates over two run-length encoded lists of version vector counters together, up to the end of the longer list. It
 * calls `visit` for each stretch in which neither list's counter changes, with the stretch's length and the two
 * counters. Stops and returns false when `visit` returns false.
 */
function walk(a: ChainRuns, b: ChainRuns, visit: (length: number, x: number, y: number) => boolean): boolean {
  let i = 0;
  let j = 0;
  let leftA = a[0] ?? Infinity;
  let leftB = b[0] ?? Infinity;
  while (i < a.length || j < b.length) {
    const length = Math.min(leftA, leftB);
    if (!visit(length, a[i + 1] ?? 0, b[j + 1] ?? 0)) return false;
    leftA -= length;
    leftB -= length;
    if (leftA === 0) leftA = a[(i += 2)] ?? Infinity;
    if (leftB === 0) leftB = b[(j += 2)] ?? Infinity;
  }
  return true;
}

function append(runs: number[], length: number, counter: number): void {
  const last = runs.length - 1;
  if (last > 0 && runs[last] === counter) runs[last - 1] = (runs[last - 1] as number) + length;
  else runs.push(length, counter);
}

function trimmed(runs: number[]): ChainRuns {
  if (runs.at(-1) === 0) runs.length -= 2;
  return runs;
}

export function runsDominate(a: ChainRuns, b: ChainRuns): boolean {
  if (a === b) return true;
  return walk(a, b, (_length, x, y) => x >= y);
}

/** The larger counter of each chain. Returns `a` itself if `b` adds nothing. */
export function unionRuns(a: ChainRuns, b: ChainRuns): ChainRuns {
  if (runsDominate(a, b)) return a;
  if (runsDominate(b, a)) return b;
  const union: number[] = [];
  walk(a, b, (length, x, y) => {
    append(union, length, Math.max(x, y));
    return true;
  });
  return union;
}

/** The smaller counter of each chain. */
export function commonRuns(a: ChainRuns, b: ChainRuns): ChainRuns {
  const common: number[] = [];
  walk(a, b, (length, x, y) => {
    append(common, length, Math.min(x, y));
    return true;
  });
  return trimmed(common);
}

/** A copy of the run-length encoded counters `runs`, in which each chain's counter is set to 0 if it is 0 in `mask`. */
export function maskRuns(runs: ChainRuns, mask: ChainRuns): ChainRuns {
  const masked: number[] = [];
  walk(runs, mask, (length, x, y) => {
    append(masked, length, y === 0 ? 0 : x);
    return true;
  });
  return trimmed(masked);
}

/** `runs` with the counter of one chain set back to `counter`, which must not exceed the one that it has. */
export function setBack(runs: ChainRuns, chain: number, counter: number): ChainRuns {
  const earlier: number[] = [];
  walk(runs, singleChain(chain, 1), (length, x, isChain) => {
    append(earlier, length, isChain === 1 ? counter : x);
    return true;
  });
  return trimmed(earlier);
}

/**
 * Chooses the chain of writes that a new write continues. A write may continue a chain only if its writer has seen all
 * of it. So this is the lowest chain whose counter in `context` (what the writer has seen) is at least its counter in
 * `held` (what the coordinator has). If there is none, returns the number of chains in `held`, which starts a new
 * chain.
 */
export function lowestCoveredChain(held: ChainRuns, context: ChainRuns): number {
  let chain = 0;
  walk(held, context, (length, x, y) => {
    if (y >= x) return false;
    chain += length;
    return true;
  });
  return chain;
}
