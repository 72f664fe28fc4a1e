/**
 * Reads numbers from bytes without creating objects or throwing exceptions, because the bytes may have another format.
 * After an error, `at` is negative and all further reads return 0.
 */

const NOTHING = new Uint8Array();

export class Cursor {
  bytes: Uint8Array = NOTHING;
  at = 0;

  begin(bytes: Uint8Array, at: number): void {
    this.bytes = bytes;
    this.at = at;
  }

  u8(): number {
    const at = this.skip(1);
    return at < 0 ? 0 : (this.bytes[at] as number);
  }

  u48(): number {
    const at = this.skip(6);
    if (at < 0) return 0;
    const { bytes } = this;
    const high = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
    const middle = ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
    const low = ((bytes[at + 4] as number) << 8) | (bytes[at + 5] as number);
    return high * 0x1_0000_0000 + middle * 0x1_0000 + low;
  }

  /** Like `Reader.uvarint`: accepts only the shortest encoding, up to 2^53 - 1. */
  uvarint(): number {
    if (this.at < 0) return 0;
    const byte = this.bytes[this.at++] ?? 0x80;
    return byte < 0x80 ? byte : this.#restOfUvarint(byte);
  }

  /** A separate method, so that the common case of one byte is short enough to be inlined. */
  #restOfUvarint(first: number): number {
    const { bytes } = this;
    let { at } = this;
    let value = first & 0x7f;
    for (let scale = 0x80; at < bytes.length && scale < 0x80 ** 8; scale *= 0x80) {
      const byte = bytes[at++] as number;
      value += (byte & 0x7f) * scale;
      if (byte >= 0x80) continue;
      this.at = byte === 0 || !Number.isSafeInteger(value) ? -1 : at;
      return value;
    }
    this.at = -1;
    return 0;
  }

  /** Returns where the skipped bytes begin, or a negative number if there are too few. */
  skip(count: number): number {
    const start = this.at;
    if (start < 0 || count > this.bytes.length - start) return (this.at = -1);
    this.at = start + count;
    return start;
  }

  /** Skips a text and returns its length. The text must be ASCII with at most `bytesMax` bytes. */
  skipAscii(bytesMax: number): number {
    const size = this.uvarint();
    if (size > bytesMax) this.at = -1;
    const start = this.skip(size);
    if (start < 0) return 0;
    for (let i = start; i < this.at; i++) if ((this.bytes[i] as number) >= 0x80) this.at = -1;
    return size;
  }
}
