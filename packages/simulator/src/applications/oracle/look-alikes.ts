/**
 * Counts changes that look alike, and so have no trace: equal elements, votes and sales. Nobody takes any of them back. If a write has also
 * left a trace, a read must show its changes exactly when it has that trace. Of the other writes, a read shows at most those that have begun,
 * and the last reads at least those that were acknowledged.
 */
import { DISCARDED, heldIn, sightText, type Evidence, type Sight, type Write } from "./evidence.js";

/** Undefined if all counts are right. `writes` are those that may have taken effect. */
export function miscountIn(sight: Sight, writes: readonly Write[], evidence: Evidence): string | undefined {
  const held = heldIn(sight);
  const isEnd = evidence.ends.some(([end]) => end === sight);
  const traced = writes.filter(({ adds }) => adds.some((trace) => held.includes(trace)));
  const begun = writes.filter(({ adds, startMs }) => adds.length === 0 && startMs <= sight.endMs);
  const due = isEnd ? begun.filter(({ outcome }) => outcome === "acknowledged") : [];
  const allowed = [...traced, ...begun].flatMap(({ addsAlike }) => addsAlike);
  const demanded = [...traced, ...due].flatMap(({ addsAlike }) => addsAlike);
  // Concurrent changes of a plain number cannot add up. They make a conflict, which stays through further changes.
  const sights = evidence.forgetsReads === true ? [sight, ...evidence.sights] : [sight];
  const hadConflict = evidence.history.has(DISCARDED) || sights.some(({ questions }) => questions.length > 0);
  const mayLack = hadConflict && (!evidence.showsInsertions || evidence.forgetsReads === true);
  for (const kind of new Set([...demanded, ...sight.alike])) {
    const countIn = (all: readonly string[]): number => all.filter((each) => each === kind).length;
    const shown = countIn(sight.alike);
    const least = mayLack ? 0 : countIn(demanded);
    const most = countIn(allowed);
    if (least <= shown && shown <= most) continue;
    const meant = shown < least ? `at least ${least}` : `at most ${most}`;
    return `users have added ${JSON.stringify(kind)} ${meant} times, and it is there ${shown} times: ${sightText(sight)}`;
  }
  return undefined;
}
