/** Finds the sides of a merge whose lists or texts have the same identities, and merges those. */
import type { VersionVector } from "../../versions/version-vector.js";
import { carriedBy } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { itemCount, type Provenance } from "../record/provenance.js";
import { leafOf } from "../record/record.js";
import type { PathRule } from "../values/rules.js";
import { contentsOf, provenanceOf, sequenceKind, sequenceOf, type Content } from "./sequence.js";
import { haveOneStart, type VersionSequence } from "./slots.js";
import { mergeSequences } from "./merge-sequences.js";

interface Sided {
  readonly version: { readonly clock: VersionVector };
  readonly at: Cursor;
}

function versionSequenceOf(
  { at, version: { clock } }: Sided,
  contents: () => readonly Content[],
): VersionSequence | undefined {
  const entry = at.node?.children === undefined ? at.node?.entry : undefined;
  const sequence = entry?.provenance && sequenceOf(contents(), entry.provenance);
  return sequence && { ...sequence, clock, marks: at.marks, isCarried: carriedBy(entry) !== undefined };
}

/** Sides that can be merged with each other, with their sequences: at least two, the oldest change first. */
export type SequenceGroup<S> = ReadonlyMap<S, VersionSequence>;

export function sequenceGroups<S extends Sided>(sides: readonly S[], rule: PathRule | undefined): SequenceGroup<S>[] {
  const groups: Map<S, VersionSequence>[] = [];
  for (const side of sides.toSorted((a, b) => a.at.stamp - b.at.stamp)) {
    const { value, isWhole } = side.at;
    const version =
      isWhole || !sequenceKind(value, rule) ? undefined : versionSequenceOf(side, () => contentsOf(value));
    if (version === undefined) continue;
    const group = groups.find((each) => [...each.values()].every((other) => haveOneStart(version, other)));
    if (group?.set(side, version) === undefined) groups.push(new Map([[side, version]]));
  }
  return groups.filter(({ size }) => size > 1);
}

/** One side for each candidate, or only one if the merge is clean. Each keeps the entry of the side whose disputed items it has. */
export function mergedSides<S extends Sided>(
  group: SequenceGroup<S>,
): (S & { readonly group: readonly S[] })[] | undefined {
  const sides = [...group.keys()];
  return mergeSequences([...group.values()], typeof sides[0]?.at.value === "string" ? "text" : "list")?.map(
    (variant) => {
      const holder = sides[variant.holder] as S;
      const node = leafOf({ ...holder.at.entry, provenance: provenanceOf(variant) });
      return { ...holder, at: new Cursor(variant.value, node, holder.at.above), group: sides };
    },
  );
}

/** For a value that all sides have. It is not needed, because equal items have equal places. */
export function provenanceOfEqual(sides: readonly Sided[]): Provenance | undefined {
  const first = sides[0]?.at.node?.entry?.provenance;
  if (first === undefined || itemCount(first) > ITEMS_MAX) return undefined;
  const places = Array.from({ length: itemCount(first) }, (_, at) => ({ key: String(at), value: at }));
  const versions = sides.map((side) => versionSequenceOf(side, () => places));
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

/** No value is at hand to check a faulty record against. */
const ITEMS_MAX = 1 << 20;
