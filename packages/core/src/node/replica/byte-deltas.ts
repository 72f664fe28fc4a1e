/** Describes bytes by the stretches that they share with other bytes, so that many states of a large key take little memory. */
import { Reader, type Writer } from "../../base/bytes.js";
import { noText } from "../../base/no-text.js";

/** The shortest stretch that is looked for. */
const BLOCK = 16;
/** Bounds the index, and the time to make it. */
const BLOCKS_MAX = 2 ** 19;
/** How far from its expected place a stretch is looked for, if the index does not know it. */
const NEAR = 48;
/**
 * The elements of a list resemble each other, so the search may follow the wrong ones. After every few stretches it
 * checks so many bytes against the index.
 */
const AHEAD = 256;
const STRETCHES_UNCHECKED = 16;

/**
 * Appends steps that make `target` of `base`: new bytes (blob), then the length and the start of a stretch of `base`
 * (varints). Takes linear time. False if the writer would get more than `bytesMax`.
 */
export function writeDelta(writer: Writer, target: Uint8Array, base: Uint8Array, bytesMax: number): boolean {
  const words = wordsOf(target);
  const finder = new Finder(base);
  let done = 0;
  let shift = 0;
  let stretches = 0;
  for (let at = 0; at + BLOCK <= target.length;) {
    const found = finder.find(words, at, at + shift, at - done);
    if (found < 0) {
      // Bytes that have nothing in common are passed ever faster. An odd step still meets the blocks of the index.
      at += 1 + 2 * ((at - done) >>> 9);
      continue;
    }
    shift = found - at;
    let start = at;
    while (start > done && start + shift > 0 && target[start - 1] === base[start - 1 + shift]) start--;
    const end = Math.min(target.length, base.length - shift);
    while (at + 4 <= end && words.getInt32(at, true) === finder.words.getInt32(at + shift, true)) at += 4;
    while (at < end && target[at] === base[at + shift]) at++;
    if (writer.length + start - done > bytesMax) return false;
    writer.uvarint(start - done);
    writer.part(target, done, start);
    writer.uvarint(at - start);
    writer.uvarint(start + shift);
    done = at;
    if (++stretches % STRETCHES_UNCHECKED === 0) shift = finder.shiftAhead(words, at) ?? shift;
  }
  if (writer.length + target.length - done > bytesMax) return false;
  writer.blob(target.subarray(done));
  return true;
}

class Finder {
  readonly words: DataView;
  /** By the hash of a block, its place; -1 if several blocks have that hash. */
  readonly #index: Int32Array;

  constructor(base: Uint8Array) {
    this.words = wordsOf(base);
    this.#index = this.#indexed();
  }

  /** Where the base has the block at `at`, or -1. `missed`: how many bytes before it were not found. */
  find(target: DataView, at: number, expected: number, missed: number): number {
    const place = this.#index[hashAt(target, at) & (this.#index.length - 1)] as number;
    if (this.#has(place, target, at)) return place;
    if (this.#has(expected, target, at)) return expected;
    for (let off = 1; off <= NEAR && (missed === BLOCK / 2 || missed === NEAR); off++) {
      if (this.#has(expected + off, target, at)) return expected + off;
      if (this.#has(expected - off, target, at)) return expected - off;
    }
    return -1;
  }

  /** How far the next block that the index knows has moved. */
  shiftAhead(target: DataView, from: number): number | undefined {
    for (let at = from; at < from + AHEAD && at + BLOCK <= target.byteLength; at++) {
      const place = this.#index[hashAt(target, at) & (this.#index.length - 1)] as number;
      if (this.#has(place, target, at)) return place - at;
    }
    return undefined;
  }

  #has(place: number, target: DataView, at: number): boolean {
    const { words } = this;
    if (place < 0 || place + BLOCK > words.byteLength) return false;
    for (let off = 0; off < BLOCK; off += 4)
      if (words.getInt32(place + off, true) !== target.getInt32(at + off, true)) return false;
    return true;
  }

  #indexed(): Int32Array {
    const { words } = this;
    const size = 2 ** Math.ceil(Math.log2(words.byteLength + BLOCK));
    const step = Math.max(BLOCK, size / BLOCKS_MAX);
    const index = new Int32Array((2 * size) / step);
    for (let at = 0; at + BLOCK <= words.byteLength; at += step) {
      const slot = hashAt(words, at) & (index.length - 1);
      index[slot] = index[slot] === 0 ? at : -1;
    }
    return index;
  }
}

function wordsOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function hashAt(words: DataView, at: number): number {
  let hash = 0;
  for (let off = 0; off < BLOCK; off += 4) {
    hash = Math.imul(hash ^ words.getInt32(at + off, true), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}

/** Bytes as stretches: where each ends, and where it starts in the base, or as `~start` in the memory of the deltas. */
interface Pieces {
  readonly ends: number[];
  readonly starts: number[];
}

/**
 * Applies the deltas, which are slices of `memory`, one after the other. They are joined in pairs, so the bytes are copied
 * only once. With another base than theirs, the result is wrong, but nothing is thrown.
 */
export function applyDeltas(base: Uint8Array, deltas: readonly Uint8Array[], memory: Uint8Array): Uint8Array {
  const joined = (from: number, end: number): Pieces => {
    const middle = (from + end) >>> 1;
    return middle === from
      ? piecesOf(deltas[from] as Uint8Array, memory)
      : through(joined(from, middle), joined(middle, end));
  };
  const { ends, starts } = joined(0, deltas.length);
  const bytes = new Uint8Array(ends.at(-1) ?? 0);
  starts.forEach((start, piece) => {
    const at = ends[piece - 1] ?? 0;
    const from = start < 0 ? ~start : start;
    bytes.set((start < 0 ? memory : base).subarray(from, from + (ends[piece] as number) - at), at);
  });
  return bytes;
}

function piecesOf(delta: Uint8Array, memory: Uint8Array): Pieces {
  const pieces: Pieces = { ends: [], starts: [] };
  for (const reader = new Reader(noText, delta); ;) {
    const fresh = reader.blob();
    add(pieces, fresh.length, ~(fresh.byteOffset - memory.byteOffset));
    if (reader.remaining === 0) return pieces;
    add(pieces, reader.uvarint(), reader.uvarint());
  }
}

function add({ ends, starts }: Pieces, length: number, start: number): void {
  if (length === 0) return;
  ends.push((ends.at(-1) ?? 0) + length);
  starts.push(start);
}

/** `second`, whose base is the result of `first`, in terms of the base of `first`. */
function through(first: Pieces, second: Pieces): Pieces {
  const pieces: Pieces = { ends: [], starts: [] };
  second.starts.forEach((start, at) => {
    const length = (second.ends[at] as number) - (second.ends[at - 1] ?? 0);
    if (start < 0) return add(pieces, length, start);
    const end = Math.min(start + length, first.ends.at(-1) ?? 0);
    for (let from = start, piece = pieceAt(first.ends, start); from < end; piece++) {
      const source = first.starts[piece] as number;
      const skipped = from - (first.ends[piece - 1] ?? 0);
      const to = Math.min(end, first.ends[piece] as number);
      add(pieces, to - from, source < 0 ? source - skipped : source + skipped);
      from = to;
    }
  });
  return pieces;
}

function pieceAt(ends: readonly number[], place: number): number {
  let low = 0;
  let high = ends.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ends[middle] as number) <= place) low = middle + 1;
    else high = middle;
  }
  return low;
}
