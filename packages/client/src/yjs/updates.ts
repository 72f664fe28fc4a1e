/** What the provider computes from Yjs's updates. Nothing here knows how they are stored. */
import * as Y from "yjs";
import { isTidying, type Change } from "./tidying.js";

/** The time of `Y.mergeUpdates` grows with the square of the number of updates. */
const MERGED_AT_ONCE = 16;
/** Up to here, merging is better than encoding from the document, which repeats all deletions of its history. */
const MERGED_KEYSTROKES_MAX = 500;

export function merged(updates: readonly Uint8Array[]): Uint8Array {
  if (updates.length <= MERGED_AT_ONCE) return Y.mergeUpdates([...updates]);
  const half = updates.length >> 1;
  return Y.mergeUpdates([merged(updates.slice(0, half)), merged(updates.slice(half))]);
}

/** One update with these changes of `doc`. Merging keeps each keystroke apart, which for very many takes ten times the size of their text. */
export function batchOf(updates: readonly Uint8Array[], doc: Y.Doc): Uint8Array {
  if (updates.length <= MERGED_KEYSTROKES_MAX) return merged(updates);
  const before = Y.decodeStateVector(Y.encodeStateVector(doc));
  for (const update of updates)
    for (const [client, clock] of Y.parseUpdateMeta(update).from)
      before.set(client, Math.min(clock, before.get(client) ?? 0));
  return Y.encodeStateAsUpdate(doc, Y.encodeStateVector(before));
}

/**
 * Returns how many characters or elements the update deletes, or undefined if it is no valid update. Yjs itself would notice some
 * mistakes only after it has applied a part, or while it applies a later update.
 */
export function deletedBy(update: Uint8Array): number | undefined {
  try {
    const { structs, ds } = Y.decodeUpdate(update);
    if (!structs.every((struct, at) => isSound(struct, structs[at - 1]))) return undefined;
    const ranges = [...ds.clients.values()].flat();
    return ranges.some(({ len }) => len === 0) ? undefined : ranges.reduce((sum, { len }) => sum + len, 0);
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

/** Applies the updates in one transaction. If Yjs or an observer throws, each update gets a try of its own, and the first error is returned. */
export function applyAll(doc: Y.Doc, updates: readonly Uint8Array[], origin?: unknown): Error | undefined {
  try {
    if (updates.length > 0) Y.applyUpdate(doc, merged(updates), origin);
    return undefined;
  } catch (error) {
    if (updates.length > 1) for (const update of updates) applyAll(doc, [update], origin);
    return error as Error;
  }
}

/** What `doc` has and `updates` lack, deletions included. */
export function missingIn(updates: readonly Uint8Array[], doc: Y.Doc): Change[] {
  if (doc.store.clients.size === 0) return [];
  const known = new Y.Doc({ gc: doc.gc });
  const missing: Change[] = [];
  let isEdit = true;
  applyAll(known, updates);
  known.on("afterTransaction", (transaction: Y.Transaction) => (isEdit = !isTidying(transaction, true)));
  // The difference by state vectors always has all deletions. The event has only those that are new.
  known.on("update", (update: Uint8Array) => missing.push({ update, isEdit }));
  applyAll(known, [Y.encodeStateAsUpdate(doc, Y.encodeStateVector(known))]);
  return missing;
}

/** The changes that `doc` holds back until the ones that they depend on arrive. Yjs emits no event for them. */
export function heldBackIn({ store }: Y.Doc): Uint8Array[] {
  return [store.pendingStructs?.update, store.pendingDs].flatMap((each) =>
    each ? [Y.convertUpdateFormatV2ToV1(each)] : [],
  );
}

/** Names the insertions and deletions of an update, without their content. */
export function summaryOf(update: Uint8Array): Uint8Array {
  return Y.encodeSnapshot(Y.createSnapshot(Y.decodeUpdate(update).ds, Y.parseUpdateMeta(update).to));
}

/** `covers` needs a function that Yjs exports since 13.6.16. */
export function isYjsTooOld(): boolean {
  return typeof Y.mergeDeleteSets !== "function";
}

/** Whether `doc` has everything that the summary names. False if the bytes are no summary. */
export function covers(doc: Y.Doc, summary: Uint8Array): boolean {
  try {
    const { sv, ds } = Y.decodeSnapshot(summary);
    const has = Y.snapshot(doc);
    // Merging changes the ranges of its first argument, so that gets a snapshot of its own.
    const both = Y.mergeDeleteSets([Y.snapshot(doc).ds, ds]);
    return [...sv].every(([client, clock]) => clock <= (has.sv.get(client) ?? 0)) && Y.equalDeleteSets(both, has.ds);
  } catch {
    return false;
  }
}
