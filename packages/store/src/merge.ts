/**
 * Compaction, called a *merge* in this package: copies the live records of some closed segments into a new segment,
 * then deletes the old ones. Reads and writes continue meanwhile. The process may end at any point: the old segments
 * are deleted only once the new one is complete on disk.
 *
 * Of two records of a key, the one in the later segment is newer. The new segment is ordered after all closed ones, and
 * before the one that receives writes during the compaction. So a copied record is the newest up to that point, and any
 * record that replaces it comes after it.
 */
import { assert, wait, type Task } from "@kvorum/core";
import type { DiskError } from "./disk.js";
import {
  decodeHead,
  emptyHead,
  kinds,
  recordBytes,
  UNIT_BYTES,
  valueOf,
  type Head,
  type Place,
} from "./format/record.js";
import { ENTRY_WORDS, FLAG_DAMAGED, isDamaged, SIZE_MAX, word } from "./index/entry-table.js";
import { LiveList } from "./live-list.js";
import { headFromWords, MergeOutput, NOTHING, type OutputOptions } from "./merge-output.js";
import { PinnedCopier } from "./merge-pinned.js";
import { idAt, type RecordCache } from "./record-cache.js";
import type { Segment, SegmentSet } from "./segment.js";
import { Window, WINDOW_BYTES } from "./window.js";

export interface MergeOptions extends OutputOptions {
  readonly encodeName: (name: string) => Uint8Array;
  readonly segments: SegmentSet;
  readonly cache: RecordCache;
  /**
   * Calls `done` when all batches applied so far are on disk or have failed. It passes false if some of them have
   * failed.
   */
  readonly barrier: (done: (isWhole: boolean) => void) => void;
  readonly discard: (segments: readonly Segment[]) => Task<DiskError | undefined>;
}

/**
 * A record that has been copied to the compaction's output, but not fsynced yet. The index still points to the
 * original.
 */
interface Copy {
  readonly live: LiveList;
  /** The offset of the record's index entry in `live.words`. */
  readonly at: number;
  readonly offset: number;
  readonly isDamaged: boolean;
}

interface FactCopy {
  readonly name: string;
  readonly offset: number;
  readonly units: number;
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

  /**
   * Runs the compaction, and returns undefined on success. After an error, {@link finish} must run before any other
   * compaction, because the index already points to some of the copies.
   */
  *run(): Task<DiskError | undefined> {
    const { discard, segments } = this.#options;
    const hasOlder = (id: number): boolean =>
      segments.all.some((other) => other.id < id && !this.#inputs.includes(other));
    const pinned = new PinnedCopier({ ...this.#options, hasOlder }, this.#output);
    let error: DiskError | undefined;
    for (const input of this.#inputs) error ??= yield* pinned.copy(input);
    // A record that was skipped as replaced becomes live again if its replacement is undone because the disk is full.
    // So repeat until the input segments have no live records left.
    for (let isLeft = true; isLeft && error === undefined;) {
      error = yield* this.#copyLive();
      if (error === undefined && !(yield* wait<boolean>((done) => this.#options.barrier(done)))) return "failed";
      isLeft = this.#inputs.some(({ liveRecords }) => liveRecords > 0);
    }
    error ??= yield* this.#output.seal();
    if (error !== undefined) return error;
    // Keep the output even if all its records are dead by now: the batch that replaced them may not be on disk yet.
    return yield* discard(this.#inputs);
  }

  /**
   * Seals the output of a compaction that ran out of disk space, keeping the copies that were fsynced. Until then no
   * segment may be deleted: recovery ignores the end of an unsealed output unless it is known to be fsynced, so the
   * originals are still needed.
   */
  *finish(): Task<DiskError | undefined> {
    this.#copies = [];
    this.#facts = [];
    return (yield* this.#output.cutBack()) ?? (yield* this.#output.seal());
  }

  *#copyLive(): Task<DiskError | undefined> {
    const { index } = this.#options;
    const bySlot = new Map<number, LiveList>(this.#inputs.map(({ slot }) => [slot, new LiveList()]));
    let lookedAtBytes = 0;
    for (const partition of [...index.partitions]) {
      for (const { words } of index.tablesOf(partition)) {
        addBySlot(bySlot, partition, words);
        lookedAtBytes += words.byteLength;
      }
      if (lookedAtBytes < this.#output.sliceBytes) continue;
      lookedAtBytes = 0;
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
      if (!this.#options.index.isAs(live.partitionAt(at), words, at)) continue;
      const offset = (words[at + word.offset] as number) * UNIT_BYTES;
      const indexedBytes = ((words[at + word.slotAndSize] as number) & SIZE_MAX) * UNIT_BYTES;
      if (!window.has(offset, indexedBytes)) yield* window.moveTo(offset, indexedBytes);
      const head = this.#headAt(window, { segment: input.id, offset }, words, at);
      // Take the length from the record's header, because the size in the index entry is capped for a large record.
      const length = head === undefined ? 0 : recordBytes(head.keyLength, head.valueLength);
      if (!window.has(offset, length)) yield* window.moveTo(offset, length);
      const to = this.#output.end;
      const isCopied = head !== undefined && this.#copy(window, offset, head, words[at + word.fingerprint] as number);
      if (!isCopied) this.#addMarker(live, at);
      this.#copies.push({ live, at, offset: to, isDamaged: !isCopied });
      const error = this.#output.isSliceFull ? yield* this.#output.flush() : undefined;
      if (error !== undefined) return error;
    }
    return undefined;
  }

  /**
   * Decodes the header of the record that the index entry at `at` points to. Returns undefined if the record is
   * damaged, or does not match the entry.
   */
  #headAt({ bytes, view, from }: Window, place: Place, words: Uint32Array, at: number): Head | undefined {
    if (isDamaged(words, at)) return undefined;
    const head = decodeHead(this.#options.hash64, bytes, view, place.offset - from, place);
    const isOfEntry =
      head?.kind === kinds.put &&
      head.hashHigh === words[at + word.hashHigh] &&
      head.hashLow === words[at + word.hashLow];
    return isOfEntry ? head : undefined;
  }

  /** Copies a record to the output. Returns false, and copies nothing, if its value is damaged. */
  #copy({ bytes, view, from }: Window, offset: number, head: Head, fingerprint: number): boolean {
    const at = offset - from;
    if (valueOf(this.#options.hash64, bytes, view, at, head) === undefined) return false;
    this.#output.copy(head, bytes.subarray(at, at + recordBytes(head.keyLength, head.valueLength)), fingerprint);
    return true;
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
      output.add(emptyHead(kind, key.length, value.length), key, value, 0);
      output.segment.entries?.facts.push({ name, value: fact.value, isDamaged, ...place });
      this.#facts.push({ name, ...place });
      const error = yield* output.flushSlice();
      if (error !== undefined) return error;
    }
    return undefined;
  }

  /** Writes a marker in place of a damaged record, so that its key still reads as damaged after the segment is deleted. */
  #addMarker(live: LiveList, at: number): void {
    const head = headFromWords(live.words, at, kinds.damaged, live.partitionAt(at));
    this.#output.add(head, NOTHING, NOTHING, head.digestLow);
    this.damagedRecords++;
  }

  /** Points the index to the copies made so far. It is called once they are on disk. */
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

  #switch({ live, at, offset, isDamaged }: Copy): void {
    const { index, cache, segments } = this.#options;
    const { id, slot } = this.#output.segment;
    const { words } = live;
    const partition = live.partitionAt(at);
    if (!isDamaged) {
      const isMoved = index.move(partition, words, at, slot, offset / UNIT_BYTES);
      if (isMoved) cache.move(idAt(segments, words, at), id, offset / UNIT_BYTES);
      return;
    }
    if (!index.isAs(partition, words, at)) return;
    const marker = words.slice(at, at + ENTRY_WORDS);
    marker[word.offset] = offset / UNIT_BYTES;
    marker[word.slotAndSize] = (slot << 16) | (recordBytes(0, 0) / UNIT_BYTES);
    marker[word.marks] = (marker[word.marks] as number) | FLAG_DAMAGED;
    index.put(partition, marker);
  }
}

/**
 * Adds each entry of an index table to the list for its segment, if `lists` has one. The table's unused slots are
 * skipped, because their segment number is 0, which no segment has.
 */
function addBySlot(lists: ReadonlyMap<number, LiveList>, partition: number, entries: Uint32Array): void {
  for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
    lists.get((entries[at + word.slotAndSize] as number) >>> 16)?.add(partition, entries, at);
  }
}
