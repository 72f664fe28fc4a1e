/**
 * Undoes the resolution of a conflict, without reverting any other write (I238). It is not enough that the key holds no
 * other version: a later write may have expired, and a later delete's tombstone may be gone. So the key's state must
 * show that the resolution was its last write.
 *
 * A resolution that deleted the key needs no such proof once its tombstone has been garbage-collected, because nothing
 * is stored that the undo could overwrite. A later write and delete that were garbage-collected too go unnoticed.
 */
import {
  asRestoring,
  compareAge,
  conflictStory,
  countEvents,
  equalBytes,
  versionsOf,
  withSharedExpiry,
} from "@kvorum/core";
import type { GivenVersion, KeyState, Sibling } from "@kvorum/core";
import { NodeFailure } from "../base/node-failure.js";
import { HISTORIES } from "./computations.js";
import { decisionWrite, expiring, isWrittenBy, shownIn, undoWrite, unharmed, writeAmong } from "./decision-writes.js";
import { remember } from "./history.js";
import { changeRecord, readRecord, stateBefore, type KeyRecord } from "./key-record.js";
import type { Name, NodeKeys } from "./node-keys.js";

/**
 * Thrown if the undo of a conflict's resolution is refused because something has changed since. For example, the key
 * was written or resolved again, or the versions to restore have expired.
 */
export class ChangedSince extends Error {
  override readonly name = "ChangedSince";
}

export class UnknownResolution extends Error {
  override readonly name = "UnknownResolution";
}

const RESOLVED_AGAIN = "it was resolved again since";
const WAS_CONCURRENT = "it was concurrent with another write, which an undo would lose; edit the key instead";
const TRIES_MAX = 3;

/**
 * Undoes the conflict resolution `id`. It restores the versions that the resolution replaced, in one write, each with
 * its content type and expiry. Several values also get their change records back, unless they are too large, so that
 * they merge as before. Versions that have expired since are left out. Returns how many of the restored versions are
 * values, and not deletes. Repeating the undo has no further effect.
 */
export async function undo(keys: NodeKeys, name: Name, id: string, by: string | undefined): Promise<number> {
  for (let tries = 1; ; tries++) {
    try {
      return await undoAsRead(keys.renewed(), name, id, by);
    } catch (error) {
      // `condition-failed` means that the key's owner has another state than the one that was read. The next attempt
      // reads the key again, and finds out whether that state forbids the undo.
      if (!(error instanceof NodeFailure) || error.problem.code !== "condition-failed") throw error;
      const detail = "the key's replicas do not agree yet; try again";
      if (tries === TRIES_MAX) throw new NodeFailure({ ...error.problem, code: "overloaded", detail });
    }
  }
}

async function undoAsRead(keys: NodeKeys, name: Name, id: string, by: string | undefined): Promise<number> {
  const known = await readRecord(keys, name);
  const resolution = known?.resolutions.find((each) => each.id === id);
  if (known === undefined || resolution === undefined) throw new UnknownResolution();
  if (known.resolutions[0]?.id !== id) throw new ChangedSince(RESOLVED_AGAIN);
  if (resolution.wasConcurrent) throw new ChangedSince(WAS_CONCURRENT);
  const before = await stateBefore(keys, known);
  if (before === undefined) throw new UnknownResolution();
  const writes = await writesThatRestore(keys, replacedVersions(keys, name, known, before));
  const names = namesOfUndo(id, writes.length);
  const { state, context } = await keys.renewed().read(name);
  refuseChanged(known, before, state, isWrittenBy(keys, name, [decisionWrite(id), ...names], known.leftWith));
  const due = writes.filter(({ expiresAtMs = Infinity }) => expiresAtMs > keys.nowMs());
  const values = due.filter(({ value }) => value !== undefined).length;
  if (values === 0 && due.length < writes.length) throw new ChangedSince("what it replaced has expired since");
  if (due.length > 1 && keys.keepsLastWrite(name.bucket)) {
    throw new ChangedSince(`the bucket keeps only the last write now, and cannot hold ${due.length} versions`);
  }
  // A resolution that is marked as undone needs nothing more, unless release 0.1 wrote its record, which then lacks
  // `wrote`. That release set the mark before it restored the versions, so its undo may be unfinished.
  if (resolution.undone !== null && known.wrote !== undefined) return values;

  // The context that the undo's first attempt has read is stored before the versions are written. A retry thereby
  // learns that the undo has begun, and uses that same context, so that its versions count as the same writes.
  const undoneWith = known.undoneWith ?? (Buffer.from(context).toString("base64url") || known.shown);
  if (known.undoneWith === null) {
    const begin = (now = known): KeyRecord => {
      if (now.resolutions[0]?.id !== id) throw new ChangedSince(RESOLVED_AGAIN);
      return { ...now, undoneWith };
    };
    await unharmed(changeRecord(keys.renewed(), name, begin));
  }
  const placeOf = writeAmong(keys, name, names);
  const standing = new Set(versionsOf(state).flatMap((version) => placeOf(version) ?? []));
  const isRestored = due.every(({ place }) => standing.has(place) || standing.has(writes.length + place));
  const first = standing.size === 0 ? 0 : writes.length;
  const versions = (isRestored ? [] : due).map(({ place, ...version }) =>
    named(keys, name, version, undoWrite(id, first + place), Buffer.from(undoneWith, "base64url")),
  );
  await keys.renewed().writeSiblings(
    name,
    { versions, keepsOthers: false, expected: state.vector },
    {
      operation: `undo ${id}`,
      isRetry: known.undoneWith !== null,
      isOfTable: keys.tableOf(name.bucket) !== undefined,
    },
  );

  const entry = { ...resolution, undone: resolution.undone ?? { at: keys.nowMs(), by: by ?? null } };
  await keys.afterwards("an undo is not in the history", async (later) => {
    await changeRecord(later, name, (now = known) => ({ ...now, resolutions: [entry, ...now.resolutions] }));
    if (resolution.batch === null) await remember(later, entry);
  });
  return values;
}

/**
 * The idempotency keys that the undo of resolution `id` may use to restore this many versions: two for each version.
 * Normally it uses the first half of the list. But an earlier release could stop an undo with only some versions
 * restored. To finish such an undo, all versions are written again with the second half, because under the same keys
 * they would be taken for retries.
 */
function namesOfUndo(id: string, versions: number): string[] {
  return Array.from({ length: 2 * versions }, (_, at) => undoWrite(id, at));
}

type Restoring = Omit<GivenVersion, "operation" | "contentType"> & { readonly contentType?: string };

function named(keys: NodeKeys, name: Name, version: Restoring, operation: string, context: Uint8Array): GivenVersion {
  const put = { contentType: "", context, w: undefined, sloppy: true, ifAbsent: false, hops: 0, ...version };
  return { ...version, operation: asRestoring(keys.node.operationOf(operation, { ...put, id: keys.keyOf(name).id })) };
}

/**
 * The writes with which an undo restores the `versions` that a resolution has replaced. `place` is each one's index in
 * `versions`. If there are no versions, the key had no value before the resolution, so the undo is a delete.
 */
async function writesThatRestore(
  keys: NodeKeys,
  versions: readonly Sibling[],
): Promise<(Restoring & { readonly place: number })[]> {
  if (versions.length === 0) return [{ value: undefined, place: 0 }];
  const values = versions.filter(({ deleted }) => !deleted);
  const histories =
    values.length < 2 ? [] : [...((await keys.computeIfPossible(HISTORIES, { versions: values })) ?? [])];
  return withSharedExpiry(versions).map(({ deleted, value, contentType, expiresAtMs, origin: { writer } }, place) => ({
    ...(deleted
      ? { value: undefined }
      : { value, contentType, history: histories.shift(), ...expiring(expiresAtMs ?? null) }),
    writer,
    place,
  }));
}

/**
 * Checks that undoing a key's last resolution would lose no other write. `before` is the key's state from before that
 * resolution, and `isOwn` recognizes the versions that the resolution or its undo wrote.
 * @throws ChangedSince if the state `now` shows that another write has happened, or may have
 */
function refuseChanged(known: KeyRecord, before: KeyState, now: KeyState, isOwn: (version: Sibling) => boolean): void {
  const versions = versionsOf(now);
  const other = versions.toSorted(compareAge).findLast((version) => !isOwn(version));
  if (other !== undefined) {
    throw new ChangedSince(`${other.origin.writer ?? "an unnamed client"} has changed this key since`);
  }
  const isOnlyWrite = writesBetween(before, now) === 1;
  if (versions.length > 0) {
    // With last-write-wins, the resolution may also have replaced a write that arrived after `before` was stored. An
    // undo would not restore that write. So in such a bucket, an undo begins only if the resolution was the only write
    // since `before`.
    if (known.replacedAll !== true || known.undoneWith !== null || isOnlyWrite) return;
    throw new ChangedSince("another client wrote this key at the same time");
  }
  // The key has no version, as when the resolution's value has expired. The undo is allowed if the key's vector clock
  // remains, and shows that the resolution was the only write since `before`.
  if (isOnlyWrite && known.undoneWith === null && now.vector.compare(before.vector) === "after") return;
  // If the resolution was a delete, its tombstone may have been garbage-collected, together with the key's clock.
  // Nothing is then stored that the undo could overwrite, so it is allowed.
  if (known.wrote === "delete" && now.vector.isEmpty && known.resolutions[0]?.undone === null) return;
  throw new ChangedSince("this key was deleted or has expired since");
}

/**
 * The number of writes that `now` has seen, and `before` has not. An undo uses this to check that the resolution was
 * the key's only write between the two states.
 */
function writesBetween(before: KeyState, now: KeyState): number {
  return countEvents(now.vector) - countEvents(now.vector.intersection(before.vector));
}

/**
 * The values that the key's last resolution replaced, and the deletes that conflicted with them, oldest first. They are
 * taken from `before`, its state ahead of that resolution: all of them under last-write-wins, and otherwise those that
 * the resolution's context covered.
 */
function replacedVersions(keys: NodeKeys, { bucket }: Name, known: KeyRecord, before: KeyState): readonly Sibling[] {
  if (known.replacedAll === true) return conflictStory(bucket, before, 0).versions;
  return shownIn(keys, bucket, before, Buffer.from(known.shown, "base64url"));
}

/**
 * If all of `versions` were written back by the undo of the key's last resolution, returns their originals from
 * `known`, the stored record of that resolution. These have the writers and times that the versions first had, and not
 * those of the undo, so that the conflict can be shown as it first was. Otherwise undefined.
 */
export async function restoredFrom(
  keys: NodeKeys,
  name: Name,
  known: KeyRecord | undefined,
  versions: readonly Sibling[],
): Promise<readonly Sibling[] | undefined> {
  const last = known?.resolutions[0];
  if (known === undefined || last === undefined || known.undoneWith === null) return undefined;
  const before = await stateBefore(keys, known);
  const replaced = before === undefined ? [] : replacedVersions(keys, name, known, before);
  const placeOf = writeAmong(keys, name, namesOfUndo(last.id, replaced.length));
  const originals = versions.flatMap((version) => {
    const place = placeOf(version);
    const original = place === undefined ? undefined : replaced[place % replaced.length];
    return original !== undefined && equalBytes(original.value, version.value) ? [original] : [];
  });
  return originals.length > 0 && originals.length === versions.length ? originals : undefined;
}
