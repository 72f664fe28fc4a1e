/**
 * Compaction: copies the live records of some closed segments into a new one, then deletes the old ones. Reads and writes continue meanwhile. The
 * process may end at any point: the old segments are only deleted once the new one is complete on disk.
 *
 * Of two records of a key, the one in the later segment is newer. The new segment lies behind all closed ones and in front of the one that receives
 * writes during the merge. So a copied record is the newest up to that point, and the record that replaces it lies behind it.
 */
import { assert } from "@kvorum/core";
import type { DiskError } from "./disk.js";
import { decodeHead, keyOf, kinds, recordBytes, UNIT_BYTES, valueOf, type Head } from "./format/record.js";
import { nameAt } from "./index/key-index.js";
import { ENTRY_WORDS, FLAG_DAMAGED, SIZE_MAX, word } from "./index/partition-table.js";
import { LiveList } from "./live-list.js";
import { headOf, MergeOutput, NOTHING, type OutputOptions } from "./merge-output.js";
import { PinnedCopier } from "./merge-pinned.js";
import { idAt, type RecordCache } from "./record-cache.js";
import type { Segment, SegmentSet } from "./segment.js";
import { wait, type Task } from "./task.js";
import { Window, WINDOW_BYTES } from "./window.js";

export interface MergeOptions extends OutputOptions {
  readonly encodeName: (name: string) => Uint8Array;
  readonly segments: SegmentSet;
  readonly cache: RecordCache;
  /** Calls `done` when all batches applied so far have settled; with false if the store has failed. */
  readonly barrier: (done: (isWhole: boolean) => void) => void;
}

/** An entry whose copy is in the output but not flushed yet. */
interface Copy {
  readonly partition: number;
  readonly entry: Uint32Array;
  readonly offset: number;
  readonly isDamaged: boolean;
}

interface FactCopy {
  readonly name: string;
  readonly offset: number;
  readonly units: number;
}

interface WholeRecord {
  readonly head: Head;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export class Merge {
  readonly #options: MergeOptions;
  readonly #inputs: readonly Segment[];
  readonly #output: MergeOutput;
  #copies: Copy[] = [];
  #facts: FactCopy[] = [];
  /** Records that could not be copied because they are damaged. */
  damagedRecords = 0;

  constructor(options: MergeOptions, inputs: readonly Segment[], output: Segment) {
    assert(
      inputs.every(({ id, isClosed }) => isClosed && id < output.id),
      "a merge copies from closed segments into a later one",
    );
    this.#options = options;
    this.#inputs = inputs;
    this.#output = new MergeOutput(options, output, () => this.#switchAll());
  }

  get copiedBytes(): number {
    return this.#output.copiedBytes;
  }

  /** Returns undefined on success. After an error, {@link finish} must run before any other merge: the index already uses some of the copies. */
  *run(): Task<DiskError | undefined> {
    const { files, segments } = this.#options;
    const hasOlder = (id: number): boolean =>
      segments.all.some((other) => other.id < id && !this.#inputs.includes(other));
    const pinned = new PinnedCopier({ ...this.#options, hasOlder }, this.#output);
    let error: DiskError | undefined;
    for (const input of this.#inputs) error ??= yield* pinned.copy(input);
    // A record that was replaced when we looked becomes live again if its replacement does not fit on the disk. So repeat until the inputs hold
    // nothing live.
    for (let isLeft = true; isLeft && error === undefined;) {
      error = yield* this.#copyLive();
      if (error === undefined && !(yield* wait<boolean>((done) => this.#options.barrier(done)))) return "failed";
      isLeft = this.#inputs.some(({ liveRecords }) => liveRecords > 0);
    }
    error ??= yield* this.#output.seal();
    if (error !== undefined) return error;
    // Keep the output even if all its records are dead by now: the batch that replaced them may not be on disk yet.
    return yield* files.alone(() => files.discard(this.#inputs));
  }

  /**
   * Seals the output of a merge that ran out of disk space, with the copies that were flushed. Until then no segment may be deleted: recovery ignores
   * the unflushed end of an unsealed output, so the originals are still needed.
   */
  *finish(): Task<DiskError | undefined> {
    this.#copies = [];
    this.#facts = [];
    return (yield* this.#output.cutBack()) ?? (yield* this.#output.seal());
  }

  *#copyLive(): Task<DiskError | undefined> {
    const { index } = this.#options;
    const bySlot = new Map<number, LiveList>(this.#inputs.map(({ slot }) => [slot, new LiveList()]));
    for (const partition of [...index.partitions]) {
      const entries = index.all(partition);
      for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
        bySlot.get((entries[at + word.slotAndSize] as number) >>> 16)?.add(partition, entries, at);
      }
      yield* this.#output.breathe(0);
    }
    for (const input of this.#inputs) {
      const live = bySlot.get(input.slot) as LiveList;
      const error = (yield* this.#copyEntries(input, live)) ?? (yield* this.#copyFacts(input));
      if (error !== undefined) return error;
    }
    return yield* this.#output.flush();
  }

  *#copyEntries(input: Segment, live: LiveList): Task<DiskError | undefined> {
    const window = new Window(input, input.end, new Uint8Array(Math.min(input.end, WINDOW_BYTES)));
    const { words } = live;
    for (const at of live.inOrder()) {
      const partition = live.partitionAt(at);
      if (!this.#options.index.isAs(partition, words, at)) continue;
      const entry = words.slice(at, at + ENTRY_WORDS);
      const found = yield* this.#recordOf(window, input, entry);
      const offset = this.#output.end;
      if (found === undefined) this.#addMarker(partition, entry);
      else this.#output.add(found.head, found.key, found.value, entry[word.fingerprint] as number);
      this.#copies.push({ partition, entry, offset, isDamaged: found === undefined });
      const error = yield* this.#output.flushSlice();
      if (error !== undefined) return error;
    }
    return undefined;
  }

  *#recordOf(window: Window, input: Segment, entry: Uint32Array): Task<WholeRecord | undefined> {
    const { hash64 } = this.#options;
    const at = (entry[word.offset] as number) * UNIT_BYTES;
    const units = (entry[word.slotAndSize] as number) & SIZE_MAX;
    if (((entry[word.marks] as number) & FLAG_DAMAGED) !== 0) return undefined;
    let bytes = yield* window.at(at, units * UNIT_BYTES);
    let view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const head = decodeHead(hash64, bytes, view, 0, { segment: input.id, offset: at });
    if (head?.kind !== kinds.put || head.hashHigh !== entry[0] || head.hashLow !== entry[1]) return undefined;
    bytes = yield* window.at(at, recordBytes(head.keyLength, head.valueLength));
    view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const value = valueOf(hash64, bytes, view, 0, head);
    return value === undefined ? undefined : { head, key: keyOf(bytes, 0, head), value };
  }

  *#copyFacts(input: Segment): Task<DiskError | undefined> {
    const { index, encodeName } = this.#options;
    const output = this.#output;
    const held = [...index.facts].filter(([, { slot }]) => slot === input.slot);
    for (const [name, fact] of held) {
      if (index.fact(name) !== fact) continue;
      const key = encodeName(name);
      const value = fact.value ?? NOTHING;
      const isDamaged = fact.value === undefined;
      const place = { offset: output.end / UNIT_BYTES, units: recordBytes(key.length, value.length) / UNIT_BYTES };
      const kind = isDamaged ? kinds.damagedFact : kinds.putFact;
      output.add(headOf({ kind, keyLength: key.length, valueLength: value.length }), key, value, 0);
      output.segment.entries?.facts.push({ name, value: fact.value, isDamaged, ...place });
      this.#facts.push({ name, ...place });
      const error = yield* output.flushSlice();
      if (error !== undefined) return error;
    }
    return undefined;
  }

  /** Writes a marker in place of a damaged record, so that its key still reads as damaged after the segment is deleted. */
  #addMarker(partition: number, entry: Uint32Array): void {
    const head: Head = {
      ...headOf({ kind: kinds.damaged, keyLength: 0, valueLength: 0 }),
      ...{ partition, hashHigh: entry[0] as number, hashLow: entry[1] as number },
      digestLow: entry[word.fingerprint] as number,
    };
    this.#output.add(head, NOTHING, NOTHING, head.digestLow);
    this.damagedRecords++;
  }

  /** The copies are on disk: point the index to them. */
  #switchAll(): void {
    const { index } = this.#options;
    const { slot } = this.#output.segment;
    for (const copy of this.#copies) this.#switch(copy);
    this.#copies = [];
    for (const { name, offset, units } of this.#facts) {
      const fact = index.fact(name);
      const isStill = fact !== undefined && this.#inputs.some((input) => input.slot === fact.slot);
      if (isStill) index.setFact(name, { value: fact.value, slot, offset, units });
    }
    this.#facts = [];
  }

  #switch({ partition, entry, offset, isDamaged }: Copy): void {
    const { index, cache, segments } = this.#options;
    const { id, slot } = this.#output.segment;
    if (!isDamaged) {
      const isMoved = index.move(partition, nameAt(entry, 0), entry, slot, offset / UNIT_BYTES);
      if (isMoved) cache.move(idAt(segments, entry, 0), id, offset / UNIT_BYTES);
      return;
    }
    if (!index.isAs(partition, entry, 0)) return;
    const marker = entry.slice();
    marker[word.offset] = offset / UNIT_BYTES;
    marker[word.slotAndSize] = (slot << 16) | (recordBytes(0, 0) / UNIT_BYTES);
    marker[word.marks] = (entry[word.marks] as number) | FLAG_DAMAGED;
    index.put(partition, marker);
  }
}
