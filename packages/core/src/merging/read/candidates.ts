/** The candidates of a question, from the sides that are left at its path. */
import type { TextCodec } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";
import { sameJson, type Json } from "../values/json.js";
import { CANDIDATE_MARKS_MAX, carriedBy, isEditedCandidate, marksOfChanges } from "../record/carried.js";
import { sameMarks, unionOf, type Marks } from "../record/marks.js";
import type { MarkedCandidate } from "../record/record.js";
import { setterOf } from "./setter.js";
import { siteField } from "./settings.js";
import type { Side } from "./merge-path.js";
import type { Candidate } from "../types.js";
import { writersOf } from "../record/writers.js";

/** The oldest first. */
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
  return candidates.sort((a, b) => a.stamp - b.stamp);
}

/** With what a write needs to carry them. */
export function markedCandidates(candidates: readonly Candidate[], sides: readonly Side[]): MarkedCandidate[] {
  const origins: Marks[] = [];
  const marked = candidates.toReversed().map((candidate): MarkedCandidate => {
    const holders = holdersOf(candidate, sides);
    const { at, group, version } = holders.at(-1) as Side;
    const marks = bounded(
      holders.flatMap((holder) => holder.group ?? holder),
      ({ at: each }) => marksOfChanges(each),
    );
    let origin = bounded(holders, ({ at: each }) => carriedBy(each.node?.entry)?.origin ?? marksOfChanges(each));
    // Edits of one candidate that are in conflict go on as two candidates.
    if (origins.some((other) => sameMarks(other, origin))) origin = [version.dot];
    origins.push(origin);
    const isEdited = isEditedCandidate(at.node?.entry) || group !== undefined;
    const parts = isEdited && at.node?.children !== undefined ? at.node : undefined;
    const { provenance } = at.node?.entry ?? {};
    return { ...candidate, marks, origin, setter: setterOf(candidate, sides), provenance, group, parts };
  });
  return marked.reverse();
}

function holdersOf({ versions }: Candidate, sides: readonly Side[]): Side[] {
  return sides.filter(({ index }) => versions.includes(index));
}

/** If there are many, the dots of the versions stand for them. */
function bounded(sides: readonly Side[], marksOf: (side: Side) => Marks): Marks {
  const marks = unionOf(sides.map(marksOf));
  return marks.length <= CANDIDATE_MARKS_MAX ? marks : unionOf(sides.map(({ version }) => [version.dot]));
}
