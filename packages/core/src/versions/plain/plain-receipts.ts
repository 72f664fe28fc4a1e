/** The past operations of a plain state (plain-state.ts), as places in its bytes. The object is used again for each state. */
import { STAMP_MAX, stampMs, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { COUNTER_MAX } from "../actor.js";
import { OPERATION_ID_BYTES } from "../operation.js";
import type { Cursor } from "./cursor.js";

export const NO_RECEIPTS: readonly Uint8Array[] = [];
export const OPERATION_BYTES = OPERATION_ID_BYTES + 8;
/** Those of two states are compared with each other, so a state with more takes the general path. A full round has 161. */
const RECEIPTS_MAX = 192;

export class PlainReceipts {
  size = 0;
  /** The largest of their stamps. */
  newest = 0 as Stamp;
  #bytes: Uint8Array = new Uint8Array();
  /** Where each begins, and where the last one ends. */
  readonly #starts = new Int32Array(RECEIPTS_MAX + 1);
  readonly #stamps = new Float64Array(RECEIPTS_MAX);

  /** Reads a blob of past-operation.ts. Returns false if it is malformed, or has too many. */
  read(cursor: Cursor): boolean {
    const end = cursor.uvarint() + cursor.at;
    let size = 0;
    let newest = 0;
    this.#bytes = cursor.bytes;
    do {
      this.#starts[size] = cursor.skip(OPERATION_BYTES);
      const stamp = cursor.uvarint();
      cursor.u48();
      const boot = cursor.uvarint();
      const birth = cursor.uvarint();
      const chain = cursor.uvarint();
      const n = cursor.uvarint();
      const isActor = boot <= COUNTER_MAX && birth <= COUNTER_MAX && chain < limits.chainsMax;
      if (cursor.at < 0 || !isActor || n === 0 || n > COUNTER_MAX || stamp > STAMP_MAX) return false;
      this.#stamps[size++] = stamp;
      newest = Math.max(newest, stamp);
    } while (cursor.at < end && size < RECEIPTS_MAX);
    this.#starts[size] = cursor.at;
    this.size = size;
    this.newest = newest as Stamp;
    return cursor.at === end;
  }

  /** Whether one of them is of the operation with this id. */
  names(id: Uint8Array): boolean {
    return this.#has(id, 0, id.length);
  }

  /** Whether one of them is this encoded past operation. */
  includes(bytes: Uint8Array, from: number, end: number): boolean {
    // No encoded operation is the beginning of another.
    return this.#has(bytes, from, end);
  }

  /** Those that `other` lacks, as views of the state's bytes. */
  without(other: PlainReceipts): readonly Uint8Array[] {
    let lacking: Uint8Array[] | undefined;
    for (let at = 0; at < this.size; at++) {
      const isKept = other.includes(this.#bytes, this.#starts[at] as number, this.#starts[at + 1] as number);
      if (!isKept) (lacking ??= []).push(this.#viewAt(at));
    }
    return lacking ?? NO_RECEIPTS;
  }

  /** Returns those that a version with this stamp passes on, as retries.ts chooses them, or else all the others. */
  select(which: "passed on" | "leaving", stamp: Stamp, passedOnMax: number): readonly Uint8Array[] {
    const sinceMs = stampMs(stamp) - limits.operationMemoryMs;
    let selected: Uint8Array[] | undefined;
    for (let at = 0, left = passedOnMax; at < this.size; at++) {
      const isPassedOn = stampMs(this.#stamps[at] as Stamp) >= sinceMs && left-- > 0;
      if (isPassedOn === (which === "passed on")) (selected ??= []).push(this.#viewAt(at));
    }
    return selected ?? NO_RECEIPTS;
  }

  #viewAt(at: number): Uint8Array {
    return this.#bytes.subarray(this.#starts[at], this.#starts[at + 1]);
  }

  /** Whether one of them begins with this range of `bytes`. Making views to compare them would take longer. */
  #has(bytes: Uint8Array, from: number, end: number): boolean {
    const own = this.#bytes;
    // The ids of one client differ in their last byte.
    const last = OPERATION_ID_BYTES - 1;
    for (let at = 0; at < this.size; at++) {
      const shift = (this.#starts[at] as number) - from;
      if (own[from + last + shift] !== bytes[from + last]) continue;
      let same = from;
      while (same < end && own[same + shift] === bytes[same]) same++;
      if (same === end) return true;
    }
    return false;
  }
}
