/**
 * Asserts the invariants of an entry, a tally and an item before a write encodes its record. A record that broke one of
 * them would be stored, and then be misread or count as damaged, so that later merges report needless conflicts.
 *
 * A failed assertion ends the process, and a new record includes entries from stored records, which a client may have
 * made. So assert here only what the decoder enforces too, or what concerns fields that the decoder never returns.
 * Those are the placeholders for the new write's own dot and increment (`OWN`, `Tally.own`), which are needed because
 * the write has no dot yet. The other invariants in record.ts and provenance.ts hold for every correct writer, but the
 * merge must not crash without them.
 */
import { assert } from "../../base/assert.js";
import { compareActors, type Dot } from "../../versions/actor.js";
import { NO_MARKS, OWN, type Marks } from "./marks.js";
import { GONE_MAX, type Run } from "./provenance.js";
import type { PathEntry, Tally, Total } from "./record.js";

export function assertEntry({ marks, removals, earlier, tally, provenance }: PathEntry): void {
  assert(isSorted(marks) && isSorted(removals), "the marks of an entry are sorted by actor");
  assert(earlier.length <= 2, "an entry has at most two earlier values");
  for (const { since } of earlier) assert(isSorted(since), "the marks of an earlier value are sorted by actor");
  if (tally !== undefined) assertTally(tally);
  if (provenance === undefined) return;
  assert(provenance.gone.length <= GONE_MAX, "a sequence remembers a bounded number of removed items");
  for (const run of provenance.runs) assertItems(run);
}

function assertTally({ base, totals, assigned, own, receipt }: Tally): void {
  assert(isSorted(base), "the base of a tally is sorted by actor");
  for (let at = 1; at < totals.length; at++) {
    const order = compareActors((totals[at - 1] as Total).dot.actor, (totals[at] as Total).dot.actor);
    assert(order < 0, "a tally has one total for each actor, in the order of the actors");
  }
  assert(receipt === undefined || own !== undefined, "a receipt belongs to an increment");
  assert(assigned?.marks !== OWN || (own === undefined && totals.length === 0), "a put starts its counter afresh");
}

function assertItems({ born, firstBorn = NO_MARKS, changed, gap, disputed, index, count }: Run): void {
  assert(index >= 0 && count > 0, "a run has at least one item, and no negative index");
  assert(
    isSorted(born) && isSorted(firstBorn) && isSorted(changed) && isSorted(gap) && isSorted(disputed),
    "the marks of an item are sorted by actor",
  );
}

/** Whether the dots are in strictly ascending order of their actors, so that no actor appears twice. */
function isSorted(marks: Marks): boolean {
  for (let at = 1; at < marks.length; at++)
    if (compareActors((marks[at - 1] as Dot).actor, (marks[at] as Dot).actor) >= 0) return false;
  return true;
}
