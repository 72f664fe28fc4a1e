/**
 * Tells whether equal values stand for different changes, by the notes in their records (record/notes.ts, I1700).
 *
 *     ancestor   { "seats": 10, "bill": [],       "state": "open" }
 *     Ada        { "seats": 9,  "bill": ["beer"], "state": "paid" }   by an update
 *     Bob        { "seats": 9,  "bill": ["beer"], "state": "paid" }   by an update
 *
 * The bill gets two beers, and /seats is a conflict between 9 and 9. Both have assigned "paid", so they agree on that.
 */
import { formatDot } from "../../versions/actor.js";
import { isBirth } from "../record/births.js";
import { carriedBy } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { ARRIVED, noteOf, PLACED, UNNAMED } from "../record/notes.js";
import { coversAll, type Marks } from "../record/marks.js";
import { tagOf } from "../record/provenance.js";
import { eachEntry, type ChangeNode, type PathEntry } from "../record/record.js";
import { hasCounter } from "../sequences/groups.js";
import { isJsonList, isJsonNumber, sameJson, type Json } from "../values/json.js";
import { asksAbout } from "../values/rules.js";
import type { Level, MergePath, Side } from "./merge-path.js";

/** Whether a side has a note, at or below its path, on a change that another side has not seen. */
export function mayHideChanges(sides: readonly Side[]): boolean {
  return sides.some(({ at }) => isNoted(at.entry, sides) || hasNotes(at.node, sides));
}

/**
 * Returns a test for the members or elements, by their tokens, that the merge must look into even if they are equal in
 * all sides. Undefined if there are none. `levels` has the parts of each side.
 */
export function partsInDoubt(
  sides: readonly Side[],
  levels: readonly Level[],
): ((token: string) => boolean) | undefined {
  if (levels.some(({ at }) => noteOf(at.entry) > ARRIVED && !isSeen(at.entry.marks, sides))) return () => true;
  const tokens = new Set<string>();
  for (const [place, { at }] of levels.entries()) {
    const { clock } = (sides[place] as Side).version;
    at.node?.children?.forEach((child, token) => {
      const hasChanged = (other: Level): boolean =>
        !coversAll(clock, new Cursor({}, other.at.node?.children?.get(token), other.above).marks);
      if (hasNotes(child, sides) && levels.some(hasChanged)) tokens.add(token);
    });
  }
  return tokens.size === 0 ? undefined : (token) => tokens.has(token);
}

/**
 * For sides with equal values that cannot be merged any further: groups them by the changes that they stand for. There
 * are several groups only if keeping the value would lose a change, and each is then a value of the conflict.
 */
export function byChanges(path: MergePath, sides: readonly Side[]): Side[][] {
  const groups = new Map<string, Side[]>();
  const changes = sides.map((side) => (asksAbout(path.trail.rules.rule) ? changesOf(path, side, sides) : []));
  const isNoteKnown = changes.some(({ length }) => length > 0);
  // A save that may be a resend is in conflict with the version that it may repeat (write/repeated-creations.ts).
  const mayBeRepeated = path.way === undefined && sides.some(({ at }) => carriedBy(at.node?.entry)?.isEqual);
  for (const [place, side] of sides.entries()) {
    const own = changes[place] as string[];
    const isInDoubt =
      own.length === 0 && (mayBeRepeated || hasCounted(path, side, sides) || (isNoteKnown && hasLostNote(side, sides)));
    const name = isInDoubt ? dotsOf(side.at.marks) : own.join();
    groups.set(name, [...(groups.get(name) ?? []), side]);
  }
  const assigning = groups.get("") ?? [];
  groups.delete("");
  const [first = [], ...others] = groups.values();
  return [[...assigning, ...first], ...others];
}

/**
 * Whether the side has changed or created a list of counters that is merged as one value, such as `[1, 0]` under the rule
 * `sum`, and some other side has not seen that. Two such changes are two votes, even if their results are equal (I2653).
 */
export function hasCounted({ trail }: MergePath, { at: { value, entry } }: Side, sides: readonly Side[]): boolean {
  if (!isJsonList(value) || entry.provenance !== undefined || !trail.rules.has("sum")) return false;
  const counts = (element: Json): boolean => !sameJson(element, 0) && hasCounter(element, trail.rules.below("*"));
  const isChange = entry.isExact && entry.earlier[0]?.kept.kind !== "open";
  return isChange && !isSeen(entry.marks, sides) && value.some(counts);
}

/** Names the additions and computations behind a side's value that some other side has not seen. */
function changesOf({ way }: MergePath, { at: { value, entry, node } }: Side, sides: readonly Side[]): string[] {
  const carried = carriedBy(node?.entry);
  if (carried?.isEqual === true) return [dotsOf(carried.origin)];
  const nameOf = (name: number, marks: Marks): string => (name === UNNAMED ? dotsOf(marks) : String(name));
  const runs = isJsonList(value) ? node?.entry?.provenance?.runs : undefined;
  if (runs !== undefined) {
    return runs.flatMap((run) => {
      if (run.computedBy !== 0 && !isSeen(run.changed, sides)) return nameOf(run.computedBy, run.changed);
      return run.source === PLACED && !isSeen(run.firstBorn ?? run.born, sides) ? `+${tagOf(run)}` : [];
    });
  }
  const note = noteOf(entry);
  if (note <= ARRIVED || isSeen(entry.marks, sides)) return [];
  // A part of a new value has the note of the whole. It holds only for what may have been counted up from nothing.
  const isCount = isJsonList(value) ? value.some(isJsonNumber) : isJsonNumber(value) && !sameJson(value, 0);
  const isId = way?.parent.way?.shape === `=${way?.key}`;
  const isOwn = node?.entry !== undefined && entry.earlier[0]?.kept.kind !== "absent";
  return isOwn || (isCount && !isId) ? [nameOf(note, entry.marks)] : [];
}

/**
 * Whether the side has changed the value, and its record may have dropped a note about that. A note goes with the earlier
 * value, when the record is full or when a merge joins two entries.
 */
function hasLostNote({ at: { node } }: Side, sides: readonly Side[]): boolean {
  const entry = node?.entry;
  if (entry === undefined || (entry.tally ?? entry.provenance) !== undefined) return false;
  return !isSeen(entry.marks, sides) && entry.earlier.every(({ kept }) => isBirth(kept));
}

function hasNotes(node: ChangeNode | undefined, sides: readonly Side[]): boolean {
  let isFound = false;
  eachEntry(node, (entry) => (isFound ||= isNoted(entry, sides)));
  return isFound;
}

function isNoted(entry: PathEntry, sides: readonly Side[]): boolean {
  if (isSeen(entry.marks, sides)) return false;
  if (noteOf(entry) !== 0 || carriedBy(entry)?.isEqual === true) return true;
  return entry.provenance?.runs.some(({ source, computedBy }) => source + computedBy > 0) === true;
}

function isSeen(marks: Marks, sides: readonly Side[]): boolean {
  return sides.every(({ version }) => coversAll(version.clock, marks));
}

function dotsOf(marks: Marks): string {
  return marks.map(formatDot).join();
}
