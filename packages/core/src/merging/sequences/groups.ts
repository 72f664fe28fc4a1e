/**
 * Divides the sides of a merge into groups whose lists or texts can be merged item by item, and merges each group. That
 * requires all sides of a group to give the same item the same identity.
 *
 * A list or a text may already have items when a write first gives it a provenance. Those items are identified only by
 * their index at that moment. So two sides agree on the identities if their lists or texts had the same value when they
 * got their provenances.
 */
import type { VersionVector } from "../../versions/version-vector.js";
import { carriedBy, carriesAny } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { isDerivation } from "../record/derivations.js";
import { insertersOf } from "../record/inserters.js";
import { coversAll } from "../record/marks.js";
import { itemCount, type Provenance } from "../record/provenance.js";
import { boundOf, leafOf } from "../record/record.js";
import type { Trail } from "../record/trail.js";
import type { MergeVersion } from "../types.js";
import { isJsonList, isJsonNumber, isJsonObject, type Json } from "../values/json.js";
import { isKeyedRule, type PathRule, type RulesAt } from "../values/rules.js";
import { isDated, withOneStart } from "./aligning.js";
import { lacksRestoredItem } from "./duplicates.js";
import { sequenceOfElements } from "./keyed-lists.js";
import { mergeSequences } from "./merge-sequences.js";
import { contentsOf, provenanceOf, sequenceKind, sequenceOf } from "./sequence.js";
import type { Content, Sequence, VersionSequence } from "./sequence.js";
import { haveOneStart } from "./slots.js";

interface Sided {
  readonly version: { readonly clock: VersionVector };
  readonly at: Cursor;
}

/**
 * At least two sides whose lists or texts can be merged with each other item by item, each with its items. The side
 * with the oldest change comes first.
 */
export type SequenceGroup<S> = ReadonlyMap<S, VersionSequence>;

export function sequenceGroups<S extends Sided>(
  sides: readonly S[],
  trail: Trail,
  rule: PathRule | undefined,
): SequenceGroup<S>[] {
  const sorted = sides
    .filter(({ at }) => !at.isWhole && sequenceKind(at.value, rule) !== undefined)
    .sort((a, b) => a.at.stamp - b.at.stamp);
  const groups: Map<S, VersionSequence>[] = [];
  for (const side of sorted) {
    const sequence = recordedSequenceOf(side, () => contentsOf(side.at.value));
    if (sequence === undefined || (isKeyedRule(rule) && sequence.revision === 1)) continue;
    const fits = (other: VersionSequence): boolean =>
      haveOneStart(sequence, other) && !lacksRestoredItem([sequence, other]);
    const group = groups.find((each) => [...each.values()].every(fits));
    if (group?.set(side, sequence) === undefined) groups.push(new Map([[side, sequence]]));
  }
  return (rule === "text" ? groups : withDatedInOne(groups, sorted, trail)).filter(({ size }) => size > 1);
}

/**
 * Joins groups of sides whose lists could not otherwise be merged with each other element by element.
 *
 * A list with ids gets a provenance when a write first repeats an id. The elements that it already has are then
 * identified by their index at that moment. Within each of `groups`, the sides got their provenances from the same
 * list, so these indexes agree. Between groups they do not.
 *
 * But a provenance may also say which write inserted each of those older elements. Elements can then be matched across
 * groups by their id and that write (aligning.ts), so such groups are joined into one. A side whose list still has
 * unique ids can join too. It has no provenance, but the change record's entries for its elements name the inserting
 * writes. The other groups are returned unchanged.
 */
function withDatedInOne<S extends Sided>(
  groups: readonly SequenceGroup<S>[],
  sorted: readonly S[],
  trail: Trail,
): readonly SequenceGroup<S>[] {
  const dated = groups.filter((group) => group.size < sorted.length && [...group.values()].every(isDated));
  if (dated.length === 0) return groups;
  const members = sorted.flatMap((side) => {
    const group = groups.find((each) => each.has(side));
    if (group !== undefined) return dated.includes(group) ? { side, sequence: group.get(side) as VersionSequence } : [];
    const staysApart = carriedBy(side.at.node?.entry) || hasNewIds(side, sorted) || mayHideConflict(side, sorted);
    const keyed = staysApart ? undefined : sequenceOfElements(trail, side.at);
    return keyed ? { side, sequence: ofVersion(keyed, side) } : [];
  });
  const sequences = members.map(({ sequence }) => sequence);
  if (members.length === dated[0]?.size || lacksRestoredItem(sequences)) return groups;
  const aligned = withOneStart(sequences, trail.rules.rule)?.map((each, at) => [members[at]?.side as S, each] as const);
  return aligned === undefined ? groups : [...groups.filter((group) => !dated.includes(group)), new Map(aligned)];
}

/**
 * Whether a client's schema has filled in an id field, as a default or by a migration, in the elements of this side's
 * list, in a write that some other side has not seen. The other side's elements have no such ids, so the two lists
 * cannot be matched by id.
 */
function hasNewIds({ at }: Sided, all: readonly Sided[]): boolean {
  return isDerivation(at.node?.entry) && all.some(({ version }) => !coversAll(version.clock, at.entry.marks));
}

/**
 * Whether the list has an open conflict, and the side's record does not tell what its writer has changed, as after a
 * forgotten read. The side would seem to have removed the elements that only other conflicting values have (I622).
 */
function mayHideConflict({ at }: Sided, all: readonly Sided[]): boolean {
  const isUnrecorded = at.node?.children === undefined && at.entry.isExact !== true;
  return isUnrecorded && all.some((side) => carriedBy(side.at.node?.entry) !== undefined);
}

function recordedSequenceOf(side: Sided, contents: () => readonly Content[]): VersionSequence | undefined {
  const { node } = side.at;
  const provenance = node?.children === undefined ? node?.entry?.provenance : undefined;
  const sequence = provenance && sequenceOf(contents(), provenance);
  return sequence && ofVersion(sequence, side);
}

function ofVersion(sequence: Sequence, { at, version: { clock } }: Sided): VersionSequence {
  return { ...sequence, clock, marks: at.marks, isCarried: carriesAny(at) };
}

/**
 * Merges the lists or texts of a group of sides item by item. Returns one side if there is no conflict, and otherwise
 * one side for each conflicting value. Each such value takes its disputed items from one original side, and inherits
 * that side's entry in the change record. Undefined if the group cannot be merged by items.
 */
export function mergedSides<S extends Sided & { readonly version: MergeVersion }>(
  group: SequenceGroup<S>,
  { rules, hashing }: Trail,
): (S & { readonly group: readonly S[] })[] | undefined {
  const sides = [...group.keys()];
  const kind = typeof sides[0]?.at.value === "string" ? "text" : "list";
  const isCounting = rules.has("sum") ? (element: Json) => hasCounter(element, rules.below("*")) : undefined;
  const versions = Array.from(group, ([{ version }, sequence]) =>
    kind === "list" ? { ...sequence, inserters: insertersOf(version, hashing.text) } : sequence,
  );
  return mergeSequences(versions, kind, isCounting)?.map((variant) => {
    const holder = sides[variant.holder] as S;
    const { node, entry, marks, stamp, above } = holder.at;
    const own = node?.children === undefined ? entry : boundOf(marks, marks, stamp);
    const provenance = variant.isRivalOrder === true ? undefined : provenanceOf(variant);
    const at = new Cursor(variant.value, leafOf({ ...own, provenance }), above);
    return { ...holder, at, group: sides };
  });
}

export function hasCounter(value: Json, rules: RulesAt): boolean {
  if (isJsonNumber(value)) return rules.rule === "sum";
  const parts = isJsonList(value) || isJsonObject(value) ? Object.entries<Json>(value as never) : [];
  return parts.some(([name, part]) => hasCounter(part, rules.below(name)));
}

/**
 * Merges the provenances of a list or a text that has the same value in all sides. The caller does not have that value.
 * It is not needed, because the items at one index are equal in all sides, so the indexes can stand in for their
 * contents. Undefined if merging by the provenances gives a conflict, or another number of items.
 */
export function provenanceOfEqual(sides: readonly Sided[]): Provenance | undefined {
  const first = sides[0]?.at.node?.entry?.provenance;
  if (first === undefined || itemCount(first) > ITEMS_MAX) return undefined;
  const places = Array.from({ length: itemCount(first) }, (_, at) => ({ key: String(at), value: at }));
  const versions = sides.map((side) => recordedSequenceOf(side, () => places));
  if (!versions.every((version) => version !== undefined && haveOneStart(version, versions[0] as VersionSequence)))
    return undefined;
  const [only, other] = mergeSequences(versions as VersionSequence[], "list") ?? [];
  if (only?.items.length !== places.length || other !== undefined) return undefined;
  return provenanceOf({
    ...only,
    lineEnds: first.lineEnds,
    items: only.items.toSorted((a, b) => Number(a.key) - Number(b.key)),
  });
}

/**
 * The most items for which {@link provenanceOfEqual} merges provenances. That function creates an object for each item.
 * It reads the number of items from the change record, and does not have the list or text itself to check that number.
 * Without a limit, a faulty record could make it fill the memory.
 */
const ITEMS_MAX = 1 << 20;
