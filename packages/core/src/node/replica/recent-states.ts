/**
 * The states that versions with a change record have replaced lately, in memory only. A writer that brings no record may
 * have read one of them, and its coordinator needs it to tell what that writer has changed (decision 62).
 */
import { low32, Reader, Writer } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { ampleMemory } from "../../base/memory-shares.js";
import type { Primitives } from "../../base/primitives.js";
import type { KeyState } from "../../versions/key-state.js";
import { decodeState, encodeState, stateLayout } from "../../versions/state-codec.js";
import { applyDeltas, writeDelta } from "./byte-deltas.js";

/** A state that was replaced. */
export interface RecentState {
  /** Only its vector and its dots are to be used. */
  readonly outline: KeyState;
  /** The state, in memory of its own. Undefined if a later state, on which it depends, was not kept. */
  readonly restore: () => KeyState | undefined;
}

/** A larger state is kept as this byte, its hash, its outline, and a delta against the state that has replaced it. */
const WHOLE_BYTES_MAX = 4096;
const AS_DELTA = 0;
const NO_VALUE = new Uint8Array();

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

  constructor(
    private readonly primitives: Primitives,
    readonly bytesMax = ampleMemory.recentStatesBytesMax,
  ) {}

  get memoryBytes(): number {
    return this.#ring.length;
  }

  /** Keys whose writes have no records cost two comparisons. */
  replaced(hash: bigint, before: Uint8Array, after: Uint8Array): void {
    const { EXTENDED } = stateLayout.FORMAT;
    if (after[0] !== EXTENDED && before[0] !== EXTENDED) return;
    // A state without records may never be kept, so no delta depends on one.
    const isWhole = before.length <= WHOLE_BYTES_MAX || after[0] !== EXTENDED;
    const kept = (isWhole ? undefined : this.#asDelta(hash, before, after)) ?? before;
    if (HEADER_BYTES + kept.length >= this.bytesMax) return;
    const place = this.#take(HEADER_BYTES + kept.length);
    const at = place % this.bytesMax;
    const tag = low32(hash);
    this.#view.setUint32(at + TAG_AT, tag);
    this.#view.setUint32(at + LENGTH_AT, kept.length);
    this.#view.setFloat64(at + EARLIER_AT, this.#newest[tag % SLOTS] as number);
    this.#ring.set(kept, at + HEADER_BYTES);
    this.#newest[tag % SLOTS] = place;
  }

  /**
   * The newest first, each valid until the next one is taken. `stored` returns the key's state on this node. States of other
   * keys may be among them; no context of this key covers their dots.
   */
  *of(hash: bigint, stored: () => Uint8Array | undefined): Iterable<RecentState> {
    const { text } = this.primitives;
    let base: Uint8Array | undefined;
    let deltas: Uint8Array[] = [];
    let left = limits.recentStatesSearchedMax;
    for (const kept of this.#entriesOf(hash)) {
      if (left-- === 0) return;
      if (kept[0] !== AS_DELTA) {
        base = kept;
        deltas = [];
        yield { outline: this.#decode(kept), restore: () => this.#decode(kept.slice()) };
        continue;
      }
      const reader = new Reader(text, kept, 1);
      const check = reader.u64();
      const outline = decodeState(reader);
      deltas.push(reader.raw(reader.remaining));
      const restore = (): KeyState | undefined => {
        if (deltas.length > 0) {
          base = applyDeltas(base ?? stored() ?? NO_VALUE, deltas, this.#ring);
          deltas = [];
        }
        return base !== undefined && this.primitives.hash64(base, hash) === check ? this.#decode(base) : undefined;
      };
      yield { outline, restore };
    }
  }

  /** Undefined if that would save little. */
  #asDelta(hash: bigint, before: Uint8Array, after: Uint8Array): Uint8Array | undefined {
    const { text } = this.primitives;
    const { vector, siblings: all } = this.#decode(before);
    const siblings = all.map(({ dot, origin }, at) => ({
      dot,
      origin,
      clock: vector,
      stamp: at as Stamp,
      deleted: true,
      contentType: "",
      value: NO_VALUE,
    }));
    const writer = new Writer(text);
    writer.u8(AS_DELTA);
    writer.u64(this.primitives.hash64(before, hash));
    encodeState(writer, { vector, siblings });
    return writeDelta(writer, before, after, Math.min(before.length * 0.75, this.bytesMax)) ? writer.view() : undefined;
  }

  #decode(body: Uint8Array): KeyState {
    return decodeState(new Reader(this.primitives.text, body));
  }

  *#entriesOf(hash: bigint): Iterable<Uint8Array> {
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
      this.#ring = ring;
      this.#view = new DataView(ring.buffer);
      if (this.#newest.length === 0) this.#newest = new Float64Array(SLOTS);
    }
    return place;
  }
}
