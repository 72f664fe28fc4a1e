/** Finds the elements and lines that may be in conflict. Only what lies inside those may be hidden in a conflicting value. */
import { latestMs, type Write } from "./evidence.js";
import { elementOf } from "./traces.js";

/**
 * The elements of which two writes have changed the same version. No concurrent changes escape this: the first two of an element have
 * the same changes behind them, so their users have seen the same traces in it.
 */
export function disputedElements(writes: readonly Write[]): Set<string> {
  const changedVersions = new Set<string>();
  const disputed = new Set<string>();
  for (const { saw, adds, removes } of writes)
    for (const element of new Set([...adds, ...removes].flatMap((trace) => elementOf(trace) ?? []))) {
      const seen = saw.filter((trace) => elementOf(trace) === element);
      const version = [element, ...seen.toSorted()].join();
      if (changedVersions.has(version)) disputed.add(element);
      changedVersions.add(version);
    }
  // A replacement that is still running may yet be attempted at another node. That attempt is concurrent with an edit of the first.
  for (const running of writes) {
    const replaced = new Set(running.removes.map(elementOf));
    for (const trace of running.adds) {
      const element = elementOf(trace);
      const isEditedMeanwhile = (other: Write): boolean =>
        other.removes.includes(trace) && other.startMs < latestMs(running);
      if (element !== undefined && replaced.has(element) && writes.some(isEditedMeanwhile)) disputed.add(element);
    }
  }
  return disputed;
}
