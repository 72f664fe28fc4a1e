/**
 * The in-memory index. It has an entry for each key of each partition, and all facts (the node's metadata) with their
 * values. It also maintains each segment's count of live records.
 */
import { high32, low32 } from "../format/hash.js";
import { liveBytesOf, type SegmentSet } from "../segment.js";
import { ENTRY_WORDS, FLAG_DAMAGED, isDamaged, SIZE_MAX, word, type EntryTable, type IsWanted } from "./entry-table.js";
import { PartitionIndex } from "./partition-index.js";
import type { GroupCounts } from "./table-plan.js";

/**
 * A named piece of the node's metadata, with the position of its record in the log. `value` is undefined if that record
 * is damaged.
 */
export interface Fact {
  readonly value: Uint8Array | undefined;
  readonly slot: number;
  readonly offset: number;
  readonly units: number;
}

/** What identifies a key in the index: its 64-bit hash as two halves, and its fingerprint. */
export interface Name {
  readonly high: number;
  readonly low: number;
  readonly fingerprint: number;
}

const NOWHERE = { words: new Uint32Array(0), at: -1 };

export class KeyIndex {
  readonly #partitions = new Map<number, PartitionIndex>();
  readonly #facts = new Map<string, Fact>();
  /** True while the store is being opened. Tables then grow in larger steps, until {@link fit} is called. */
  isLoading = false;
  /**
   * While the store is being opened: how many entries the index files list for each partition, so that its tables can
   * be allocated at their final size.
   */
  readonly expected = new Map<number, GroupCounts>();
  /** The size of each partition's live records, including their entries in index files. */
  readonly #liveBytes: number[] = [];
  /** The size of the records of all facts, in units of 16 bytes. */
  factUnits = 0;
  /** Called with the hash of each entry that is replaced, moved, removed or marked as damaged. */
  onChange: (high: number, low: number) => void = () => {};

  constructor(readonly segments: SegmentSet) {}

  get partitions(): Iterable<number> {
    return this.#partitions.keys();
  }

  get keys(): number {
    let keys = 0;
    for (const { tables } of this.#partitions.values()) for (const table of tables) keys += table.count;
    return keys;
  }

  get bytes(): number {
    let bytes = 0;
    for (const { tables } of this.#partitions.values()) for (const table of tables) bytes += table.bytes;
    return bytes;
  }

  /** The size of the live records of each partition. The rest of the segments' live bytes belongs to facts. */
  get liveBytes(): readonly number[] {
    return this.#liveBytes;
  }

  /** The partition's table for the hashes whose upper 32 bits are `high`. It is valid only until the index changes. */
  tableOf(partition: number, high: number): EntryTable | undefined {
    return this.#partitions.get(partition)?.tableOf(high);
  }

  /** All tables of a partition. They are valid only until the index changes. */
  tablesOf(partition: number): readonly EntryTable[] {
    return this.#partitions.get(partition)?.tables ?? [];
  }

  /** Returns a copy of the entry's eight words. */
  find(partition: number, { high, low, fingerprint }: Name): Uint32Array | undefined {
    const table = this.tableOf(partition, high);
    const at = table?.find(high, low, fingerprint) ?? -1;
    return at < 0 ? undefined : table?.words.slice(at, at + ENTRY_WORDS);
  }

  /**
   * Whether the index's current entry for a key still points to the same position in the log as `entry`, an earlier
   * copy of it.
   */
  isAs(partition: number, entry: Uint32Array, from: number): boolean {
    const { words, at } = this.#lookup(partition, entry, from);
    return at >= 0 && isSamePlace(words, at, entry, from);
  }

  /**
   * The offset of a key's live record if that is in the segment `slot`, and otherwise -1. The key is given by the entry
   * at `from`.
   */
  offsetIn(slot: number, partition: number, entry: Uint32Array, from: number): number {
    const { words, at } = this.#lookup(partition, entry, from);
    if (at < 0 || (words[at + word.slotAndSize] as number) >>> 16 !== slot) return -1;
    return words[at + word.offset] as number;
  }

  /**
   * Adds or replaces a key's entry with the one that begins at offset `from` of `entry`. Returns true if it replaced an
   * entry, which is then copied into `before` at `beforeAt`.
   */
  put(partition: number, entry: Uint32Array, from = 0, before?: Uint32Array, beforeAt = 0): boolean {
    const entries = this.#partitions.get(partition) ?? this.#addPartition(partition);
    const table = entries.tableOf(entry[from] as number);
    const { hashHigh, hashLow, fingerprint } = word;
    const at = table.find(
      entry[from + hashHigh] as number,
      entry[from + hashLow] as number,
      entry[from + fingerprint] as number,
    );
    this.#gain(partition, entry, from);
    if (at < 0) {
      entries.insert(entry, from, this.isLoading);
      return false;
    }
    const { words } = table;
    this.#lose(partition, words, at);
    if (before !== undefined) copyEntry(words, at, before, beforeAt);
    copyEntry(entry, from, words, at);
    return true;
  }

  /** Removes a key's entry. Returns true if there was one, which is then copied into `before` at `beforeAt`. */
  remove(partition: number, { high, low, fingerprint }: Name, before?: Uint32Array, beforeAt = 0): boolean {
    const entries = this.#partitions.get(partition);
    if (entries === undefined) return false;
    const table = entries.tableOf(high);
    const at = table.find(high, low, fingerprint);
    if (at < 0) return false;
    this.#lose(partition, table.words, at);
    if (before !== undefined) copyEntry(table.words, at, before, beforeAt);
    entries.removeAt(high, at, this.isLoading);
    if (entries.isEmpty) this.#partitions.delete(partition);
    return true;
  }

  /** Removes a partition and returns its index, for {@link undrop}. */
  drop(partition: number): PartitionIndex | undefined {
    const dropped = this.#partitions.get(partition);
    this.#partitions.delete(partition);
    const entries = dropped?.all() ?? [];
    for (let at = 0; at < entries.length; at += ENTRY_WORDS) this.#lose(partition, entries as Uint32Array, at);
    return dropped;
  }

  undrop(partition: number, dropped: PartitionIndex): void {
    const entries = dropped.all();
    for (let at = 0; at < entries.length; at += ENTRY_WORDS) this.put(partition, entries, at);
  }

  /**
   * Replays the drop of a partition: removes only the entries that were written before this position in the log. After
   * a compaction, a drop record can come later in the log than records that were written after the drop, and those must
   * stay.
   */
  dropBefore(partition: number, segment: number, offset: number): void {
    const entries = this.#partitions.get(partition)?.all() ?? new Uint32Array(0);
    for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
      const { id } = this.segments.at((entries[at + word.slotAndSize] as number) >>> 16);
      const isBefore = id < segment || (id === segment && (entries[at + word.offset] as number) < offset);
      if (isBefore) this.remove(partition, nameAt(entries, at));
    }
  }

  /**
   * Yields copies of the entries with `from <= hash <= to`, eight words each, in order. Each portion has only a few
   * thousand entries, because most scans end early. The index may change between two portions. `filter` is called anew
   * for each portion.
   */
  *range(partition: number, from: bigint, to: bigint, filter?: () => IsWanted): Generator<Uint32Array, undefined> {
    const toHigh = high32(to);
    const toLow = low32(to);
    let high = high32(from);
    let low = low32(from);
    while (from <= to && high <= toHigh) {
      const entries = this.#partitions.get(partition);
      if (entries === undefined) return;
      const lastHigh = Math.min(toHigh, entries.pauseAfter(high));
      yield entries.tableOf(high).range(high, low, lastHigh, lastHigh === toHigh ? toLow : 0xffff_ffff, filter?.());
      high = lastHigh + 1;
      low = 0;
    }
  }

  /** Returns a copy of all entries of a partition, in order. */
  all(partition: number): Uint32Array {
    return this.#partitions.get(partition)?.all() ?? new Uint32Array(0);
  }

  /**
   * Points an entry to the copy of its record that a compaction has made. Returns false, and changes nothing, if the
   * key has been written or removed since.
   */
  move(partition: number, entry: Uint32Array, from: number, slot: number, offset: number): boolean {
    const { words, at } = this.#lookup(partition, entry, from);
    if (at < 0 || !isSamePlace(words, at, entry, from)) return false;
    this.#lose(partition, words, at);
    words[at + word.offset] = offset;
    words[at + word.slotAndSize] = ((slot << 16) | ((words[at + word.slotAndSize] as number) & SIZE_MAX)) >>> 0;
    this.#gain(partition, words, at);
    return true;
  }

  /**
   * Flags a key's record as damaged, provided that the index still points to the same position as the entry `seen`.
   * Returns true if it was not flagged before.
   */
  markDamaged(partition: number, name: Name, seen: Uint32Array): boolean {
    const table = this.tableOf(partition, name.high);
    const at = table?.find(name.high, name.low, name.fingerprint) ?? -1;
    if (table === undefined || at < 0) return false;
    const { words } = table;
    if (!isSamePlace(words, at, seen, 0) || isDamaged(words, at)) return false;
    this.onChange(name.high, name.low);
    words[at + word.marks] = (words[at + word.marks] as number) | FLAG_DAMAGED;
    this.segments.at((words[at + word.slotAndSize] as number) >>> 16).isDamaged = true;
    return true;
  }

  fact(name: string): Fact | undefined {
    return this.#facts.get(name);
  }

  get facts(): Iterable<[string, Fact]> {
    return this.#facts;
  }

  /** Sets or, with undefined, removes a fact. Returns the previous one. */
  setFact(name: string, fact: Fact | undefined): Fact | undefined {
    const before = this.#facts.get(name);
    if (before !== undefined) this.segments.at(before.slot).lose(before.units);
    if (fact !== undefined) this.segments.at(fact.slot).gain(fact.units);
    this.factUnits += (fact?.units ?? 0) - (before?.units ?? 0);
    if (fact === undefined) this.#facts.delete(name);
    else this.#facts.set(name, fact);
    return before;
  }

  fit(): void {
    this.isLoading = false;
    this.expected.clear();
    for (const entries of this.#partitions.values()) entries.fit();
  }

  #addPartition(partition: number): PartitionIndex {
    const entries = new PartitionIndex(this.expected.get(partition));
    this.expected.delete(partition);
    this.#partitions.set(partition, entries);
    return entries;
  }

  /**
   * Looks up the key of the entry at `from`. Returns its table's array, and the offset of the key's current entry in
   * it, or -1.
   */
  #lookup(partition: number, entry: Uint32Array, from: number): { readonly words: Uint32Array; readonly at: number } {
    const table = this.tableOf(partition, entry[from] as number);
    if (table === undefined) return NOWHERE;
    const { hashHigh, hashLow, fingerprint } = word;
    const at = table.find(
      entry[from + hashHigh] as number,
      entry[from + hashLow] as number,
      entry[from + fingerprint] as number,
    );
    return { words: table.words, at };
  }

  #gain(partition: number, words: Uint32Array, at: number): void {
    const slotAndSize = words[at + word.slotAndSize] as number;
    const segment = this.segments.at(slotAndSize >>> 16);
    const units = segment.unitsAt(words[at + word.offset] as number, slotAndSize & SIZE_MAX);
    segment.gain(units);
    this.#count(partition, liveBytesOf(units, 1));
  }

  #lose(partition: number, words: Uint32Array, at: number): void {
    this.onChange(words[at + word.hashHigh] as number, words[at + word.hashLow] as number);
    const slotAndSize = words[at + word.slotAndSize] as number;
    const segment = this.segments.at(slotAndSize >>> 16);
    const units = segment.unitsAt(words[at + word.offset] as number, slotAndSize & SIZE_MAX);
    segment.lose(units);
    this.#count(partition, -liveBytesOf(units, 1));
  }

  #count(partition: number, bytes: number): void {
    while (this.#liveBytes.length <= partition) this.#liveBytes.push(0);
    this.#liveBytes[partition] = (this.#liveBytes[partition] as number) + bytes;
  }
}

export function nameAt(words: Uint32Array, at: number): Name {
  return {
    high: words[at + word.hashHigh] as number,
    low: words[at + word.hashLow] as number,
    fingerprint: words[at + word.fingerprint] as number,
  };
}

/** Whether two entries name the same position in the log. */
function isSamePlace(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): boolean {
  return a[aAt + word.offset] === b[bAt + word.offset] && a[aAt + word.slotAndSize] === b[bAt + word.slotAndSize];
}

function copyEntry(from: Uint32Array, at: number, to: Uint32Array, toAt: number): void {
  for (let w = 0; w < ENTRY_WORDS; w++) to[toAt + w] = from[at + w] as number;
}
