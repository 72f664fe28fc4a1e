/**
 * A write that resolves a conflict by keeping an element which a rival has removed *revives* it: the element gets a new
 * identity, but keeps its tag (disputes.ts). A concurrent edit of the element still has the old identity:
 *
 *     Ada   keeps "milk", under a new identity
 *     Bob   changes it to "oat milk", under the old one
 *
 * Merged by identities, that would be an insertion beside an edit, and the list would have the element twice. So this
 * file gives both one identity, which makes them a conflict about one element (I2721).
 */
import { coversAll } from "../record/marks.js";
import { tagOf } from "../record/provenance.js";
import { groupedBy, idOf, isMoved, type Item, type VersionSequence } from "./sequence.js";
import { knows, sinceOf } from "./slots.js";

interface Held {
  readonly item: Item;
  readonly version: VersionSequence;
}

export function withRevivalsJoined(versions: readonly VersionSequence[]): readonly VersionSequence[] {
  const changed = versions.flatMap((version) =>
    version.items.slice(0, -1).flatMap((item) => (item.changed.length > 0 ? { item, version } : [])),
  );
  const renamed = new Map<Item, Item>();
  for (const all of groupedBy(changed, ({ item }) => tagOf(item)).values()) {
    // moves.ts joins the copies of a moved element. A tag that one version has twice is ambiguous.
    if (all.some(({ item }) => isMoved(item)) || new Set(all.map(({ version }) => version)).size < all.length) continue;
    // The lowest identity wins, so that every merge makes the same choice.
    const [kept] = all
      .filter((one) => all.some((other) => hasMissedEdit(other, one)))
      .sort((a, b) => (idOf(a.item) < idOf(b.item) ? -1 : 1));
    if (kept === undefined) continue;
    const { born, index, name, firstBorn } = kept.item;
    for (const { item, version } of all)
      if (knows(version, kept.item, kept.version)) renamed.set(item, { ...item, born, index, name, firstBorn });
  }
  if (renamed.size === 0) return versions;
  return versions.map((version) => ({ ...version, items: version.items.map((item) => renamed.get(item) ?? item) }));
}

/** Whether the first version has given the element another identity, without seeing an edit that `edited` has. */
function hasMissedEdit({ item, version }: Held, edited: Held): boolean {
  if (idOf(item) === idOf(edited.item) || !knows(version, edited.item, edited.version)) return false;
  return !coversAll(version.clock, sinceOf(edited.item, edited.version));
}
