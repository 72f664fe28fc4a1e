/**
 * A block of a *run*, one of the immutable files of the sorted index. It has sorted entries with prefix compression:
 * each omits the bytes that it shares with the previous entry (design/formats/order.md). A run is a tree of such blocks.
 * In an inner block, each entry is the last entry of a child block, and is followed by that child's position in the
 * file.
 */
import { noText, Reader, u64At, Writer } from "@kvorum/core";
import type { Hash64 } from "./hash.js";

const CHECK_BYTES = 8;
/**
 * A block is also full when its entries, decompressed, reach this multiple of the block size. Otherwise long entries
 * that differ only at their ends would make a block huge in memory.
 */
const EXPANSION_MAX = 8;
/** A block takes at least this many entries, however long they are, so that the tree stays shallow. */
const ENTRIES_MIN = 6;

export interface BlockPlace {
  readonly offset: number;
  readonly length: number;
}

/** A decoded block of the sorted index. Its entries are decompressed, and stored one after the other in `bytes`. */
export interface Block {
  readonly bytes: Uint8Array;
  /** The offset in `bytes` at which each entry begins, followed by the offset at which the last one ends. */
  readonly starts: Uint32Array;
  /** For each entry, 1 if it is a removal marker, which hides the same entry in older files of the sorted index. */
  readonly removals: Uint8Array;
  /** The file positions of the child blocks, one for each entry. Empty in a leaf block. */
  readonly children: readonly BlockPlace[];
}

/** Encodes the blocks of one level of a run's tree, one block after the other. */
export class BlockEncoder {
  readonly #body = new Writer(noText);
  #last = new Uint8Array(64);
  #lastLength = 0;
  #wholeBytes = 0;
  count = 0;

  constructor(
    readonly level: number,
    readonly blockBytes: number,
  ) {}

  get isFull(): boolean {
    return (
      this.count >= ENTRIES_MIN && Math.max(this.#body.length, this.#wholeBytes / EXPANSION_MAX) >= this.blockBytes
    );
  }

  /** The entry that was added last. These bytes are valid only until the next entry is added. */
  get last(): Uint8Array {
    return this.#last.subarray(0, this.#lastLength);
  }

  add(bytes: Uint8Array, from: number, to: number, isRemoval: boolean, child?: BlockPlace): void {
    const body = this.#body;
    const length = to - from;
    if (length > this.#last.length) {
      this.#last = new Uint8Array(2 * length);
      this.#lastLength = 0;
    }
    const last = this.#last;
    const most = this.count === 0 ? 0 : Math.min(length, this.#lastLength);
    let shared = 0;
    while (shared < most && last[shared] === bytes[from + shared]) shared++;
    body.uvarint(shared);
    body.uvarint(2 * (length - shared) + (isRemoval ? 1 : 0));
    for (let at = shared; at < length; at++) body.u8((last[at] = bytes[from + at] as number));
    if (child !== undefined) {
      body.uvarint(child.offset);
      body.uvarint(child.length);
    }
    this.#lastLength = length;
    this.#wholeBytes += length;
    this.count++;
  }

  /**
   * Appends the finished block to `output`. The block contains its run's id and its own offset, so that a misplaced
   * block is detected.
   */
  finish(hash64: Hash64, run: number, offset: number, output: Writer): BlockPlace {
    const from = output.length;
    for (const number of [run, offset, this.level, this.count, this.#wholeBytes]) output.uvarint(number);
    output.raw(this.#body.view());
    output.u64(hash64(output.view().subarray(from)));
    this.#body.reset();
    this.count = this.#wholeBytes = 0;
    return { offset, length: output.length - from };
  }
}

/** Decodes the block in `stored`, or returns undefined if it is damaged. The result shares no memory with `stored`. */
export function decodeBlock(hash64: Hash64, run: number, place: BlockPlace, stored: Uint8Array): Block | undefined {
  const end = place.length - CHECK_BYTES;
  if (stored.length !== place.length || u64At(stored, end) !== hash64(stored.subarray(0, end))) return undefined;
  const reader = new Reader(noText, stored);
  if (reader.uvarint() !== run || reader.uvarint() !== place.offset) return undefined;
  const level = reader.uvarint();
  const count = reader.uvarint();
  const wholeBytes = reader.uvarint();
  const block = emptyBlock(count, wholeBytes);
  const { bytes, starts, removals, children } = block;
  for (let index = 0, at = 0, before = 0; index < count; index++) {
    const start = at;
    for (let shared = reader.uvarint(); shared > 0; shared--) bytes[at++] = bytes[before++] as number;
    const restAndFlag = reader.uvarint();
    for (let rest = restAndFlag >>> 1; rest > 0; rest--) bytes[at++] = reader.u8();
    if (level > 0) children.push({ offset: reader.uvarint(), length: reader.uvarint() });
    removals[index] = restAndFlag & 1;
    starts[index + 1] = at;
    before = start;
  }
  return block;
}

/**
 * Allocates a block for `count` entries of `wholeBytes` in total. Its arrays share one buffer, because allocating a
 * buffer costs as much as decoding fifty entries.
 */
export function emptyBlock(count: number, wholeBytes: number): Block & { readonly children: BlockPlace[] } {
  const startsBytes = 4 * (count + 1);
  const buffer = new ArrayBuffer(startsBytes + count + wholeBytes);
  return {
    bytes: new Uint8Array(buffer, startsBytes + count),
    starts: new Uint32Array(buffer, 0, count + 1),
    removals: new Uint8Array(buffer, startsBytes, count),
    children: [],
  };
}
