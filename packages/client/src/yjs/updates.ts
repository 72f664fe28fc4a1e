/** Functions that merge, validate and compare Yjs updates. None of them depends on how the updates are stored. */
import * as Y from "yjs";
import { MARK_LENGTH_MIN } from "./creation-marks.js";
import { isTidying, type Change } from "./tidying.js";

/** The most updates that are passed to one call of `Y.mergeUpdates`, whose time is quadratic in their number. */
const MERGED_AT_ONCE = 16;
/**
 * `batchOf` combines up to this many updates with `Y.mergeUpdates`. More are encoded from the document instead, which
 * is more compact but repeats all deletions in the document's history.
 */
const MERGED_KEYSTROKES_MAX = 500;

export function merged(updates: readonly Uint8Array[]): Uint8Array {
  if (updates.length <= MERGED_AT_ONCE) return Y.mergeUpdates([...updates]);
  const half = updates.length >> 1;
  return Y.mergeUpdates([merged(updates.slice(0, half)), merged(updates.slice(half))]);
}

/**
 * Combines updates of `doc` into one. If there are very many, their changes are encoded from the document instead,
 * because merging the updates keeps each keystroke separate, which takes many times the size of the typed text.
 */
export function batchOf(updates: readonly Uint8Array[], doc: Y.Doc): Uint8Array {
  if (updates.length <= MERGED_KEYSTROKES_MAX) return merged(updates);
  const before = Y.decodeStateVector(Y.encodeStateVector(doc));
  for (const update of updates)
    for (const [client, clock] of Y.parseUpdateMeta(update).from)
      before.set(client, Math.min(clock, before.get(client) ?? 0));
  return Y.encodeStateAsUpdate(doc, Y.encodeStateVector(before));
}

/**
 * Validates an update, and returns how many characters or elements it deletes, or undefined if it is invalid. Yjs
 * itself would notice some defects only after it has applied a part of the update, or while it applies a later one.
 */
export function deletedBy(update: Uint8Array): number | undefined {
  try {
    const { structs, ds } = Y.decodeUpdate(update);
    if (!structs.every((struct, at) => isSound(struct, structs[at - 1]))) return undefined;
    const ranges = [...ds.clients.values()].flat();
    return ranges.some(({ len }) => len === 0)
      ? undefined
      : ranges.reduce((sum, { len }) => sum + (len < MARK_LENGTH_MIN ? len : 0), 0);
  } catch {
    return undefined;
  }
}

function isSound(struct: Y.AbstractStruct, before: Y.AbstractStruct | undefined): boolean {
  const { client, clock } = struct.id;
  const isInOrder =
    before === undefined ||
    before.id.client > client ||
    (before.id.client === client && before.id.clock + before.length === clock);
  const needs = struct instanceof Y.Item ? [struct.origin, struct.rightOrigin, struct.parent] : [];
  const needsItself = needs.some((id) => id instanceof Y.ID && id.client === client && id.clock >= clock);
  return struct.length > 0 && isInOrder && !needsItself;
}

/**
 * Applies the updates in one transaction. If Yjs or an observer throws, it applies them again one by one, so that a bad
 * update does not block the others, and returns the first error.
 */
export function applyAll(doc: Y.Doc, updates: readonly Uint8Array[], origin?: unknown): Error | undefined {
  try {
    if (updates.length > 0) Y.applyUpdate(doc, merged(updates), origin);
    return undefined;
  } catch (error) {
    if (updates.length > 1) for (const update of updates) applyAll(doc, [update], origin);
    return error as Error;
  }
}

/** The changes, including deletions, that `doc` has and `updates` lack. */
export function missingIn(updates: readonly Uint8Array[], doc: Y.Doc): Change[] {
  if (doc.store.clients.size === 0) return [];
  const known = new Y.Doc({ gc: doc.gc });
  const missing: Change[] = [];
  let isEdit = true;
  applyAll(known, updates);
  known.on("afterTransaction", (transaction: Y.Transaction) => (isEdit = !isTidying(transaction, true)));
  // A diff by state vectors always includes all of the document's deletions, even those that `updates` have. So apply
  // the diff to `known`, whose `update` event then has only what `known` lacked.
  known.on("update", (update: Uint8Array) => missing.push({ update, isEdit }));
  applyAll(known, [Y.encodeStateAsUpdate(doc, Y.encodeStateVector(known))]);
  return missing;
}

/**
 * The changes that Yjs has received for the document but not applied, because changes that they depend on are missing.
 * Yjs emits no event for them.
 */
export function heldBackIn({ store }: Y.Doc): Uint8Array[] {
  return [store.pendingStructs?.update, store.pendingDs].flatMap((each) =>
    each ? [Y.convertUpdateFormatV2ToV1(each)] : [],
  );
}

/**
 * Encodes which insertions and deletions an update has, without their content. This summary is stored next to an update
 * that is split into pieces, so that what the update contains is known even if pieces are missing.
 */
export function summaryOf(update: Uint8Array): Uint8Array {
  return Y.encodeSnapshot(Y.createSnapshot(Y.decodeUpdate(update).ds, Y.parseUpdateMeta(update).to));
}

/** Whether the installed Yjs lacks `mergeDeleteSets`, which {@link covers} needs. Yjs exports it since 13.6.16. */
export function isYjsTooOld(): boolean {
  return typeof Y.mergeDeleteSets !== "function";
}

/**
 * Whether `doc` has all insertions and deletions that a summary from {@link summaryOf} lists. If a merge of the stored
 * updates has them all, the summarized update may be deleted even though some of its pieces are missing. False if the
 * bytes are not a valid summary.
 */
export function covers(doc: Y.Doc, summary: Uint8Array): boolean {
  try {
    const { sv, ds } = Y.decodeSnapshot(summary);
    const has = Y.snapshot(doc);
    // In older versions of Yjs, `mergeDeleteSets` modifies the ranges that it is given. So pass it a fresh snapshot
    // instead of `has`, which is needed unchanged below.
    const both = Y.mergeDeleteSets([Y.snapshot(doc).ds, ds]);
    return [...sv].every(([client, clock]) => clock <= (has.sv.get(client) ?? 0)) && Y.equalDeleteSets(both, has.ds);
  } catch {
    return false;
  }
}
