/** Which entries a record has in the order, beside those of indexes. It depends on the record alone, and never on the time (I555). */
import type { KeyId } from "../../base/key-id.js";
import { itemEntries } from "../../ordering/item-entries.js";
import type { EnteredRecord } from "../replica/entries-to-keep.js";
import type { States } from "../replica/states.js";

export function entriesOf(_states: States, key: KeyId, _record: EnteredRecord): Uint8Array[] {
  return itemEntries(key);
}
