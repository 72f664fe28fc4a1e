/**
 * Finds and compares the entries of a block of the sorted index in place. Creating a subarray for each entry would cost
 * more than the comparison.
 */
import type { Block } from "../format/run-block.js";

export function entryAt({ bytes, starts }: Block, index: number): Uint8Array {
  return bytes.subarray(starts[index], starts[index + 1]);
}

/**
 * Compares the block's entry number `index` with the bytes of `other` between `from` and `to`. The result is negative
 * if the entry sorts first.
 */
export function compareAt(
  { bytes, starts }: Block,
  index: number,
  other: Uint8Array,
  from: number,
  to: number,
): number {
  const start = starts[index] as number;
  const length = (starts[index + 1] as number) - start;
  for (let at = 0, most = Math.min(length, to - from); at < most; at++) {
    const difference = (bytes[start + at] as number) - (other[from + at] as number);
    if (difference !== 0) return difference;
  }
  return length - (to - from);
}

/** How many entries come before `bound`. */
export function countBefore(block: Block, bound: Uint8Array): number {
  let low = 0;
  let high = block.removals.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareAt(block, middle, bound, 0, bound.length) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
