/**
 * Brings each moved element to the same position in all versions, so that the rest of the merge sees only insertions,
 * replacements and removals. Ada moves `c` to the front, while Bob changes it:
 *
 *     Ada   c a b           c a b
 *     Bob     a b C    →    C a b
 *
 * If two writers have moved the same element, one of the two positions wins, and the element is not duplicated. A swap
 * with a neighbor loses against a longer move, because its writer may have meant to move the neighbor.
 */
import { coversAll } from "../record/marks.js";
import { tagOf, weightOf } from "../record/provenance.js";
import { idOf, insertionOf, isMoved, type Item, type VersionSequence } from "./sequence.js";

/** A moved element as one version has it. `version` is that version's index in the merge. */
interface Placed {
  readonly item: Item;
  /** Identifies the element's position in this version, by the write that inserted or moved it there (see `idOf`). */
  readonly id: string;
  readonly version: number;
}

/**
 * For each version, its items by their identities (see `idOf`). A move gives an element a new identity, so each moved
 * element is listed in all versions under the identity of the position that wins the merge.
 */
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

/**
 * Finds the elements that some version has moved and that several versions have, and returns the items of each.
 * Elements are matched by their tag, a hash that survives moves. A tag that occurs twice in one version is ambiguous,
 * and is ignored.
 */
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

/**
 * Chooses the position of a list element that the versions have in different places. A position loses if another
 * version has seen it and has the element elsewhere, because that version has moved it since. Among the others, the
 * position that was reached by more moves wins (see {@link weightOf}). The lowest identity breaks a tie, so every merge
 * makes the same choice.
 */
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
