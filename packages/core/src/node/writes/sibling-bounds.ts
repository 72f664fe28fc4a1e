/**
 * Limits how many siblings a key may have, and how large they may be. Only clients' writes are refused: repair, handoff
 * and transfer never drop data because of a limit.
 */
import { limits } from "../../base/limits.js";
import { isRestoring } from "../../versions/operation.js";
import type { Sibling } from "../../versions/sibling.js";
import type { NodeSettings } from "../api/settings.js";

/** A key's siblings before and after a write that is being checked. */
export interface SiblingsAfter {
  /** The values that readers see before the write. `after` has those that they would see afterwards. */
  readonly before: readonly Sibling[];
  readonly after: readonly Sibling[];
  /** The size of the key's whole encoded state after the write. */
  readonly stateBytes: number;
  /** The size before the write; computed only if the state is very large. */
  readonly stateBytesBefore: () => number;
}

/**
 * An undo may exceed the limits on siblings by this factor, so that it can restore a key that had outgrown them. A key
 * outgrows them when several owners accept writes at the same time, or when its versions grow one by one.
 */
const RESTORING_FACTOR = 5;

type Bounds = Pick<NodeSettings, "siblingsMax" | "siblingsBytesMax" | "valueBytesMax">;

/**
 * Returns a message for people that says why the write is refused, or undefined if it is allowed. A write that does not
 * add a sibling is allowed as long as the state fits into a message.
 */
export function siblingProblem(bounds: Bounds, { before, after, ...state }: SiblingsAfter): string | undefined {
  const isUndo = after.some((each) => isRestoring(each.operation) && !before.includes(each));
  const factor = isUndo ? RESTORING_FACTOR : 1;
  const siblingsMax = factor * bounds.siblingsMax;
  if (after.length > before.length && after.length > siblingsMax) {
    return `the key has ${before.length} siblings, at most ${siblingsMax} are kept`;
  }
  // A second value is always allowed, however large: two clients that write at the same time must both keep their
  // value.
  const most = factor * Math.max(bounds.siblingsBytesMax, bounds.valueBytesMax);
  const bytes = bytesBeyondLargest(after);
  if (after.length > Math.max(before.length, 2) && bytes > most) {
    return (
      `the key has ${before.length} siblings, and with this one they would take ${bytes} bytes, not counting the ` +
      `largest; the limit is ${most}`
    );
  }
  if (state.stateBytes <= limits.stateBytesMax || state.stateBytes <= state.stateBytesBefore()) return undefined;
  return `the key's ${after.length} siblings would take ${state.stateBytes} bytes, at most ${limits.stateBytesMax} are kept`;
}

function bytesBeyondLargest(siblings: readonly Sibling[]): number {
  let sum = 0;
  let largest = 0;
  for (const { value, changes } of siblings) {
    const bytes = value.length + (changes?.length ?? 0);
    sum += bytes;
    largest = Math.max(largest, bytes);
  }
  return sum - largest;
}
