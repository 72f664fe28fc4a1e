/**
 * What a record says about the meaning of a change, where the values alone do not tell (decision 110). Two writers that
 * assign the same value agree. Two that each append a beer, or each take 1 from 10, also write equal values, but have
 * made two changes. So a record notes three kinds of change, and a change without a note is an assignment:
 *
 * - An *addition* inserts an element into a list without ids.
 * - A *computation* derives the new value from the old one, as an update does that changes a number.
 * - An *arrival* inserts an element that the same write has taken out of another list.
 *
 * The notes of a list's elements are in its provenance. The note of any other value is a number in its entry, in the
 * field `at` of the newest earlier value, which is otherwise used only for removals and for carried values.
 */
import { u32At } from "../../base/bytes.js";
import type { PathEntry } from "./record.js";

/** The `source` of an element that a write has added, or has moved within its list. Higher numbers are arrivals. */
export const PLACED = 1;
/** The note of an element with an id that has arrived from another list. Higher numbers name a computation. */
export const ARRIVED = 1;
/** Stands for a computation by a write without an idempotency key. It cannot be a retry of any other. */
export const UNNAMED = 2;

/**
 * An element with an id that a write has assigned has no note. Its entry has the write's name plus this number instead,
 * which is above every name of a computation.
 */
const INSERTED = 2 ** 27;

/** The number by which all attempts of one write note their computations. It fits a varint of 4 bytes. */
export function computationName(writeId: Uint8Array | undefined): number {
  return writeId === undefined ? UNNAMED : nameOfTag(u32At(writeId, 0));
}

/** The {@link computationName name} of the write whose first inserted item has this tag. */
export function nameOfTag(tag: number): number {
  return Math.max(UNNAMED + 1, tag >>> 5);
}

/** The entry's note, or 0 if it has none. */
export function noteOf(entry: PathEntry): number {
  const note = numberIn(entry);
  return note < INSERTED ? note : 0;
}

/** The entry of an inserted element with an id, so that {@link writeNameOf} gives the name of its write. */
export function withWriteName(entry: PathEntry, name: number): PathEntry {
  return numberIn(entry) === 0 ? withNote(entry, INSERTED + name) : entry;
}

/** The {@link computationName name} of the write that has computed or inserted the entry's value, or 0 if it is not known. */
export function writeNameOf(entry: PathEntry): number {
  const name = numberIn(entry) % INSERTED;
  return name > UNNAMED ? name : 0;
}

function numberIn({ isExact, isAbsent, earlier: [last] }: PathEntry): number {
  return isExact && !isAbsent && last?.kept.kind !== "open" ? (last?.at ?? 0) : 0;
}

/** The entry with this note, or without one. An entry that keeps no earlier value has no room for a note. */
export function withNote(entry: PathEntry, note: number | undefined): PathEntry {
  return { ...entry, earlier: entry.earlier.map((each, place) => (place === 0 ? { ...each, at: note } : each)) };
}
