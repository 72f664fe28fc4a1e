/**
 * The conflict inbox: the keys with several versions, and the information that a person needs to resolve one of them.
 */
import { EMPTY_STATE, contentKindOf, conflictStory, live } from "@kvorum/core";
import type {
  ConflictQuery,
  ConflictStory,
  ConflictView,
  ConflictViews,
  ContentKind,
  KeyId,
  Sibling,
} from "@kvorum/core";
import type { Resolution } from "./history.js";
import { readRecord } from "./key-record.js";
import { NodeFailure, type Name, type NodeKeys } from "./node-keys.js";
import { nameOf, readNotes, type Note, type Notes } from "./notes.js";
import { restoredFrom } from "./undo.js";

/** `open`: without conflicts that were postponed. */
export const inboxStates = ["all", "open", "postponed"] as const;
export type InboxState = (typeof inboxStates)[number];

export interface InboxEntry extends ConflictView {
  readonly note: Note | undefined;
}

export interface InboxPage extends ConflictViews {
  readonly conflicts: readonly InboxEntry[];
  /** The number of postponed conflicts that match the query. */
  readonly postponed: number;
}

export async function listInbox(keys: NodeKeys, query: ConflictQuery, state: InboxState): Promise<InboxPage> {
  const notes = await readNotes(keys);
  const list = (asked: ConflictQuery): Promise<ConflictViews> =>
    keys.ask((reply) => keys.node.listConflicts(asked, keys.leftMs(), reply));
  const putOff = postponedKeys(keys, notes);
  const scope = state === "open" ? { except: putOff } : state === "postponed" ? { only: putOff } : {};
  const page = await list({ ...query, ...scope });
  // Counts the conflicts themselves, because a program may have resolved some that still have a note.
  const { cursor: _, ...first } = query;
  const postponed = putOff.length === 0 ? 0 : (await list({ ...first, limit: 1, only: putOff })).total;
  const conflicts = page.conflicts.map((conflict) => ({ ...conflict, note: notes[nameOf(conflict)] }));
  return { ...page, conflicts, postponed };
}

export function postponedKeys(keys: NodeKeys, notes: Notes): readonly KeyId[] {
  const nowMs = keys.nowMs();
  const names = Object.entries(notes).filter(([, { postponed }]) => postponed !== null && postponed > nowMs);
  return names.map(([name]) => {
    const slash = name.indexOf("/");
    return keys.node.keyOf(name.slice(0, slash), name.slice(slash + 1));
  });
}

export interface ShownConflict {
  readonly context: Uint8Array;
  /** An undo has restored the versions. `story` has them as they were first written. */
  readonly restored: boolean;
  readonly story: ConflictStory;
  readonly kind: ContentKind;
  readonly note: Note | undefined;
  readonly resolutions: readonly Resolution[];
}

export async function showConflict(keys: NodeKeys, name: Name): Promise<ShownConflict> {
  const [{ state, context }, record, notes] = await Promise.all([
    keys.read(name),
    unless(readRecord(keys, name), undefined),
    unless(readNotes(keys), {} as Notes),
  ]);
  const story = conflictStory(state, keys.nowMs());
  const originals = await unless(restoredFrom(keys, name, record, story.versions), undefined);
  // If an undo has restored all versions, they are shown with their original writers, times and reason.
  return {
    context,
    restored: originals !== undefined,
    story: originals === undefined ? story : storyOf(originals, keys.nowMs()),
    kind: contentKindOf(live(state, keys.nowMs()), keys.primitives.text),
    note: notes[nameOf(name)],
    resolutions: record?.resolutions ?? [],
  };
}

function storyOf(siblings: readonly Sibling[], nowMs: number): ConflictStory {
  const [first = EMPTY_STATE, ...others] = siblings.map((sibling) => ({ siblings: [sibling], vector: sibling.clock }));
  const vector = others.reduce((seen, each) => seen.union(each.vector), first.vector);
  return conflictStory({ siblings, vector }, nowMs);
}

/** If the notes and the history can't be read, the versions are still shown and can be resolved. */
async function unless<T>(answer: Promise<T>, otherwise: T): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof NodeFailure) return otherwise;
    throw error;
  }
}
