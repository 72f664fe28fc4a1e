/** Reads and writes binary values, big-endian: a writer with a growing buffer, and a reader with a position. */

/** UTF-8 encoding, supplied by the runtime because plain JavaScript has no TextEncoder. */
export interface TextCodec {
  /**
   * Writes `text` as UTF-8 at `offset` and returns the number of bytes written. `target` must have room for 3 bytes per
   * UTF-16 unit.
   */
  encodeInto(text: string, target: Uint8Array, offset: number): number;
  /** Reads UTF-8 from `start` up to `end`. Bytes that are not UTF-8 become U+FFFD. */
  decode(source: Uint8Array, start: number, end: number): string;
}

/** Thrown by decoders for malformed input. Catch it where the bytes were received. */
export class MalformedError extends Error {
  override readonly name = "MalformedError";
}

const INITIAL_BYTES = 256;
const NO_BYTES = new Uint8Array();
/**
 * U+FFFD, which decoders return in place of bytes that are not UTF-8. Valid text can contain it too, so finding it does
 * not prove an error.
 */
const REPLACEMENT = "\ufffd";

export function uvarintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}

/** A growing buffer. `length` bytes are written; `take` returns a copy of them, `view` the bytes themselves. */
export class Writer {
  #bytes: Uint8Array;
  length = 0;

  constructor(
    readonly text: TextCodec,
    initialBytes: number = INITIAL_BYTES,
  ) {
    this.#bytes = new Uint8Array(initialBytes);
  }

  /** The size of the present buffer in bytes. */
  get capacity(): number {
    return this.#bytes.length;
  }

  /** The present buffer, of which `length` bytes are written: valid until the next write or reset. */
  get buffer(): Uint8Array {
    return this.#bytes;
  }

  /** Makes room for `extra` more bytes. */
  reserve(extra: number): void {
    if (this.length + extra > this.#bytes.length) this.#grow(this.length + extra);
  }

  #grow(needed: number): void {
    // Leave some spare room. Otherwise the few fields that follow a large value would double the buffer.
    const grown = new Uint8Array(Math.max(needed + INITIAL_BYTES, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.length));
    this.#bytes = grown;
  }

  u8(value: number): void {
    this.reserve(1);
    this.#bytes[this.length++] = value;
  }

  u16(value: number): void {
    this.reserve(2);
    this.#bytes[this.length++] = value >>> 8;
    this.#bytes[this.length++] = value;
  }

  u32(value: number): void {
    this.reserve(4);
    this.patchU32(this.length, value);
    this.length += 4;
  }

  /** An integer below 2^48, in 6 bytes. */
  u48(value: number): void {
    this.u16(Math.floor(value / 0x1_0000_0000));
    this.u32(value >>> 0);
  }

  u64(value: bigint): void {
    this.u32(high32(value));
    this.u32(low32(value));
  }

  /** An integer from 0 to 2^53 - 1, in groups of seven bits, least significant first. */
  uvarint(value: number): void {
    if (value < 0x80) this.u8(value);
    else this.#longUvarint(value);
  }

  #longUvarint(value: number): void {
    this.reserve(8);
    const bytes = this.#bytes;
    let at = this.length;
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest & 0x7f) | 0x80;
    bytes[at++] = rest;
    this.length = at;
  }

  /** Writes the bytes without a length prefix. */
  raw(value: Uint8Array): void {
    if (value.length === 0) return;
    this.reserve(value.length);
    this.#bytes.set(value, this.length);
    this.length += value.length;
  }

  /**
   * Writes a short range of `source`, without a length prefix. It copies byte by byte, which for a few bytes is cheaper
   * than creating a view of them.
   */
  part(source: Uint8Array, from: number, end: number): void {
    this.reserve(end - from);
    for (let at = from; at < end; at++) this.#bytes[this.length++] = source[at] as number;
  }

  /** Bytes, preceded by their length. */
  blob(value: Uint8Array): void {
    this.uvarint(value.length);
    this.raw(value);
  }

  /** UTF-8 text, preceded by its length in bytes. */
  string(value: string): void {
    this.reserve(value.length * 3 + 8);
    // The length in bytes is known only after encoding. Most texts are ASCII, so write the number of characters as the
    // length first. If that turns out wrong, move the text to fit the right length.
    const start = this.length;
    this.uvarint(value.length);
    const from = this.length;
    const size = this.text.encodeInto(value, this.#bytes, from);
    if (size !== value.length) {
      this.#bytes.copyWithin(start + uvarintBytes(size), from, from + size);
      this.length = start;
      this.uvarint(size);
    }
    this.length += size;
  }

  /** Overwrites a byte written earlier. */
  patchU8(at: number, value: number): void {
    this.#bytes[at] = value;
  }

  /** Overwrites 4 bytes written earlier, for a length that is known only at the end. */
  patchU32(at: number, value: number): void {
    const bytes = this.#bytes;
    bytes[at] = value >>> 24;
    bytes[at + 1] = value >>> 16;
    bytes[at + 2] = value >>> 8;
    bytes[at + 3] = value;
  }

  /** The written bytes without a copy: valid until the next write or reset. */
  view(from = 0): Uint8Array {
    return this.#bytes.subarray(from, this.length);
  }

  /** The written bytes, copied. */
  take(from = 0): Uint8Array {
    return this.#bytes.slice(from, this.length);
  }

  reset(): void {
    this.length = 0;
  }
}

/**
 * Reads values from bytes. Every read past the end throws {@link MalformedError}. Blobs are slices of the source, not
 * copies.
 */
export class Reader {
  offset: number;

  constructor(
    readonly text: TextCodec,
    readonly bytes: Uint8Array,
    offset = 0,
    public end: number = bytes.length,
  ) {
    this.offset = offset;
  }

  /** Continues at another range of the same bytes, so that one reader serves many values. */
  moveTo(offset: number, end: number): void {
    this.offset = offset;
    this.end = end;
  }

  get remaining(): number {
    return this.end - this.offset;
  }

  #advance(count: number): number {
    const at = this.offset;
    if (count > this.end - at) throw new MalformedError(`${count} bytes wanted at offset ${at}, ${this.end - at} left`);
    this.offset = at + count;
    return at;
  }

  u8(): number {
    return this.bytes[this.#advance(1)] as number;
  }

  u16(): number {
    const at = this.#advance(2);
    return ((this.bytes[at] as number) << 8) | (this.bytes[at + 1] as number);
  }

  u32(): number {
    return u32At(this.bytes, this.#advance(4));
  }

  u48(): number {
    const high = this.u16();
    return high * 0x1_0000_0000 + this.u32();
  }

  u64(): bigint {
    return u64At(this.bytes, this.#advance(8));
  }

  uvarint(): number {
    const first = this.bytes[this.offset] as number;
    const isShort = first < 0x80 && this.offset < this.end;
    if (!isShort) return this.#longUvarint();
    this.offset++;
    return first;
  }

  #longUvarint(): number {
    const { bytes, offset } = this;
    let value = 0;
    let scale = 1;
    for (let count = 0; count < 8; count++) {
      if (offset + count >= this.end) this.#advance(count + 1);
      const byte = bytes[offset + count] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        // Each number has one encoding: equal values must give equal bytes, because they are compared by hash.
        if (byte === 0 && count > 0) throw new MalformedError("a number that is not in its shortest encoding");
        if (value > Number.MAX_SAFE_INTEGER) break;
        this.offset = offset + count + 1;
        return value;
      }
      scale *= 0x80;
    }
    throw new MalformedError("a number above 2^53 - 1");
  }

  /**
   * Reads the number of items in a list whose items take at least `eachBytes` bytes each. Throws if it is above `most`,
   * or if the remaining bytes can't hold that many.
   */
  count(eachBytes = 1, most = Infinity): number {
    const count = this.uvarint();
    if (count > most) throw new MalformedError(`${count} items at once, at most ${most}`);
    if (count * eachBytes > this.remaining)
      throw new MalformedError(`${count} items announced, ${this.remaining} bytes left`);
    return count;
  }

  raw(count: number): Uint8Array {
    const at = this.#advance(count);
    return count === 0 ? NO_BYTES : this.bytes.subarray(at, at + count);
  }

  blob(): Uint8Array {
    return this.raw(this.uvarint());
  }

  /** Skips a length-prefixed byte string, and returns the offset at which its content begins. */
  skipBlob(): number {
    return this.#advance(this.uvarint());
  }

  /**
   * Reads length-prefixed UTF-8 text. Invalid UTF-8 is refused as malformed, because decoding it and encoding it again
   * would give different, longer bytes.
   */
  string(): string {
    const size = this.uvarint();
    const at = this.#advance(size);
    const text = this.text.decode(this.bytes, at, at + size);
    if (hasReplacement(text) && !isTextOf(this.text, text, this.bytes.subarray(at, at + size)))
      throw new MalformedError("text that is not UTF-8");
    return text;
  }

  /** Throws if unread bytes are left. */
  finish(): void {
    if (this.remaining !== 0) throw new MalformedError(`${this.remaining} bytes too many`);
  }
}

/** Whether `bytes` are UTF-8. */
export function isUtf8(text: TextCodec, bytes: Uint8Array): boolean {
  const decoded = text.decode(bytes, 0, bytes.length);
  return !decoded.includes(REPLACEMENT) || isTextOf(text, decoded, bytes);
}

/** Whether the text contains U+FFFD. For names and other short texts, a loop is faster than `includes`. */
function hasReplacement(text: string): boolean {
  if (text.length > 24) return text.includes(REPLACEMENT);
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) === 0xfffd) return true;
  return false;
}

function isTextOf(codec: TextCodec, text: string, bytes: Uint8Array): boolean {
  const again = new Uint8Array(text.length * 3);
  return equalBytes(again.subarray(0, codec.encodeInto(text, again, 0)), bytes);
}

/**
 * From this length on, byte arrays are compared four bytes at a time. For shorter ones, creating the views would cost
 * more than it saves.
 */
const BY_WORDS_FROM = 256;

/**
 * Quickly skips a common prefix of two byte arrays, and returns its length. The result is only a lower bound, and is 0
 * for short arrays, so the caller compares the rest byte by byte.
 */
function equalUpTo(a: Uint8Array, b: Uint8Array, length: number): number {
  if (length < BY_WORDS_FROM) return 0;
  const x = new DataView(a.buffer, a.byteOffset, length);
  const y = new DataView(b.buffer, b.byteOffset, length);
  let at = 0;
  while (at + 4 <= length && x.getInt32(at, true) === y.getInt32(at, true)) at += 4;
  return at;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = equalUpTo(a, b, a.length); i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  if (bytes.length < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (bytes[i] !== prefix[i]) return false;
  return true;
}

/** Lexicographic order of bytes: negative, zero or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = equalUpTo(a, b, shared); i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/**
 * A scratch buffer for splitting a 64-bit hash into its 32-bit halves, and joining them. Bigint arithmetic would
 * allocate an object for each step, several times for each request.
 */
const whole = new BigUint64Array(1);
const halves = new Uint32Array(whole.buffer);
const [LOW, HIGH] = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1 ? [0, 1] : [1, 0];

export function low32(hash: bigint): number {
  whole[0] = hash;
  return halves[LOW] as number;
}

export function high32(hash: bigint): number {
  whole[0] = hash;
  return halves[HIGH] as number;
}

export function joined(high: number, low: number): bigint {
  halves[HIGH] = high;
  halves[LOW] = low;
  return whole[0] as bigint;
}

/** Reads eight bytes, big-endian. */
export function u64At(bytes: Uint8Array, at: number): bigint {
  return joined(u32At(bytes, at), u32At(bytes, at + 4));
}

export function u32At(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
  const low = ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
  return ((high << 16) | low) >>> 0;
}

/** The size of the buffers that the copies of a {@link CopyPool} share. */
const CHUNK_BYTES = 64 * 1024;
/**
 * A {@link CopyPool} copies a record of more bytes than this into a buffer of its own, and not into a shared buffer.
 */
const SHARED_BYTES_MAX = 8 * 1024;

/**
 * Copies small records into shared 64 KiB buffers, because allocating one buffer for each costs more than the copy. A
 * retained copy keeps its whole buffer alive.
 */
export class CopyPool {
  #chunk = new Uint8Array(CHUNK_BYTES);
  #used = 0;

  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > SHARED_BYTES_MAX) return bytes.slice();
    if (this.#used + bytes.length > CHUNK_BYTES) {
      this.#chunk = new Uint8Array(CHUNK_BYTES);
      this.#used = 0;
    }
    const from = this.#used;
    this.#used += bytes.length;
    this.#chunk.set(bytes, from);
    return this.#chunk.subarray(from, this.#used);
  }
}
