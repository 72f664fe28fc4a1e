/**
 * Chooses which optional details a change record keeps when it has reached its size limit. The details are the earlier
 * values of paths, and the entries of removed paths. If there is space for only two of these three earlier values,
 * which have the same size, the oldest is dropped:
 *
 *     /a   changed by this write   keeps its earlier value
 *     /b   changed yesterday       keeps its earlier value
 *     /c   changed last year       keeps only its marks
 */
import { withLastValue, type Place } from "./forgetting.js";
import { OWN_STAMP } from "./marks.js";
import type { Copy, PathEntry, Kept } from "./record.js";

export interface Detailed extends Place {
  /**
   * The path's entry without its earlier values, which is the minimum to keep when a record is trimmed. `keepDetails`
   * starts from this, and adds the earlier values back if there is space. It is undefined if `keepDetails` has nothing
   * to choose: the path has no entry, carries a conflicting value, or was dropped permanently.
   */
  outline: PathEntry | undefined;
  /** Whether the path was removed. The whole entry of such a path is optional, and is dropped if space is short. */
  isRemoved: boolean;
}

/**
 * The typical sizes of a dot, an entry and a sealed value in an encoded record. Estimates are enough, because the
 * caller measures the result and tries again.
 */
const DOT_BYTES = 3;
const ENTRY_BYTES = 10;
const SEALED_BYTES = 10;

/**
 * For a change record that is too large: chooses which earlier values, and which entries of removed paths, to keep
 * within about `room` bytes, the newest first. `all` has the record's nodes, and the choice is stored in their `entry`
 * and `isDropped`. The last `spare` bytes may be used only for the entries of the write that is being recorded. Returns
 * the estimated bytes used.
 */
export function keepDetails(all: readonly Detailed[], room: number, spare: number): number {
  const choices = [];
  for (const place of all) {
    const full = place.node.entry as PathEntry;
    if (place.outline === undefined || (!place.isRemoved && full.earlier.length === 0)) continue;
    place.entry = place.outline;
    place.isDropped = place.isRemoved;
    choices.push({ place, full, bytes: earlierBytes(full) });
  }
  choices.sort((a, b) => (a.full.stamp === b.full.stamp ? a.bytes - b.bytes : b.full.stamp - a.full.stamp));
  const own = choices.filter(({ full }) => full.stamp === OWN_STAMP);
  const old = choices.slice(own.length);
  const present = old.filter(({ place }) => !place.isRemoved);

  let used = 0;
  const add = (some: typeof own, most: number, form = (full: PathEntry) => full): void => {
    for (const { place, full } of some) {
      if (used >= most) return;
      if (place.entry === full && !place.isDropped) continue;
      const entry = form(full);
      const had = place.isDropped ? -ENTRY_BYTES - place.token.length : earlierBytes(place.entry as PathEntry);
      const more = earlierBytes(entry) - had;
      if (used + more > most) continue;
      used += more;
      place.entry = entry;
      place.isDropped = false;
    }
  };
  add(own, room, withLastValue);
  add(own, room);
  // Now divide the remaining space among the entries of earlier writes. In the first two passes, each gets only its
  // most recent earlier value, and of a sealed value only the digest (`withLastValue`). That is cheap, and lets a merge
  // see whether a concurrent writer without a change record has changed the path. The later passes add the secret
  // shares and the second earlier values, which only let a conflict show its common ancestor.
  add(old, used + (room - spare - used) / 4, withLastValue);
  add(present, used + (room - spare - used) / 2, withLastValue);
  add(present, room - spare);
  add(old, room - spare);
  add(old, room - spare, withLastValue);
  return used;
}

export function earlierBytes({ earlier }: PathEntry): number {
  let bytes = Math.min(1, earlier.length);
  for (const { since, kept } of earlier) bytes += 2 + DOT_BYTES * since.length + keptBytes(kept);
  return bytes;
}

function keptBytes(kept: Kept | Copy): number {
  if (kept.kind === "plain") return 2 + kept.json.length;
  if (kept.kind === "sealed") return SEALED_BYTES + (kept.share?.length ?? 0);
  if (kept.kind === "lines") return kept.lines.reduce((sum, line) => sum + keptBytes(line), 2);
  return kept.kind === "copy" ? 4 : 1;
}
