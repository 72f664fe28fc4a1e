/**
 * Counts elements that look alike, and so have no trace. Each write adds some of them together with one trace, and nobody removes any. So
 * a read must show exactly those of the writes whose traces it has. Other invariants demand that these are at least the acknowledged
 * writes, and at most those that may have taken effect.
 */
import { heldIn, sightText, type Sight, type Write } from "./evidence.js";

/** Undefined if all counts are right. */
export function miscountIn(sight: Sight, writes: readonly Write[]): string | undefined {
  const held = heldIn(sight);
  const added = writes.flatMap(({ adds, addsAlike }) => (adds.some((trace) => held.includes(trace)) ? addsAlike : []));
  for (const kind of new Set([...added, ...sight.alike])) {
    const [wanted, shown] = [added, sight.alike].map((all) => all.filter((each) => each === kind).length);
    if (shown !== wanted)
      return `users have added ${JSON.stringify(kind)} ${wanted} times, and it is there ${shown} times: ${sightText(sight)}`;
  }
  return undefined;
}
