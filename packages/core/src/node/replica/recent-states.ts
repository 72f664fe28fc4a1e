/**
 * The states that versions with a change record have replaced lately, in memory only. A writer that brings no record may
 * have read one of them, and its coordinator needs it to tell what that writer has changed (decision 63).
 */
import { low32 } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { ampleMemory } from "../../base/memory-shares.js";
import { stateLayout } from "../../versions/state-codec.js";

/** An entry has its key's tag, its state's length and the place of the slot's entry before it, and then the state. */
const TAG_AT = 0;
const LENGTH_AT = 4;
const EARLIER_AT = 8;
const HEADER_BYTES = 16;
const SLOTS = 4096;

/**
 * A ring of bytes, because every replica does this for every update, and objects that live for a second are the most
 * expensive ones for the garbage collector. Places count all bytes ever written, from 1.
 */
export class RecentStates {
  #ring = new Uint8Array();
  #view = new DataView(this.#ring.buffer);
  /** By slot, the place of its newest entry. */
  #newest = new Float64Array();
  #end = 1;

  constructor(readonly bytesMax = ampleMemory.recentStatesBytesMax) {}

  get memoryBytes(): number {
    return this.#ring.length;
  }

  /** Keys whose writes have no records cost one comparison. */
  replaced(hash: bigint, before: Uint8Array, after: Uint8Array): void {
    if (after[0] !== stateLayout.FORMAT.EXTENDED || before.length > limits.recordedReadBytesMax) return;
    const place = this.#take(HEADER_BYTES + before.length);
    const at = place % this.bytesMax;
    const tag = low32(hash);
    this.#view.setUint32(at + TAG_AT, tag);
    this.#view.setUint32(at + LENGTH_AT, before.length);
    this.#view.setFloat64(at + EARLIER_AT, this.#newest[tag % SLOTS] as number);
    this.#ring.set(before, at + HEADER_BYTES);
    this.#newest[tag % SLOTS] = place;
  }

  /**
   * The newest first, each valid until the next state is replaced. States of other keys may be among them; no context of
   * this key covers their dots.
   */
  *of(hash: bigint): Iterable<Uint8Array> {
    const tag = low32(hash);
    const oldest = Math.max(1, this.#end - this.bytesMax);
    for (let place = this.#newest[tag % SLOTS] ?? 0; place >= oldest;) {
      const at = place % this.bytesMax;
      const from = at + HEADER_BYTES;
      if (this.#view.getUint32(at + TAG_AT) === tag)
        yield this.#ring.subarray(from, from + this.#view.getUint32(at + LENGTH_AT));
      place = this.#view.getFloat64(at + EARLIER_AT);
    }
  }

  /** The place for an entry. None goes round the ring's end, and the ring has its full size only when that is needed. */
  #take(bytes: number): number {
    const size = this.bytesMax;
    const left = size - (this.#end % size);
    const place = bytes > left ? this.#end + left : this.#end;
    this.#end = place + bytes;
    if (this.#ring.length < Math.min(size, this.#end)) {
      const ring = new Uint8Array(Math.min(size, this.#end * 4));
      ring.set(this.#ring);
      [this.#ring, this.#view] = [ring, new DataView(ring.buffer)];
      if (this.#newest.length === 0) this.#newest = new Float64Array(SLOTS);
    }
    return place;
  }
}
