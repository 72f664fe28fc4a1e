/**
 * An in-memory cache of recently replaced states, for keys whose versions have change records. If a client writes such
 * a key without a change record, the coordinator computes one. For that it needs the state that the client had read,
 * which may have been replaced since (decision 62).
 */
import { low32, Reader, Writer } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { ampleMemory } from "../../base/memory-shares.js";
import type { Primitives } from "../../base/primitives.js";
import type { KeyState } from "../../versions/key-state.js";
import { decodeState, encodeState, stateLayout } from "../../versions/state-codec.js";
import { applyDeltas, writeDelta } from "./byte-deltas.js";

/**
 * An earlier state of a key, which a write has replaced on this node, and which is still cached in memory. A client may
 * have read that state, and the coordinator compares the client's write with it to compute the write's change record.
 */
export interface RecentState {
  /**
   * The replaced state, possibly without its values. Only its version vector and the dots of its versions may be used.
   */
  readonly outline: KeyState;
  /**
   * Returns a copy of the full state. Returns undefined if the state is stored as a delta against a later state that
   * was not kept.
   */
  readonly restore: () => KeyState | undefined;
}

/**
 * A replaced state of up to this many bytes is cached as it is. A larger one is cached as its difference from the state
 * that replaced it. That form consists of the marker byte `AS_DELTA`, a hash of the state's bytes, its version vector
 * and dots, and the binary delta.
 */
const WHOLE_BYTES_MAX = 4096;
const AS_DELTA = 0;
const NO_VALUE = new Uint8Array();

/** Each cached state is preceded by a header. This is the offset in it of the low 32 bits of the key's hash. */
const TAG_AT = 0;
/** The offset, in a cached state's header, of the state's length. */
const LENGTH_AT = 4;
/**
 * The offset, in a cached state's header, of the position of the previous cached state in the same slot of the hash
 * table.
 */
const EARLIER_AT = 8;
const HEADER_BYTES = 16;
const SLOTS = 4096;

/**
 * Keeps recently replaced states in a ring buffer of bytes. Every replica adds a state for every update, and objects
 * that live for about a second are the most expensive ones for the garbage collector. A position (`place`) counts all
 * bytes ever written, from 1, so it also shows whether its entry has been overwritten.
 */
export class RecentStates {
  #ring = new Uint8Array();
  #view = new DataView(this.#ring.buffer);
  /** For each hash slot, the position of its newest entry in the ring buffer. */
  #newest = new Float64Array();
  #end = 1;

  constructor(
    private readonly primitives: Primitives,
    readonly bytesMax = ampleMemory.recentStatesBytesMax,
  ) {}

  get memoryBytes(): number {
    return this.#ring.length;
  }

  /**
   * Caches a key's state `before`, which a write has replaced by `after`. A client that has read `before` may still
   * write the key, and the coordinator then needs that state to compute the write's change record.
   *
   * Nothing is cached for a key that uses no change records. That is recognized by the first byte of both states,
   * because a state with change records has the format `EXTENDED`.
   */
  replaced(hash: bigint, before: Uint8Array, after: Uint8Array): void {
    const { EXTENDED } = stateLayout.FORMAT;
    if (after[0] !== EXTENDED && before[0] !== EXTENDED) return;
    // To save memory, a large replaced state (`before`) is cached as its binary difference from the key's new state
    // (`after`). Restoring it then needs `after`, even once that has been replaced too. Only a state in the format
    // `EXTENDED`, which can hold change records, is certain to be cached when it is replaced. So if `after` has another
    // format, `before` is cached in full.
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
   * Yields the key's recently replaced states, the newest first. Each is valid only until the next one is taken.
   * `stored` returns the key's current state on this node. It is needed because a large state is cached only as its
   * difference from the state that replaced it.
   *
   * States of other keys with a similar hash may be among the results. That is harmless: the caller looks for the state
   * that a client's context covers, and no context of this key covers their dots.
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

  /**
   * Encodes the replaced state `before` as its binary difference from its successor `after`, to save memory in the
   * cache. Returns undefined if that would save less than a quarter of its size.
   */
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

  /**
   * Allocates room for one state in the cache's ring buffer, and returns its position, which counts all bytes ever
   * allocated. The room never wraps around the end of the buffer. The buffer grows on demand, up to `bytesMax`.
   */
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
