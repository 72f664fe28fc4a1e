/**
 * Computes a record's entries in its bucket's secondary indexes. An entry consists of a byte prefix that identifies the
 * index (`head`), the index key that was computed from the value, and the record's own key and sort key.
 */
import { namesOf, SLASH } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { decodeRegister, isRegisterBody } from "../../consensus/register.js";
import { decodeIntent } from "../../consensus/transactions/intent.js";
import { indexPosition } from "../../ordering/index-positions.js";
import type { IndexDefinition, IndexedValue } from "../api/ranges.js";
import { indexedValues } from "./indexed-values.js";
import type { EnteredRecord } from "../replica/entries-to-keep.js";
import type { States } from "../replica/states.js";

export interface KeptIndex {
  readonly head: Uint8Array;
  readonly definition: IndexDefinition;
}

/**
 * Returns the values of a record from which its entries in secondary indexes are computed.
 *
 * For a register, that includes the pending value in a transaction's intent, because a transaction is acknowledged
 * before its intents are applied. A record that is flagged `unlisted` because its values have expired gives no values,
 * so index queries skip it, just as range queries and scans do.
 */
export function valuesToIndex(
  states: States,
  indexes: readonly KeptIndex[],
  record: EnteredRecord | undefined,
): readonly IndexedValue[] {
  const { primitives } = states;
  if (record === undefined || indexes.length === 0) return [];
  const { body, unlisted, incomplete } = record;
  if (!isRegisterBody(body)) {
    if (unlisted === true && incomplete !== true) return [];
    return indexedValues(primitives, states.decode(body), indexes[0]?.definition);
  }
  const { value, intent } = decodeRegister(primitives.text, body).content;
  const change = intent && decodeIntent(primitives.text, intent).change;
  return [value, change]
    .filter((each) => typeof each === "object")
    .map(({ bytes, contentType }) => ({ value: bytes, contentType }));
}

/**
 * Every entry repeats the record's key and the values of the index's other paths, so those of a long array could be
 * thousands of times as large as the document. `onCut` is called if a limit on their size leaves some out.
 */
export function indexEntries(
  { primitives }: States,
  indexes: readonly KeptIndex[],
  id: Uint8Array,
  values: readonly IndexedValue[],
  onCut?: () => void,
): Uint8Array[] {
  const entries: Uint8Array[] = [];
  if (values.length === 0) return entries;
  const name = id.slice(id.indexOf(SLASH) + 1);
  const { key } = namesOf(primitives, id);
  for (const value of values)
    for (const { head, definition } of indexes) {
      let bytes = 0;
      for (const indexKey of definition.keysOf(value, key)) {
        const entry = indexPosition(primitives.text, indexKey, name, head);
        bytes += entry.length;
        if (bytes > limits.indexDocumentBytesMax) {
          onCut?.();
          break;
        }
        entries.push(entry);
      }
    }
  return entries;
}
