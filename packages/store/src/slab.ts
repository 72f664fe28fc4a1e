/**
 * A growing buffer that holds the records of one commit group, so that they are appended in one piece and need no
 * buffer each.
 */

const INITIAL_BYTES = 64 * 1024;
/**
 * If an unusually large commit group has grown the buffer beyond this size, it is replaced by a small one afterwards.
 */
const KEPT_BYTES_MAX = 16 * 1024 * 1024;

export class Slab {
  bytes = new Uint8Array(INITIAL_BYTES);
  view = new DataView(this.bytes.buffer);
  used = 0;

  /** Reserves room for a record and returns where it begins. */
  take(length: number): number {
    const at = this.used;
    this.used += length;
    if (this.used > this.bytes.length) {
      const grown = new Uint8Array(Math.max(this.used, this.bytes.length * 2));
      grown.set(this.bytes.subarray(0, at));
      this.bytes = grown;
      this.view = new DataView(grown.buffer);
    }
    return at;
  }

  get written(): Uint8Array {
    return this.bytes.subarray(0, this.used);
  }

  /** Empties the buffer for the next commit group. */
  reset(): void {
    this.used = 0;
    if (this.bytes.length <= KEPT_BYTES_MAX) return;
    this.bytes = new Uint8Array(INITIAL_BYTES);
    this.view = new DataView(this.bytes.buffer);
  }
}
