/**
 * Decides which records have the entries in the sorted index by which lists, scans and range queries find them
 * (decision 72).
 *
 * An owner may leave out a record that has no visible value. That is safe: if another owner lists the item, the
 * coordinator reads it individually. Records whose listing may still change without a write are also tracked in the
 * index's space `dead`.
 */
import { Writer } from "../../base/bytes.js";
import { slashOf, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { noText } from "../../base/no-text.js";
import { isRegisterBody, isTombstone } from "../../consensus/register.js";
import { itemEntries } from "../../ordering/item-entries.js";
import { positionOf } from "../../ordering/item-positions.js";
import { spaces } from "../../ordering/spaces.js";
import { concat } from "../../ordering/span.js";
import type { EnteredRecord } from "../replica/entries-to-keep.js";
import type { StateSummary } from "../replica/partition-stats.js";
import type { States } from "../replica/states.js";

/**
 * The prefix of the entries for register tombstones that are not yet known to be chosen by a majority. The item's
 * position follows it.
 */
export const UNCONFIRMED = Uint8Array.of(spaces.dead, 0);
/**
 * The prefix of the entries for records that were taken out of lists because their values have expired. The expiry time
 * and the key's ID follow it.
 */
export const EXPIRED = Uint8Array.of(spaces.dead, 1);

export function listingEntries(states: States, key: KeyId, record: EnteredRecord): Uint8Array[] {
  const { body } = record;
  // This replica may have lost writes of the key, and one of those may have had a value. So the key must be listed.
  if (record.incomplete === true) return itemEntries(key);
  if (record.reaped === true) return [];
  if (isUnconfirmed(key, record)) return [...itemEntries(key), concat(UNCONFIRMED, positionOf(key.hash, key.id))];
  if (isRegisterBody(body)) return record.unlisted === true ? [] : itemEntries(key);
  const outline = states.outline(body);
  if (outline.valued === 0) return [];
  return record.unlisted === true ? [concat(expiredAt(lastExpiryMs(outline)), key.id)] : itemEntries(key);
}

/**
 * Whether the record is a register's tombstone that stays in lists until this node has confirmed that it is chosen.
 * Tombstones in the system bucket are exempt: no reader scans those registers, so a confirmation would be wasted.
 */
export function isUnconfirmed({ id }: KeyId, { body, unlisted, incomplete, reaped }: EnteredRecord): boolean {
  if (!isTombstone(body) || unlisted === true || incomplete === true || reaped === true) return false;
  return String.fromCharCode(...id.subarray(0, slashOf(id))) !== SYSTEM_BUCKET;
}

export function expiredAt(ms: number): Uint8Array {
  const writer = new Writer(noText, 16);
  writer.raw(EXPIRED);
  writer.u64(BigInt(Math.max(0, Math.floor(ms))));
  return writer.take();
}

/**
 * The time at which the last of a state's values expires. Infinity if the state has no value, or one that never
 * expires.
 */
export function lastExpiryMs({ valued, expiries }: StateSummary): number {
  return valued > 0 && expiries.length === valued ? Math.max(...expiries) : Infinity;
}
