/** Replays the list of an index file into the index, in the order of the segment's records. */
import { LISTED_WORDS, listed, type EntryList } from "../format/entry-list.js";
import { kinds } from "../format/record.js";
import { FLAG_DAMAGED, SIZE_MAX } from "../index/entry-table.js";
import { nameAt, type KeyIndex } from "../index/key-index.js";
import type { Segment } from "../segment.js";

/**
 * Counts the entries of an index file before they are loaded, so that the in-memory index can allocate its tables at
 * their final size.
 */
export function expectEntries({ expected }: KeyIndex, { words, length }: EntryList): void {
  for (let at = 0; at < length * LISTED_WORDS; at += LISTED_WORDS) {
    const partitionAndKind = words[at + listed.partitionAndKind] as number;
    if ((partitionAndKind & 0xffff) !== kinds.put) continue;
    const group = (words[at + listed.hashHigh] as number) >>> 16;
    const counts = expected.getOrInsertComputed(partitionAndKind >>> 16, () => new Map());
    counts.set(group, (counts.get(group) ?? 0) + 1);
  }
}

/**
 * Applies a segment's entries to the index. Returns true if the segment has a `heard` record, which says that the node
 * has already acted on all data losses up to there. It also writes the segment's current `slot` into `entries`.
 */
export function loadEntries(index: KeyIndex, segment: Segment, entries: EntryList): boolean {
  const { words } = entries;
  let isHeard = false;
  for (let i = 0; i < entries.length; i++) {
    const at = i * LISTED_WORDS;
    const partitionAndKind = words[at + listed.partitionAndKind] as number;
    const partition = partitionAndKind >>> 16;
    const units = words[at + listed.size] as number;
    words[at + listed.slotAndSize] = (segment.slot << 16) | Math.min(units, SIZE_MAX);
    segment.noteRecord(words[at + listed.offset] as number, units);
    switch (partitionAndKind & 0xffff) {
      case kinds.damaged:
        words[at + listed.marks] = (words[at + listed.marks] as number) | FLAG_DAMAGED;
        index.put(partition, words, at);
        break;
      case kinds.put:
        index.put(partition, words, at);
        break;
      case kinds.remove:
        index.remove(partition, nameAt(words, at));
        segment.pin(units);
        break;
      case kinds.drop:
        index.dropBefore(partition, words[at + listed.hashHigh] as number, words[at + listed.hashLow] as number);
        segment.pin(units);
        break;
      case kinds.heard:
        isHeard = true;
        segment.pin(units);
        break;
    }
  }
  loadFacts(index, segment, entries);
  return isHeard;
}

function loadFacts(index: KeyIndex, segment: Segment, { facts }: EntryList): void {
  for (const { name, value, isDamaged, offset, units } of facts) {
    const isThere = value !== undefined || isDamaged === true;
    index.setFact(name, isThere ? { value, slot: segment.slot, offset, units } : undefined);
    if (!isThere) segment.pin(units);
  }
}
