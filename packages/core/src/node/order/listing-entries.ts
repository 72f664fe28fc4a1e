/**
 * Decides which records get the entries in the sorted index by which lists of keys, scans and range queries find them
 * (decision 72).
 *
 * An owner may leave out a record that has no visible value, such as a tombstone. If another owner has missed the
 * delete and lists the item, the owners' responses differ. The coordinator then reads the item like a GET, which finds
 * the tombstone.
 *
 * Two kinds of records are also tracked in the index's space `dead`, because whether they must be listed can change
 * although no client writes them:
 *
 * - A register's tombstone stays listed until this node has confirmed that a majority has committed the delete.
 * - A record that was left out because it had expired must be listed again if the clock goes back.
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
 * The byte prefix of the entries in the sorted index that track the tombstones of registers, until this node has
 * confirmed that the delete was committed by a majority. In such an entry, the item's position follows the prefix.
 */
export const UNCONFIRMED = Uint8Array.of(spaces.dead, 0);
/**
 * The byte prefix of the entries in the sorted index that track records which scans and lists no longer return, because
 * their values have expired. In such an entry, the expiry time and the key's ID follow the prefix.
 */
export const EXPIRED = Uint8Array.of(spaces.dead, 1);

export function listingEntries(states: States, key: KeyId, record: EnteredRecord): Uint8Array[] {
  const { body } = record;
  // An `incomplete` record may lack writes that this replica has lost, and one of those may have had a value. So scans
  // and lists must find the key, even if the record has no value.
  if (record.incomplete === true) return itemEntries(key);
  if (record.reaped === true) return [];
  if (isUnconfirmed(key, record)) return [...itemEntries(key), concat(UNCONFIRMED, positionOf(key.hash, key.id))];
  if (isRegisterBody(body)) return record.unlisted === true ? [] : itemEntries(key);
  const outline = states.outline(body);
  if (outline.valued === 0) return [];
  return record.unlisted === true ? [concat(expiredAt(lastExpiryMs(outline)), key.id)] : itemEntries(key);
}

/**
 * Whether the record is a register's tombstone for which this node has not confirmed yet that a majority has committed
 * the delete. Until then, scans and lists must still find the key. Tombstones in the cluster's own system bucket are
 * exempt: nobody scans that bucket, so a confirmation would be wasted.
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
