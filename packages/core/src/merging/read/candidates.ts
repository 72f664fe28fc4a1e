/**
 * Turns the sides of a conflict into its candidates. Sides with equal values make one candidate, with their latest
 * stamp.
 *
 *     sides        version 0: 3, set at 10:00     version 1: 4, set at 10:01     version 2: 3, set at 10:02
 *     candidates   4 (version 1, 10:01), and then 3 (versions 0 and 2, 10:02)
 */
import type { TextCodec } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";
import { isJsonNumber, sameJson, type Json } from "../values/json.js";
import { CANDIDATE_MARKS_MAX, carriedBy, isEditedCandidate, marksOfChanges } from "../record/carried.js";
import { ARRIVED, noteOf } from "../record/notes.js";
import { sameMarks, unionOf, type Marks } from "../record/marks.js";
import type { MarkedCandidate, PathEntry } from "../record/record.js";
import { setterOf } from "./setter.js";
import { siteField } from "./settings.js";
import type { Side } from "./merge-path.js";
import type { Candidate } from "../types.js";
import { writersOf } from "../record/writers.js";

/**
 * The distinct values among the sides of a conflict, each with its time, and its writer and site if
 * those are known.
 */
export function candidatesOf(sides: readonly Side[], text: TextCodec): Candidate[] {
  const candidates: { value: Json | undefined; versions: number[]; stamp: Stamp }[] = [];
  for (const { at, index } of sides) {
    const same = candidates.find(({ value }) => sameJson(value, at.value));
    if (same === undefined) candidates.push({ value: at.value, versions: [index], stamp: at.stamp as Stamp });
    else {
      same.versions.push(index);
      same.stamp = Math.max(same.stamp, at.stamp) as Stamp;
    }
  }
  const sites = sides[0]?.version.sites;
  for (const each of candidates) {
    each.versions.sort((a, b) => a - b);
    if (sites) Object.assign(each, siteField(sites[setterOf(each, sides) ?? -1]));
    const writer = holdersOf(each, sides)
      .map(({ at, version }) => (at.stamp === each.stamp ? writersOf(version, text)(at.stamp) : undefined))
      .find((name) => name !== undefined);
    if (writer !== undefined) Object.assign(each, { writer });
  }
  return candidates;
}

/**
 * Adds to each conflicting value its history, such as the writes that set it. A write that leaves the conflict open
 * needs this to store the values again in its new versions (record/carried.ts).
 */
export function markedCandidates(candidates: readonly Candidate[], sides: readonly Side[]): MarkedCandidate[] {
  const origins: Marks[] = [];
  const marked = candidates.toReversed().map((candidate): MarkedCandidate => {
    const holders = holdersOf(candidate, sides);
    const { at, group, version } = holders.at(-1) as Side;
    const marks = boundedMarks(
      holders.flatMap((holder) => holder.group ?? holder),
      ({ at: each }) => marksOfChanges(each),
    );
    let origin = boundedMarks(holders, ({ at: each }) => carriedBy(each.node?.entry)?.origin ?? marksOfChanges(each));
    // Two concurrent edits of one conflicting value may conflict with each other, and so turn it into two. Both then
    // have the same `origin`, the write that first set the value. Each needs its own, or later merges would treat them
    // as one value again.
    if (origins.some((other) => sameMarks(other, origin))) origin = [version.dot];
    origins.push(origin);
    const isEdited = isEditedCandidate(at.node?.entry) || group !== undefined;
    // `parts` has the record entries for the changes inside a conflicting object or list. When the value is stored
    // again, two things can explain such entries to a later merge (`isCarrier` in merge-path.ts). Either the value was
    // edited while its conflict stayed open, or a writer who saw no conflict has changed it, which ends the conflict.
    //
    // The merge assumes the first only if `marks`, the writes that set or edited the value, differ from `origin`, the
    // writes that set it. So if the two are equal, the entries must be left out, or the conflict would seem to have
    // ended.
    const parts = isEdited && at.node?.children !== undefined && !sameMarks(marks, origin) ? at.node : undefined;
    const { provenance } = at.node?.entry ?? {};
    const isComputed = isJsonNumber(at.value) && holders.some((each) => wasComputed(each.at.node?.entry));
    return { ...candidate, marks, origin, setter: setterOf(candidate, sides), provenance, group, parts, isComputed };
  });
  return marked.reverse();
}

function wasComputed(entry: PathEntry | undefined): boolean {
  return entry !== undefined && (carriedBy(entry)?.isEqual ?? noteOf(entry) > ARRIVED);
}

function holdersOf({ versions }: Candidate, sides: readonly Side[]): Side[] {
  return sides.filter(({ index }) => versions.includes(index));
}

/** The union of the sides' marks. If that is too long, the dots of their versions serve as an upper bound. */
function boundedMarks(sides: readonly Side[], marksOf: (side: Side) => Marks): Marks {
  const marks = unionOf(sides.map(marksOf));
  return marks.length <= CANDIDATE_MARKS_MAX ? marks : unionOf(sides.map(({ version }) => [version.dot]));
}
