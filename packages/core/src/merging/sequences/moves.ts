/**
 * Brings each moved element into one place in all versions, so that the rest of the merge sees only insertions, replacements
 * and removals. Ada moves `c` to the front, while Bob changes it:
 *
 *     Ada   c a b           c a b
 *     Bob     a b C    →    C a b
 *
 * If two writers have moved one element, one of the two places is taken, and the element stays one. The writer
 * that has moved it less gives way, because one that has exchanged it with a neighbour may have moved the neighbour.
 */
import { coversAll } from "../record/marks.js";
import { tagOf, weightOf } from "../record/provenance.js";
import { idOf, insertionOf, isMoved, type Item, type VersionSequence } from "./sequence.js";

/** An element's item in one version. */
interface Placed {
  readonly item: Item;
  /** The identity of its place there. */
  readonly id: string;
  readonly version: number;
}

/** For each version, its items by the identities of the places that they have in the merge. */
export function itemsByPlace(versions: readonly VersionSequence[]): Map<string, Item>[] {
  const byPlace = versions.map(({ items }) => new Map(items.map((item) => [idOf(item), item])));
  for (const all of movedElements(versions)) {
    const chosen = lastPlaceOf(all, versions);
    const { born, index, name } = chosen.item;
    for (const { item, id, version } of all) {
      if (id === chosen.id) continue;
      byPlace[version]?.delete(id);
      byPlace[version]?.set(chosen.id, { ...item, born, index, name, firstBorn: insertionOf(item) });
    }
  }
  return byPlace;
}

/** Those that several versions have. A tag that one version has twice names no element. */
function movedElements(versions: readonly VersionSequence[]): Placed[][] {
  const byTag = new Map(
    versions.flatMap(({ items }) => items.filter(isMoved).map((item) => [tagOf(item), [] as Placed[]])),
  );
  if (byTag.size === 0) return [];
  for (const [version, { items }] of versions.entries())
    for (const item of items.slice(0, -1)) byTag.get(tagOf(item))?.push({ item, id: idOf(item), version });
  return [...byTag.values()].filter(
    (all) => all.length > 1 && new Set(all.map(({ version }) => version)).size === all.length,
  );
}

/** A place is out of date if a version has seen it, and has the element elsewhere. All merges take the same of the others. */
function lastPlaceOf(all: readonly Placed[], versions: readonly VersionSequence[]): Placed {
  const isLeft = ({ item, id }: Placed): boolean =>
    all.some((other) => other.id !== id && coversAll((versions[other.version] as VersionSequence).clock, item.born));
  const isBetter = (a: Placed, b: Placed): boolean =>
    (Number(isLeft(b)) - Number(isLeft(a)) ||
      Number(isMoved(a.item)) - Number(isMoved(b.item)) ||
      weightOf(a.item) - weightOf(b.item) ||
      Number(a.id < b.id)) > 0;
  return all.reduce((best, each) => (each.id !== best.id && isBetter(each, best) ? each : best));
}
