/**
 * The conflict inbox: the keys with several versions, and the information that a person needs to resolve one of them.
 */
import { EMPTY_STATE, PARTIES, contentKindOf, conflictStory, live, withWriters } from "@kvorum/core";
import type {
  ConflictQuery,
  ConflictStory,
  ConflictView,
  ConflictViews,
  ContentKind,
  KeyId,
  Parties,
  Sibling,
} from "@kvorum/core";
import { eachOf } from "./at-once.js";
import { linesOf, type HistoryLine } from "./history.js";
import { readRecord } from "./key-record.js";
import { CARRIED, QUESTIONS, RACED_EDITS, READING, VIEW } from "./computations.js";
import { nameIn, nameOf, type Name, type NodeKeys } from "./node-keys.js";
import { NodeFailure } from "../base/node-failure.js";
import { namedBy, readNotes, type Note, type Notes } from "./notes.js";
import type { ShownValue } from "./reading.js";
import { returnable } from "./shown-state.js";
import { restoredFrom } from "./undo.js";

/**
 * The filters for the list of conflicts. A person can postpone a conflict until a chosen time: `open` leaves those out,
 * and `postponed` lists only those.
 */
export const inboxStates = ["all", "open", "postponed"] as const;
export type InboxState = (typeof inboxStates)[number];

export interface InboxEntry extends ConflictView {
  readonly note: Note | undefined;
  /**
   * How many conflicts remain for a person to resolve after the key's versions are merged automatically. Null if that
   * was not computed, as when the versions cannot be merged or are too large, or the caller may not read them.
   */
  readonly questions?: number | null;
}

export interface InboxPage extends ConflictViews {
  readonly conflicts: readonly InboxEntry[];
  /** The number of keys that match the query, and whose conflict a person has postponed. It covers all pages. */
  readonly postponed: number;
}

export async function listInbox(keys: NodeKeys, query: ConflictQuery, state: InboxState): Promise<InboxPage> {
  const notes = await readNotes(keys);
  const putOff = postponedKeys(keys, notes);
  const scope = state === "open" ? { except: putOff } : state === "postponed" ? { only: putOff } : {};
  const page = await keys.conflicts({ ...query, ...scope });
  // A person postpones a conflict by storing a note on its key. The postponed conflicts are counted by a query, and not
  // by counting those notes, because a note stays when an application resolves the conflict.
  const { cursor: _, ...first } = query;
  const postponed = putOff.length === 0 ? 0 : (await keys.conflicts({ ...first, limit: 1, only: putOff })).total;
  const conflicts = page.conflicts.map((conflict) => ({ ...conflict, note: notes[nameOf(conflict)] }));
  return { ...page, conflicts, postponed };
}

/**
 * The list of keys with conflicts can show, for each key, how many of its paths conflict. That number is left out for a
 * key with a version larger than this, because finding it takes a merge, and one request does that for a whole page of
 * keys.
 */
const LISTED_BYTES_MAX = 64 * 1024;

/**
 * Adds to each listed key the number of conflicts (*questions*) that its merge leaves for a person to resolve. That
 * number is null for a key that is not merged here, such as one that is binary or large, or in a bucket that `mayRead`
 * denies.
 */
export async function withQuestions(
  keys: NodeKeys,
  page: InboxPage,
  mayRead: (bucket: string) => boolean,
): Promise<InboxPage> {
  const count = async (name: Name): Promise<number | null> => {
    const { versions } = conflictStory(name.bucket, (await keys.read(name)).state, keys.nowMs());
    if (versions.some(({ value }) => value.length > LISTED_BYTES_MAX)) return null;
    return keys.compute(QUESTIONS, {
      versions,
      rules: keys.rulesOf(name.bucket),
    });
  };
  const conflicts = await eachOf(page.conflicts, async (entry) => {
    const { bucket, deleted, kind } = entry;
    const isMerged = !deleted && (kind === "json" || kind === "text" || kind === "mixed") && mayRead(bucket);
    return { ...entry, questions: isMerged ? await unless(count(nameIn(entry)), null) : null };
  });
  return { ...page, conflicts };
}

export interface OpenCounts {
  /**
   * The number of keys with several versions, whether or not these merge automatically. A delete that conflicts with a
   * value counts as a version. Keys whose conflict a person has postponed are left out of all these counts.
   */
  readonly conflicts: number;
  /**
   * Of the keys with several versions, `undecided` counts those whose merge is known to leave a conflict that someone
   * must resolve. `unchecked` counts those that the owner which reported them has not tried to merge yet.
   */
  readonly undecided: number;
  readonly unchecked: number;
  readonly partial: true | undefined;
}

/**
 * Counts the keys with concurrent versions in the whole cluster, apart from those whose conflict a person has postponed
 * (I295).
 */
export async function countOpen(keys: NodeKeys): Promise<OpenCounts> {
  const except = postponedKeys(keys, await unless(readNotes(keys), {}));
  const page = await keys.renewed().conflicts({ limit: 1, deletes: true, merges: false, except });
  const { total, others = 0, unchecked = 0, partial } = page;
  return { conflicts: total + others + unchecked, undecided: total, unchecked, partial };
}

/**
 * The value that an application's read would return for these concurrent versions of a key, so that a person who
 * resolves the conflict can see it, with the number of conflicts that remain. `versions` are the key's live values and
 * the deletes that conflict with them. Undefined if there are fewer than two, or if they are too large to merge.
 */
export async function readAsPrograms(
  keys: NodeKeys,
  bucket: string,
  versions: readonly Sibling[],
): Promise<ShownValue | undefined> {
  if (versions.length < 2) return undefined;
  const isItem = keys.tableOf(bucket) !== undefined;
  return await keys.computeIfPossible(READING, { versions, rules: keys.rulesOf(bucket), isItem });
}

export function postponedKeys(keys: NodeKeys, notes: Notes): readonly KeyId[] {
  const nowMs = keys.nowMs();
  const names = Object.entries(notes).filter(([, { postponed }]) => postponed !== null && postponed > nowMs);
  return names.map(([name]) => keys.keyOf(namedBy(name) as Name));
}

export interface ShownConflict {
  readonly context: Uint8Array;
  /**
   * Whether all these versions were written back by the undo of a resolution. `story` then has them with their original
   * writers and times, and not with those of the undo.
   */
  readonly restored: boolean;
  readonly story: ConflictStory;
  /**
   * The key's encoded state. The client sends it back with its resolution, so that the node knows which versions were
   * shown even if they have been replaced by then (shown-state.ts). It is left out if it is too large, or if the key
   * has no value. For a key with one version, it is set only if {@link showConflict} is called with `withReading`.
   */
  readonly state: Uint8Array | undefined;
  /**
   * Whether the conflict is older than these versions: a later write has left it unresolved, and copied the conflicting
   * values into new versions. The versions' own writers and times are then those of that later write.
   */
  readonly carried: boolean;
  /**
   * For each version, the writers who set its conflicting values, so that a person sees whose changes conflict. It is
   * the version's own writer if there are no conflicts at single paths to go by, as for a delete or a binary value.
   * Undefined if there are fewer than two versions, or if they are too large to merge.
   */
  readonly parties: Parties | undefined;
  readonly reading: ShownValue | undefined;
  readonly kind: ContentKind;
  readonly note: Note | undefined;
  /**
   * The row-by-row comparison of the versions (`MergeView`) as JSON, in which a person chooses a value for each
   * conflicting field or run of lines. Undefined if there is none, as for binary values, so that only a whole version
   * can be chosen.
   */
  readonly merge: Uint8Array | undefined;
  /**
   * Set if a delete is concurrent with edits, unless the versions are too large to merge. For each version, it has the
   * JSON of the changes that the delete had not seen, so that a person can tell what choosing the delete would lose
   * (see {@link RACED_EDITS}).
   */
  readonly edits: readonly (Uint8Array | undefined)[] | undefined;
  readonly resolutions: readonly HistoryLine[];
}

export async function showConflict(keys: NodeKeys, name: Name, withReading = false): Promise<ShownConflict> {
  const [{ state, body, context, hasExpired, merging }, record, notes] = await Promise.all([
    keys.read(name),
    unless(readRecord(keys, name), undefined),
    unless(readNotes(keys), {} as Notes),
  ]);
  const story = conflictStory(name.bucket, state, keys.nowMs());
  const originals = await unless(restoredFrom(keys, name, record, story.versions), undefined);
  // If the undo of a resolution has written all these versions back, they are shown as they first were: with their
  // original writers and times, and the original cause of their conflict.
  const shown = originals === undefined ? story : storyOf(name.bucket, withWriters(originals, merging), keys.nowMs());
  const kind = contentKindOf(live(state, keys.nowMs()), keys.primitives.text);
  // If a delete is among the conflicting versions, a person can choose only a whole version, and not single fields. If
  // there are also several edits, none of them has the changes of all, so their merge is offered as a further choice.
  const offersMerge = story.reason === "delete" && story.versions.filter(({ deleted }) => !deleted).length > 1;
  return {
    // A key whose versions have all expired gets an empty context, so that a write to it counts as its first value, and
    // not as a resolution of the expired versions.
    context: hasExpired && story.versions.length === 0 ? new Uint8Array() : context,
    restored: originals !== undefined,
    story: shown,
    state: story.versions.length > (withReading ? 0 : 1) ? returnable(body) : undefined,
    carried: story.versions.length > 1 && (await unless(keys.compute(CARRIED, { versions: shown.versions }), false)),
    parties:
      shown.versions.length < 2
        ? undefined
        : await keys.computeIfPossible(PARTIES, { versions: shown.versions, rules: keys.rulesOf(name.bucket) }),
    reading: withReading || offersMerge ? await readAsPrograms(keys, name.bucket, story.versions) : undefined,
    kind,
    merge:
      kind === "image" || shown.versions.length < 2
        ? undefined
        : await keys.computeIfPossible(VIEW, { versions: story.versions, rules: keys.rulesOf(name.bucket) }),
    edits:
      shown.reason === "delete"
        ? await keys.computeIfPossible(RACED_EDITS, { versions: shown.versions, rules: keys.rulesOf(name.bucket) })
        : undefined,
    note: notes[nameOf(name)],
    resolutions: linesOf(record?.resolutions ?? [], keys.nowMs()),
  };
}

function storyOf(bucket: string, siblings: readonly Sibling[], nowMs: number): ConflictStory {
  const [first = EMPTY_STATE, ...others] = siblings.map((sibling) => ({ siblings: [sibling], vector: sibling.clock }));
  const vector = others.reduce((seen, each) => seen.union(each.vector), first.vector);
  return conflictStory(bucket, { siblings, vector }, nowMs);
}

/**
 * Awaits `answer`, and returns `otherwise` if it fails with a `NodeFailure`, such as a missed quorum. This is for data
 * that a request can do without. For example, a key's versions can still be shown while people's notes on its conflict
 * cannot be read.
 */
async function unless<T>(answer: Promise<T>, otherwise: T): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof NodeFailure) return otherwise;
    throw error;
  }
}
