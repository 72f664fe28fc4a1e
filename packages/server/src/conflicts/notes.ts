/**
 * The notes that say which conflicts a person has postponed, or assigned to someone. All notes of the cluster are in
 * one document.
 */
import { bucketProblem, keyProblem, limits, sortProblem } from "@kvorum/core";
import { z } from "zod";
import { nameOf, type Name, type NodeKeys } from "./node-keys.js";
import { changeDocument, parsed, readDocument, type DocumentKind } from "./system-documents.js";

export interface Assigned {
  readonly to: string;
  readonly note: string;
}

export interface Note {
  /** The conflict is postponed until this time, in milliseconds since the epoch. */
  readonly postponed: number | null;
  readonly assigned: Assigned | null;
  readonly by: string | null;
  /** When the note was written, in milliseconds since the epoch. */
  readonly at: number;
}

/** All notes, by the string that {@link nameOf} gives for their key. */
export type Notes = Readonly<Record<string, Note>>;

const NAME = "notes";
export const NOTES_MAX = 1_000;
/**
 * For how long a deleted note stays as an empty one (a tombstone), so that merging with an older sibling of the
 * document does not bring it back.
 */
const REMOVED_MS = 24 * 3_600_000;
/**
 * A note is dropped after this time. An application may have resolved its conflict, and that does not remove the note.
 */
const NOTE_MS = 90 * 24 * 3_600_000;

const notesKind: DocumentKind<Notes> = {
  empty: {},
  schema: z.record(
    z.string().refine((name) => namedBy(name) !== undefined),
    z.looseObject({
      postponed: z.number().nullable(),
      assigned: z.looseObject({ to: z.string(), note: z.string() }).nullable(),
      by: z.string().nullable(),
      at: z.number(),
    }),
  ),
  merge(a, b) {
    const merged = new Map(Object.entries(a));
    for (const [name, note] of Object.entries(b)) {
      const known = merged.get(name);
      if (known === undefined || orderOf(note) > orderOf(known)) merged.set(name, note);
    }
    return Object.fromEntries([...merged].sort(([x], [y]) => (x < y ? -1 : 1)));
  },
};

const itemName = z.tuple([z.string(), z.string()]);

/** The reverse of {@link nameOf}; undefined if the text names no key. */
export function namedBy(text: string): Name | undefined {
  const end = text.search(/[ /]/);
  const bucket = text.slice(0, Math.max(0, end));
  const rest = text.slice(end + 1);
  const [[key, sort] = [""]] = text[end] === " " ? (parsed(itemName, Buffer.from(rest)) ?? []) : [[rest]];
  const problem = bucketProblem(bucket) ?? keyProblem(key, sort !== undefined) ?? sortProblem(sort ?? "");
  return problem === undefined ? { bucket, key, sort } : undefined;
}

/** Orders notes by time, and those of the same millisecond by content. */
function orderOf(note: Note): string {
  return `${String(note.at).padStart(16, "0")} ${JSON.stringify(note)}`;
}

export function isEmptyNote({ postponed, assigned }: Note): boolean {
  return postponed === null && assigned === null;
}

export async function readNotes(keys: NodeKeys): Promise<Notes> {
  return (await readDocument(keys, NAME, notesKind)).value;
}

/**
 * Stores a key's note, or removes it if `note` is empty. Returns false, and stores nothing, if there are too many notes
 * already.
 */
export async function setNote(keys: NodeKeys, name: Name, note: Note): Promise<boolean> {
  let isTaken = true;
  await changeDocument(keys, NAME, notesKind, {
    ttlSeconds: 0,
    to(notes) {
      const kept = Object.entries(notes).filter(([, each]) => isKept(each, note.at));
      const others = kept.filter(([each]) => each !== nameOf(name));
      const changed = Object.fromEntries([...others, [nameOf(name), note]]);
      // The document must also fit into one value, which with long key names allows fewer than `NOTES_MAX` notes.
      const fits = others.length < NOTES_MAX && Buffer.byteLength(JSON.stringify(changed)) <= limits.valueBytesMax;
      isTaken = isEmptyNote(note) || fits;
      const isNew = !isEmptyNote(note) || others.length < kept.length;
      return isTaken && isNew ? changed : notes;
    },
  });
  return isTaken;
}

function isKept(note: Note, nowMs: number): boolean {
  return nowMs - note.at < (isEmptyNote(note) ? REMOVED_MS : NOTE_MS);
}
