/**
 * Computes a record's entries in two spaces of the sorted index: `due` lists the times at which values expire or
 * tombstones can be removed, and `open` lists conflicts, intents and outboxes. The ordinary record, with exactly one
 * value that never expires, has no such entry. Every other record has at least one (I567).
 */
import { stampMs } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { decodeRegister, isRegisterBody, reapableAtMs } from "../../consensus/register.js";
import { dueEntry, lanes, reapDelayMs, traits } from "../../ordering/due-entries.js";
import { conflictAt, isConflict, openEntry, openKinds } from "../../ordering/open-entries.js";
import { expiringValues, type ExpiringValue } from "../../versions/emptied.js";
import { newestStamp } from "../../versions/key-state.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import { reapableFromMs } from "../../versions/reapable.js";
import type { EnteredRecord } from "../replica/entries-to-keep.js";
import { NO_VERSIONS, type StateSummary } from "../replica/partition-stats.js";
import { ONE_VALUE, type States } from "../replica/states.js";

/**
 * A reusable reader that takes the fields of a simple state, such as a single version, directly from its bytes. Every
 * delete and every write with a TTL needs an entry in the sorted index that says when its record can be
 * garbage-collected. Those writes are on the fast path, so the time is found with this reader, and not by decoding the
 * state.
 */
const plain = /* @__PURE__ */ new PlainState();

export function addPendingEntries(states: States, key: KeyId, record: EnteredRecord, entries: Uint8Array[]): void {
  const { body } = record;
  const outline = states.outline(body);
  if (outline === ONE_VALUE) return;
  if (!isRegisterBody(body)) return addOfVersions(states, key, record, entries);
  const [atMs] = outline.expiries;
  if (atMs !== undefined) entries.push(dueEntry(key, { lane: lanes.register, atMs, traits: traits.dead, sinceMs: 0 }));
  if (outline.needsUpkeep === true) {
    entries.push(openEntry(openKinds.unfinished, key, traitsAt(outline, 0), NO_VERSIONS));
  } else if (outline.valued === 0) {
    const register = decodeRegister(states.primitives.text, body);
    const sinceMs = stampMs(register.stamp);
    entries.push(dueEntry(key, { lane: lanes.dead, atMs: reapableAtMs(register), traits: 0, sinceMs }));
  }
}

function addOfVersions(states: States, key: KeyId, { body, number }: EnteredRecord, entries: Uint8Array[]): void {
  const state = plain.readToReplace(body) ? undefined : states.decode(body);
  const reapMs = state === undefined ? plain.reapableFromMs : reapableFromMs(state);
  const sinceMs = stampMs(state === undefined ? plain.stamp : newestStamp(state));
  const summary = states.summary(key.id, body, state);
  const { versions, expiries } = summary;
  let before = traitsAt(summary, 0);
  if (versions.length > 1) entries.push(openEntry(openKinds.conflict, key, before, versions));
  let lane: number = lanes.kept;
  for (const [at, atMs] of expiries.entries()) {
    if (atMs === expiries[at + 1]) continue;
    if (at === expiries.length - 1) lane = laneFor(reapMs - atMs);
    const after = traitsAt(summary, atMs);
    entries.push(dueEntry(key, { lane, atMs, traits: before ^ after, sinceMs: lane === lanes.kept ? 0 : sinceMs }));
    before = after;
  }
  if (lane === lanes.kept && reapMs !== Infinity)
    entries.push(dueEntry(key, { lane: lanes.dead, atMs: reapMs, traits: 0, sinceMs }));
  // A large value that has expired is normally removed from its record early, before the record itself is garbage
  // collected. `goesMs` is the expiry time from which that is pointless, because the whole record is collected just as
  // soon. It is the record's last expiry time if both of these hold, and otherwise Infinity:
  //
  // - The record may be collected shortly after its last expiry (`lanes.soon`).
  // - No link or subscription follows its bucket, which could delay that. Only records of such buckets have a `number`,
  //   their place in the change feed.
  const goesMs = lane === lanes.soon && number === undefined ? (expiries.at(-1) as number) : Infinity;
  const mayHaveValues = state !== undefined || body.length > limits.emptiedBytesMin;
  if (mayHaveValues && (expiries[0] ?? Infinity) < goesMs)
    addOfValues(expiringValues(state ?? states.decode(body), states.sharedFromMs()), key, goesMs, entries);
}

/**
 * Adds to `entries` the entries for the sorted index's space `due` that tell the garbage collector when to remove
 * expired `values` from a record that itself has to stay. That frees their bytes early. No entry is needed for values
 * that expire at `goesMs` or later, when the whole record is removed anyway.
 *
 * An edit of a JSON value can have its life extended by a concurrent edit at a linked site, so it may be removed only
 * once that site's edits have arrived. The collector reads each *lane*, a section of that space, in the order of time,
 * and stops at the first entry that must wait. So edits have a lane of their own, where they do not hold up other
 * values.
 */
function addOfValues(values: readonly ExpiringValue[], key: KeyId, goesMs: number, entries: Uint8Array[]): void {
  for (const lane of [lanes.value, lanes.edit]) {
    const atMs = values.find(({ isEdit }) => isEdit === (lane === lanes.edit))?.endMs ?? Infinity;
    if (atMs < goesMs) entries.push(dueEntry(key, { lane, atMs, traits: traits.stale, sinceMs: 0 }));
  }
}

/**
 * The index entries for expiry times are divided into *lanes*, and an entry's lane says how long after the expiry the
 * garbage collector looks at the record. This chooses the lane for the expiry of a record's last value. `delayMs` is
 * the time from that expiry until the record may be removed.
 */
function laneFor(delayMs: number): number {
  if (delayMs <= reapDelayMs(lanes.soon)) return lanes.soon;
  return delayMs <= reapDelayMs(lanes.late) ? lanes.late : lanes.kept;
}

function traitsAt({ valued, expiries, versions, isHidden }: StateSummary, nowMs: number): number {
  if (valued === expiries.length && (expiries.at(-1) ?? 0) <= nowMs) return traits.dead;
  const conflict = conflictAt(versions, nowMs);
  return (
    (isConflict(conflict, false) ? traits.conflict : 0) |
    (isConflict(conflict, true) ? traits.disputed : 0) |
    (isHidden === true ? traits.hidden : 0)
  );
}
