/** Adds a record to the list that becomes its segment's index file. */
import { assert } from "@kvorum/core";
import { LISTED_WORDS, listed } from "./format/entry-list.js";
import { kinds, UNIT_BYTES } from "./format/record.js";
import { FLAG_DAMAGED, SIZE_MAX } from "./index/entry-table.js";
import type { Segment } from "./segment.js";

/** The fields of a record's head that the index needs. */
export interface RecordFields {
  readonly kind: number;
  readonly partition: number;
  readonly high: number;
  readonly low: number;
  readonly digestHigh: number;
  readonly digestLow: number;
  readonly mark: number;
  readonly tag: number;
}

/**
 * Adds an entry for a record to the list for its segment's index file. Returns the entry's offset in the list's
 * `words`.
 */
export function listRecord(
  segment: Segment,
  fields: RecordFields,
  fingerprint: number,
  offset: number,
  length: number,
): number {
  const { entries } = segment;
  assert(entries !== undefined, "a segment that is written to is listed");
  const at = entries.grow();
  const { words } = entries;
  const units = length / UNIT_BYTES;
  segment.noteRecord(offset / UNIT_BYTES, units);
  words[at + listed.hashHigh] = fields.high;
  words[at + listed.hashLow] = fields.low;
  words[at + listed.digestHigh] = fields.digestHigh;
  words[at + listed.digestLow] = fields.digestLow;
  words[at + listed.fingerprint] = fingerprint;
  words[at + listed.offset] = offset / UNIT_BYTES;
  words[at + listed.slotAndSize] = (segment.slot << 16) | Math.min(units, SIZE_MAX);
  words[at + listed.marks] = (fields.mark << 24) | (fields.kind === kinds.damaged ? FLAG_DAMAGED : 0) | fields.tag;
  words[at + listed.partitionAndKind] = (fields.partition << 16) | fields.kind;
  words[at + listed.size] = units;
  assert(at + LISTED_WORDS <= words.length, "the list has room for what it lists");
  return at;
}
