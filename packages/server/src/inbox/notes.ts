/** Conflicts that a person has postponed or assigned to another: one document for the whole cluster. */
import { bucketProblem, keyProblem } from "@kvorum/core";
import { z } from "zod";
import type { Name, NodeKeys } from "./node-keys.js";
import { changeDocument, readDocument, type DocumentKind } from "./system-documents.js";

export interface Assigned {
  readonly to: string;
  readonly note: string;
}

export interface Note {
  /** The conflict is postponed until this time, in milliseconds since the epoch. */
  readonly postponed: number | null;
  readonly assigned: Assigned | null;
  readonly by: string | null;
  /** Milliseconds since the epoch. */
  readonly at: number;
}

/** By `bucket/key`. */
export type Notes = Readonly<Record<string, Note>>;

const NAME = "notes";
export const NOTES_MAX = 1_000;
/** A deleted note is remembered for this time, so that an older sibling of the document does not bring it back. */
const REMOVED_MS = 24 * 3_600_000;
/** A program may have resolved the conflict. Then its note is no longer needed. */
const NOTE_MS = 90 * 24 * 3_600_000;

const notesKind: DocumentKind<Notes> = {
  empty: {},
  schema: z.record(
    z.string().refine(isNameOfKey),
    z.looseObject({
      postponed: z.number().nullable(),
      assigned: z.looseObject({ to: z.string(), note: z.string() }).nullable(),
      ...{ by: z.string().nullable(), at: z.number() },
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

function isNameOfKey(name: string): boolean {
  const slash = name.indexOf("/");
  const [bucket, key] = [name.slice(0, slash), name.slice(slash + 1)];
  return slash > 0 && bucketProblem(bucket) === undefined && keyProblem(key) === undefined;
}

/** Orders notes by time, and those of the same millisecond by content. */
function orderOf(note: Note): string {
  return `${String(note.at).padStart(16, "0")} ${JSON.stringify(note)}`;
}

export function isEmptyNote({ postponed, assigned }: Note): boolean {
  return postponed === null && assigned === null;
}

export function nameOf({ bucket, key }: Name): string {
  return `${bucket}/${key}`;
}

export async function readNotes(keys: NodeKeys): Promise<Notes> {
  return (await readDocument(keys, NAME, notesKind)).value;
}

/** Returns false if there are too many notes already. */
export async function setNote(keys: NodeKeys, name: Name, note: Note): Promise<boolean> {
  let isTaken = true;
  await changeDocument(keys, NAME, notesKind, {
    ttlSeconds: 0,
    to(notes) {
      const kept = Object.entries(notes).filter(([, each]) => isKept(each, note.at));
      const others = kept.filter(([each]) => each !== nameOf(name));
      isTaken = isEmptyNote(note) || others.length < NOTES_MAX;
      const isNew = !isEmptyNote(note) || others.length < kept.length;
      return isTaken && isNew ? Object.fromEntries([...others, [nameOf(name), note]]) : notes;
    },
  });
  return isTaken;
}

function isKept(note: Note, nowMs: number): boolean {
  return nowMs - note.at < (isEmptyNote(note) ? REMOVED_MS : NOTE_MS);
}
