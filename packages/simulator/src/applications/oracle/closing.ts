/**
 * The writes that may discard a conflicting value although their user has not seen it. There are four: a delete, the removal of a scalar, a
 * write whose result equals another conflicting value, and one that meets more than six values. Any other edit must leave them all.
 */
import { disputedElements } from "./disputes.js";
import { latestMs, type Write } from "./evidence.js";
import { haveMet, isMove } from "./moves.js";
import { elementOf, scalarOf, type Trace } from "./traces.js";

const CANDIDATES_MAX = 6;

/** Whether a write may be of one of these kinds, as far as it tells by itself. */
export function mayClose(write: Write): boolean {
  const mayAssignCount = write.addsAlike.length > 0 && write.adds.length === 0;
  return (
    write.kind === "delete" ||
    write.removes.some(scalarOf) ||
    write.opened?.questions.some(({ length }) => length > CANDIDATES_MAX) === true ||
    mayAssignCount ||
    isMove(write) ||
    takenFrom(write).length > 0
  );
}

/** Whether one of `writes` may have sent a trace of `author` into the history, with the conflicting value that held it. */
export function mayBeDiscarded(trace: Trace, author: Write, writes: readonly Write[]): boolean {
  const scalar = scalarOf(trace);
  const isOfScalar = (each: Trace): boolean => scalar !== undefined && scalarOf(each) === scalar;
  const replacing = writes.filter(({ outcome, adds }) => outcome === "acknowledged" && adds.some(isOfScalar));
  const replaced = new Set(replacing.flatMap(({ removes }) => removes));
  const rivals = writes.flatMap(({ adds }) => adds).filter((each) => isOfScalar(each) && !replaced.has(each));
  const discards = (write: Write): boolean =>
    write.kind === "delete" ||
    rivals.length > CANDIDATES_MAX ||
    (write.removes.some(isOfScalar) && !write.adds.some(isOfScalar)) ||
    (!write.saw.includes(trace) && mayEqualRival(write, writes));
  return writes.some((write) => write !== author && latestMs(write) >= author.startMs && discards(write));
}

/** Whether one of `writes` may have closed the conflict between a removal and a value that still has the trace, in favor of that value. */
export function mayBeKept(trace: Trace, removal: Write, writes: readonly Write[]): boolean {
  // A change that races a delete keeps the whole value.
  const keeps = (write: Write): boolean =>
    write.kind === "delete" || (write.left.includes(trace) && mayEqualRival(write, writes));
  return writes.some((write) => latestMs(write) > removal.startMs && keeps(write));
}

/**
 * The oracle can't compare the values, because an `update` does not tell which ones it has met. But a result with a new trace in its list
 * or text equals no other. A move can restore the order of a rival, if moves have met. A removal can equal that of another user, if the
 * element is in conflict.
 */
function mayEqualRival(write: Write, writes: readonly Write[]): boolean {
  if (isMove(write)) return haveMet(writes.filter(isMove));
  return takenFrom(write).some(
    (element) =>
      writes.some((other) => other !== write && takenFrom(other).includes(element)) &&
      disputedElements(writes).has(element),
  );
}

/** The elements that a write has removed or taken a trace from, unless it has also added something. */
function takenFrom({ adds, removes }: Write): string[] {
  return adds.length > 0 ? [] : removes.flatMap((trace) => elementOf(trace) ?? []);
}
