/**
 * Computes the entries that a record has in the sorted index, apart from those of secondary indexes. They depend only
 * on the record, and never on the current time (I555).
 */
import type { KeyId } from "../../base/key-id.js";
import { feedEntry } from "../../ordering/feed-entries.js";
import type { EnteredRecord } from "../replica/entries-to-keep.js";
import { listedAs } from "../replica/feed-numbers.js";
import type { States } from "../replica/states.js";
import { listingEntries } from "./listing-entries.js";
import { addPendingEntries } from "./pending-entries.js";

export function entriesOf(states: States, key: KeyId, record: EnteredRecord): Uint8Array[] {
  const entries = listingEntries(states, key, record);
  addPendingEntries(states, key, record, entries);
  return record.number === undefined ? entries : entries.concat(feedEntries(states, key, record));
}

export function feedEntries({ primitives }: States, key: KeyId, record: EnteredRecord): Uint8Array[] {
  if (record.number === undefined) return [];
  const { digest, bytes } = listedAs(primitives, key, record.body, record.digest ?? 0n);
  return [feedEntry(key.id, record.number, digest, bytes)];
}
