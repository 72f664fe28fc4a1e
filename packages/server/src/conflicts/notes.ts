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
  /**
   * Until this time, in milliseconds since the epoch, the conflict is left out of the list of open conflicts. Null if
   * nobody has postponed it.
   */
  readonly postponed: number | null;
  readonly assigned: Assigned | null;
  readonly by: string | null;
  /** When the note was written, in milliseconds since the epoch. */
  readonly at: number;
}

/**
 * People's notes on conflicts, which postpone one or assign it to someone. Each is stored under the string that
 * {@link nameOf} gives for the conflict's key.
 */
export type Notes = Readonly<Record<string, Note>>;

const NAME = "notes";
export const NOTES_MAX = 1_000;
/**
 * People's notes on conflicts are all stored in one document. This is how long a deleted note stays in it as an empty
 * one (a tombstone), so that merging with an older sibling of the document does not bring it back.
 */
const REMOVED_MS = 24 * 3_600_000;
/**
 * A person's note on a conflict (which postpones or assigns it) is dropped once it is this old, when the notes are next
 * changed. Otherwise notes would pile up, because one stays when an application resolves its conflict.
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

/**
 * Parses a string that {@link nameOf} has made back into a bucket, a key and perhaps a sort key. Undefined if these are
 * not valid names.
 */
export function namedBy(text: string): Name | undefined {
  const end = text.search(/[ /]/);
  const bucket = text.slice(0, Math.max(0, end));
  const rest = text.slice(end + 1);
  const [[key, sort] = [""]] = text[end] === " " ? (parsed(itemName, Buffer.from(rest)) ?? []) : [[rest]];
  const problem = bucketProblem(bucket) ?? keyProblem(key, sort !== undefined) ?? sortProblem(sort ?? "");
  return problem === undefined ? { bucket, key, sort } : undefined;
}

/**
 * A string by which two notes on the same conflict are compared, to keep the later one. Notes of the same millisecond
 * are ordered by content, so that all nodes keep the same.
 */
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
 * Stores a person's note on a key's conflict, or removes the key's note if `note` neither postpones nor assigns it.
 * Returns false, and stores nothing, if the one document that holds all notes has no room for it.
 */
export async function setNote(keys: NodeKeys, name: Name, note: Note): Promise<boolean> {
  let isTaken = true;
  await changeDocument(keys, NAME, notesKind, {
    ttlSeconds: 0,
    to(notes) {
      const kept = Object.entries(notes).filter(([, each]) => isKept(each, note.at));
      const others = kept.filter(([each]) => each !== nameOf(name));
      const changed = Object.fromEntries([...others, [nameOf(name), note]]);
      // The document with all notes must also fit into the size limit of one stored value, which with long key names
      // allows fewer than `NOTES_MAX` notes.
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
