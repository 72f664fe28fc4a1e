/**
 * Binary deltas: encodes a byte string by the ranges that it shares with another one (the *base*), so that many states
 * of a large key take little memory.
 */
import { Reader, type Writer } from "../../base/bytes.js";
import { noText } from "../../base/no-text.js";

/**
 * A delta describes a byte string by the ranges that it shares with another one, the *base*. Shared ranges are found by
 * comparing blocks of this many bytes, so shorter ones are missed.
 */
const BLOCK = 16;
/**
 * To compute a delta, blocks of the byte string that it refers to (the *base*) are put into a hash table. At most this
 * many are, which limits the size of that table and the time to build it.
 */
const BLOCKS_MAX = 2 ** 19;
/**
 * A delta copies blocks from another byte string, the *base*. If the hash table of the base's blocks does not find a
 * block, the base is searched for it up to this many bytes around the offset at which it is expected.
 */
const NEAR = 48;
/**
 * The hash table of the base is built only after this many bytes without a match, because building it takes longer than
 * all the rest. A small change ends sooner, and the bytes after it are found near their expected offset.
 */
const MISSED_WITHOUT_TABLE = 6 * NEAR;
/**
 * A binary delta describes a new byte string by ranges that it copies from another one, the *base*. This is how many
 * bytes of the new string the encoder looks up in a hash table of the base when it checks its alignment.
 *
 * The encoder guesses that each range is shifted by as much as the previous one: if offset 100 matched offset 120 of
 * the base, it tries 170 for 150. In a list of similar elements, a guess that is off by one element still gives short
 * matches, so the encoder would keep it. The check replaces the guess by the shift of the first match in the table.
 */
const AHEAD = 256;
/**
 * After this many ranges that a delta copies from its base, the encoder checks that it is still comparing the right
 * places of the two byte strings (see `AHEAD`).
 */
const STRETCHES_UNCHECKED = 16;

/**
 * Appends a delta to `writer` that rebuilds `target` from `base`. The delta alternates between literal bytes (a blob)
 * and a range to copy from `base` (its length and start, as varints). Takes linear time. Returns false if the writer
 * would grow beyond `bytesMax`.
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
      // The bytes of `target` at `at` were not found in `base`, the byte string that the delta copies from, so move on.
      // The step grows with the distance from the last match, to get through new data quickly. `finder` has indexed
      // `base` only at multiples of 16 bytes or more, so the step is always odd: an even one might never line up with
      // those offsets.
      at += 1 + 2 * ((at - done) >>> 9);
      continue;
    }
    shift = found - at;
    let start = at;
    while (start > done && start + shift > 0 && target[start - 1] === base[start - 1 + shift]) start--;
    const end = Math.min(target.length, base.length - shift);
    while (at + BLOCK <= end && isSameBlock(words, at, finder.words, at + shift)) at += BLOCK;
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
  /**
   * A hash table of the *base*, the byte string that a delta copies from. It maps the hash of a piece of `BLOCK` bytes
   * to that piece's offset in the base, or to -1 if several pieces have that hash.
   */
  #index: Int32Array | undefined;

  constructor(base: Uint8Array) {
    this.words = wordsOf(base);
  }

  /**
   * Searches the *base*, the byte string that a delta copies from, for the `BLOCK` bytes that `target` has at `at`.
   * Returns their offset in the base, or -1. `expected` is the likeliest offset, and `missed` is the number of bytes of
   * `target` since the last match.
   */
  find(target: DataView, at: number, expected: number, missed: number): number {
    const place = this.#index !== undefined || missed > MISSED_WITHOUT_TABLE ? this.#lookUp(target, at) : -1;
    if (place >= 0) return place;
    if (this.#has(expected, target, at)) return expected;
    const looksNear = missed === BLOCK / 2 || (missed > 0 && missed <= MISSED_WITHOUT_TABLE && missed % NEAR === 0);
    for (let off = 1; looksNear && off <= NEAR; off++) {
      if (this.#has(expected + off, target, at)) return expected + off;
      if (this.#has(expected - off, target, at)) return expected - off;
    }
    return -1;
  }

  /**
   * Looks ahead in `target`, from the offset `from`, for the first block of bytes that is also in the hash table of the
   * *base*, the byte string that a delta copies from. Returns that block's offset in the base minus its offset in
   * `target`, or undefined if there is none within `AHEAD` bytes.
   */
  shiftAhead(target: DataView, from: number): number | undefined {
    for (let at = from; at < from + AHEAD && at + BLOCK <= target.byteLength; at++) {
      const place = this.#lookUp(target, at);
      if (place >= 0) return place - at;
    }
    return undefined;
  }

  /** The offset of the block in the base according to the hash table, or -1. */
  #lookUp(target: DataView, at: number): number {
    const index = (this.#index ??= this.#indexed());
    const place = index[hashAt(target, at) & (index.length - 1)] as number;
    return this.#has(place, target, at) ? place : -1;
  }

  #has(place: number, target: DataView, at: number): boolean {
    return place >= 0 && place + BLOCK <= this.words.byteLength && isSameBlock(target, at, this.words, place);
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

function isSameBlock(a: DataView, atA: number, b: DataView, atB: number): boolean {
  return (
    a.getInt32(atA, true) === b.getInt32(atB, true) &&
    a.getInt32(atA + 4, true) === b.getInt32(atB + 4, true) &&
    a.getInt32(atA + 8, true) === b.getInt32(atB + 8, true) &&
    a.getInt32(atA + 12, true) === b.getInt32(atB + 12, true)
  );
}

function hashAt(words: DataView, at: number): number {
  let hash = 0;
  for (let off = 0; off < BLOCK; off += 4) {
    hash = Math.imul(hash ^ words.getInt32(at + off, true), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}

/**
 * A decoded binary delta: it describes a byte string as a sequence of pieces, each either copied from another string
 * (the *base*) or given literally. `ends[i]` is where piece `i` ends in the described string. `starts[i]` is where its
 * bytes come from: an offset in the base or, if negative, the complement (`~`) of the offset of its literal bytes in
 * the buffer that holds the encoded deltas.
 */
interface Pieces {
  readonly ends: number[];
  readonly starts: number[];
}

/**
 * Rebuilds a byte string by applying binary diffs from {@link writeDelta} to `base`, one after the other. All `deltas`
 * must be slices of the one buffer `memory`. They are first combined in pairs into a single diff, so that the bytes are
 * copied only once. If they were made for a different base, the result is wrong, but nothing is thrown.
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

/**
 * Combines two consecutive deltas into one. `second` applies to the result of `first`. The combined delta gives the
 * same bytes directly from the base of `first`.
 */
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
