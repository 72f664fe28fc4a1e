/**
 * Which records readers find in the order (decision 72). An owner may leave out a record that shows no value: if another
 * owner names the item, it is read alone. The space `dead` has the records for which that may change without a write.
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

/** Tombstones of registers that are not known to be chosen. The position follows. */
export const UNCONFIRMED = Uint8Array.of(spaces.dead, 0);
/** Values that are unlisted because they have expired. The time and the id follow. */
export const EXPIRED = Uint8Array.of(spaces.dead, 1);

export function listingEntries(states: States, key: KeyId, record: EnteredRecord): Uint8Array[] {
  const { body } = record;
  // The writes that it has lost may have had a value.
  if (record.incomplete === true) return itemEntries(key);
  if (record.reaped === true) return [];
  if (isUnconfirmed(key, record)) return [...itemEntries(key), concat(UNCONFIRMED, positionOf(key.hash, key.id))];
  if (isRegisterBody(body)) return record.unlisted === true ? [] : itemEntries(key);
  const outline = states.outline(body);
  if (outline.valued === 0) return [];
  return record.unlisted === true ? [concat(expiredAt(lastExpiryMs(outline)), key.id)] : itemEntries(key);
}

/** No reader walks through the cluster's own registers, so their tombstones are not worth a confirmation. */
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

/** Infinity unless the state has values, and all of them expire. */
export function lastExpiryMs({ valued, expiries }: StateSummary): number {
  return valued > 0 && expiries.length === valued ? Math.max(...expiries) : Infinity;
}
