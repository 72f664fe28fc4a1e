/**
 * A version's *lineage* names the write that created its document. Every edit inherits it, so it tells a document from
 * an earlier one that had the same key (decision 122):
 *
 *     A1   creates { "who": "ada" }   lineage A1
 *     A2   sets "paid"                lineage A1
 *     A3   deletes the document
 *     A4   creates { "who": "eve" }   lineage A4
 *
 * A lineage has only dots, so it tells a reader nothing of an earlier value. The root's entry normally shows it. A
 * record in which that entry has changed states it in the annex.
 */
import { COPIED_INSTANCE } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import type { MergeVersion } from "../types.js";
import { birthOf } from "./births.js";
import { MARKS_MAX, OWN, sameMarks, unionOf, type Marks } from "./marks.js";
import type { ChangeNode, Lineage } from "./record.js";

/** The lineage of a document that the write which is being recorded creates. */
export const CREATED: Lineage = { births: OWN, isRevived: false };
/** The same, for a save that brings back a document which has expired since its read. */
export const REVIVED: Lineage = { births: OWN, isRevived: true };

/** The lineage that a record shows or states. Undefined if it is not known. */
export function lineageIn({ lineage, entry }: ChangeNode): Lineage | undefined {
  if (lineage !== undefined || entry === undefined) return lineage;
  const births = entry.isExact && entry.earlier[0]?.kept.kind === "absent" ? entry.marks : birthOf(entry);
  // The history of an imported version has made-up dots, which do not tell whether the import has created anything.
  if (!births?.length || births.some(({ actor }) => actor.instance === COPIED_INSTANCE)) return undefined;
  return { births, isRevived: false };
}

/** Makes the record `root` state this lineage, unless its entry shows it already. */
export function stateLineage(root: ChangeNode, lineage: Lineage | undefined): void {
  root.lineage = undefined;
  const shown = lineageIn(root);
  if (shown === undefined || lineage?.isRevived === true || !sameMarks(shown.births, lineage?.births ?? shown.births))
    root.lineage = lineage;
}

/**
 * The lineage of each of a key's versions, whose records are `roots`. A version whose record does not tell belongs to
 * the documents of the other versions that its writer had seen.
 */
export function lineagesOf(versions: readonly MergeVersion[], roots: readonly ChangeNode[]): (Lineage | undefined)[] {
  const stated = roots.map(lineageIn);
  const seenBy = (clock: VersionVector): Lineage | undefined => {
    const all = joinedLineage(stated.filter((each) => knows(clock, each)));
    // Another version may have merged that document with concurrent creations, which this writer has not seen.
    return all && { births: all.births.filter((dot) => clock.covers(dot)), isRevived: all.isRevived };
  };
  return versions.map(({ clock }, at) => stated[at] ?? seenBy(clock));
}

/** The lineage of a merge. Documents that were created concurrently have become one, which has the births of all. */
export function joinedLineage(all: readonly (Lineage | undefined)[]): Lineage | undefined {
  if (all.length <= 1 || all.includes(undefined)) return all.length === 1 ? all[0] : undefined;
  const births = unionOf((all as Lineage[]).map((each) => each.births));
  return births.length > MARKS_MAX ? undefined : { births, isRevived: all.every((each) => each?.isRevived) };
}

/** Whether the reader or writer with this clock has seen the document. */
export function knows(clock: VersionVector, lineage: Lineage | undefined): boolean {
  return lineage !== undefined && coversAny(clock, lineage.births);
}

export function coversAny(clock: VersionVector, marks: Marks): boolean {
  return marks.some((dot) => clock.covers(dot));
}
