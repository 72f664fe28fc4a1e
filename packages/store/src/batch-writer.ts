/**
 * Encodes batches as records into a commit group, and adds them to the index at once, so that they can be read before
 * they are on disk. LogWriter decides when a group is fsynced.
 */
import { assert, type Batch, type EntryChanges, type MetaWrite, type RecordWrite } from "@kvorum/core";
import { encodeEntryChanges } from "./format/entry-changes.js";
import { high32, low32, type Hash64 } from "./format/hash.js";
import { encodePredecessor, type Predecessor } from "./format/predecessor.js";
import {
  emptyHead,
  encodeRecord,
  HEAD_BYTES,
  isFact,
  isPinned,
  kinds,
  recordBytes,
  UNIT_BYTES,
  type Head,
} from "./format/record.js";
import type { Group } from "./group.js";
import type { KeyIndex, Name } from "./index/key-index.js";
import { listRecord, type RecordFields } from "./list-record.js";
import type { RecordCache } from "./record-cache.js";

export interface BatchWriterOptions {
  readonly hash64: Hash64;
  /** A second hash of the key, salted per store, so that a client cannot choose keys that collide in both. */
  readonly fingerprint: (key: Uint8Array) => number;
  readonly encodeName: (name: string) => Uint8Array;
  readonly index: KeyIndex;
  readonly cache: RecordCache;
  /** The sorted index. Its `apply` returns a function that undoes the changes. */
  readonly order: { apply(changes: EntryChanges): () => void };
}

/**
 * The store's counters: `sequence` is the number of the last batch, and `facts` is how many facts (metadata records)
 * were written so far.
 */
export interface Counts {
  readonly sequence: number;
  readonly facts: number;
}

const NOTHING = new Uint8Array(0);

export class BatchWriter {
  readonly #options: BatchWriterOptions;
  /**
   * The previous segment, which the active segment's first record must name. It is set only while the active segment is
   * still empty.
   */
  opening: Predecessor | undefined;
  #sequence: number;
  #facts: number;
  readonly #head = emptyHead(kinds.put);

  constructor(options: BatchWriterOptions, opening: Predecessor | undefined, counts: Counts) {
    this.#options = options;
    this.opening = opening;
    this.#sequence = counts.sequence;
    this.#facts = counts.facts;
  }

  get counts(): Counts {
    return { sequence: this.#sequence, facts: this.#facts };
  }

  /** Resets the counters of batches and facts, for example after batches were undone. */
  goBackTo({ sequence, facts }: Counts): void {
    this.#sequence = sequence;
    this.#facts = facts;
  }

  write(group: Group, batch: Batch): void {
    const { drops = [], records = [], meta = [], entries } = batch;
    let left =
      drops.length + records.length + meta.length + (entries === undefined ? 0 : 1) + (batch.heard === true ? 1 : 0);
    if (left > 0) this.#sequence++;
    for (const partition of drops) this.#drop(group, partition, --left === 0);
    for (const record of records) this.#record(group, record, --left === 0);
    if (entries !== undefined) this.#entries(group, entries, --left === 0);
    for (const fact of meta) this.#fact(group, fact, --left === 0);
    if (batch.heard === true) this.#heard(group, --left === 0);
    assert(left === 0, "the last record of a batch is marked as its end");
  }

  /**
   * Writes a batch again that recovery found after the fsynced part of a segment. The batch keeps its sequence number,
   * so that a second recovery that finds both copies treats them as one.
   */
  rewrite(group: Group, batch: Batch, sequence: number): void {
    const last = this.#sequence;
    this.#sequence = sequence - 1;
    this.write(group, batch);
    this.#sequence = Math.max(last, sequence);
  }

  #open(group: Group): void {
    const before = this.opening;
    if (before === undefined) return;
    this.opening = undefined;
    group.opens = before;
    this.#append(group, withoutValue(kinds.opened), NOTHING, encodePredecessor(before), true);
  }

  #record(group: Group, write: RecordWrite, isLast: boolean): void {
    const { index, fingerprint } = this.#options;
    const { partition, key, value, hash, digest = 0n, mark = 0, tag = 0 } = write;
    const high = high32(hash);
    const low = low32(hash);
    const name: Name = { high, low, fingerprint: fingerprint(key) };
    if (value === undefined) {
      const fields = withoutValue(kinds.remove, partition, high, low, name.fingerprint);
      this.#append(group, fields, key, NOTHING, isLast, name.fingerprint);
      group.undo.remove(index, partition, name);
      return;
    }
    const fields = {
      kind: kinds.put,
      partition,
      high,
      low,
      digestHigh: high32(digest),
      digestLow: low32(digest),
      mark,
      tag,
    };
    const at = this.#append(group, fields, key, value, isLast, name.fingerprint, write.isCold);
    group.undo.put(index, partition, group.segment.entries?.words as Uint32Array, at);
  }

  #drop(group: Group, partition: number, isLast: boolean): void {
    const { segment } = group;
    this.#open(group);
    // The record stores its own position in the log as the boundary of the drop. When compaction copies it into a later
    // segment, it still removes only what was written before this position.
    const fields = withoutValue(kinds.drop, partition, segment.id, segment.end / UNIT_BYTES);
    this.#append(group, fields, NOTHING, NOTHING, isLast);
    group.undo.drop(this.#options.index, partition);
  }

  #fact(group: Group, { name, value }: MetaWrite, isLast: boolean): void {
    const { index, encodeName } = this.#options;
    const { segment } = group;
    this.#open(group);
    const key = encodeName(name);
    const kind = value === undefined ? kinds.removeFact : kinds.putFact;
    const offset = segment.end / UNIT_BYTES;
    const units = recordBytes(key.length, value?.length ?? 0) / UNIT_BYTES;
    this.#facts = (this.#facts + 1) >>> 0;
    this.#append(group, withoutValue(kind), key, value ?? NOTHING, isLast);
    const copy = value?.slice();
    segment.entries?.facts.push({ name, value: copy, offset, units });
    const fact = copy === undefined ? undefined : { value: copy, slot: segment.slot, offset, units };
    group.undo.setFact(index, name, fact);
  }

  #entries(group: Group, changes: EntryChanges, isLast: boolean): void {
    this.#append(group, withoutValue(kinds.entries), NOTHING, encodeEntryChanges(changes), isLast);
    group.undo.changedEntries(this.#options.order.apply(changes));
  }

  #heard(group: Group, isLast: boolean): void {
    this.#append(group, withoutValue(kinds.heard), NOTHING, NOTHING, isLast);
  }

  /**
   * Encodes a record into the commit group, and adds an entry for it to the list for the segment's index file. Returns
   * the offset of that entry in the list's `words`, or -1 for a kind of record that gets no such entry.
   */
  #append(
    group: Group,
    fields: RecordFields,
    key: Uint8Array,
    value: Uint8Array,
    isLast: boolean,
    fingerprint = 0,
    isCold = false,
  ): number {
    this.#open(group);
    const { segment, slab } = group;
    const length = recordBytes(key.length, value.length);
    const offset = segment.end;
    const at = slab.take(length);
    assert(group.base + at === offset, "a record lies in the file where the index says");
    for (let padding = at + HEAD_BYTES + key.length + value.length; padding < at + length; padding++)
      slab.bytes[padding] = 0;
    const { kind, high, low } = fields;
    const head = this.#headOf(fields, key.length, value.length, isLast, group.base);
    encodeRecord(this.#options.hash64, slab.bytes, slab.view, at, segment.id, offset, head, key, value);
    segment.end += length;
    if (kind === kinds.put && !isCold)
      this.#options.cache.add({ high, low, segment: segment.id, offset: offset / UNIT_BYTES }, key, value);
    else if (isPinned(kind)) segment.pin(length / UNIT_BYTES);
    return isFact(kind) || kind === kinds.entries ? -1 : listRecord(segment, fields, fingerprint, offset, length);
  }

  /**
   * Fills in the header of a record. It reuses one object, because allocating one for each record would load the
   * garbage collector on the write path.
   */
  #headOf(fields: RecordFields, keyLength: number, valueLength: number, isLast: boolean, proven: number): Head {
    const head = this.#head;
    head.kind = fields.kind;
    head.isLast = isLast;
    head.partition = fields.partition;
    head.keyLength = keyLength;
    head.valueLength = valueLength;
    head.tag = fields.tag;
    head.mark = fields.mark;
    head.facts = this.#facts;
    head.sequence = this.#sequence;
    head.hashHigh = fields.high;
    head.hashLow = fields.low;
    head.digestHigh = fields.digestHigh;
    head.digestLow = fields.digestLow;
    head.proven = proven;
    return head;
  }
}

/** The header fields for any record other than a put of a key's value. */
function withoutValue(kind: number, partition = 0, high = 0, low = 0, digestLow = 0): RecordFields {
  return { kind, partition, high, low, digestHigh: 0, digestLow, mark: 0, tag: 0 };
}
