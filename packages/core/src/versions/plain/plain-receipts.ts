/**
 * The deduplication records (past-operation.ts) inside a state that the fast path reads (plain-state.ts). They are not
 * decoded, but kept as offsets into the state's bytes. One object is reused for each state.
 */
import { STAMP_MAX, stampMs, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { NONE } from "../../base/none.js";
import { COUNTER_MAX } from "../actor.js";
import { OPERATION_ID_BYTES } from "../operation.js";
import type { Cursor } from "./cursor.js";

export const NO_RECEIPTS: readonly Uint8Array[] = NONE;
export const OPERATION_BYTES = OPERATION_ID_BYTES + 8;
/**
 * The most deduplication records that a state may have on the fast path. The fast path compares the records of two
 * states pair by pair, so a state with more takes the general path. The largest batch of patches on one key leaves 161
 * records, and so still fits.
 */
const RECEIPTS_MAX = 192;

export class PlainReceipts {
  size = 0;
  /** The largest timestamp among the deduplication records. */
  newest = 0 as Stamp;
  #bytes: Uint8Array = new Uint8Array();
  /** The offset at which each deduplication record begins, followed by the offset at which the last one ends. */
  readonly #starts = new Int32Array(RECEIPTS_MAX + 1);
  readonly #stamps = new Float64Array(RECEIPTS_MAX);

  /**
   * Reads a version's deduplication records, as past-operation.ts encodes them, preceded by their length. Returns false
   * if they are malformed, or if there are more than `RECEIPTS_MAX`.
   */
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

  /** Whether one of the deduplication records has this idempotency key. */
  names(id: Uint8Array): boolean {
    return this.#has(id, 0, id.length);
  }

  /** Whether one of the deduplication records equals the encoded record in `bytes` from `from` to `end`. */
  includes(bytes: Uint8Array, from: number, end: number): boolean {
    // `#has` only tests whether one of the state's deduplication records begins with the given range of `bytes`. That
    // range is a whole encoded deduplication record, and no such record is a prefix of another. So a match means that
    // the two are equal.
    return this.#has(bytes, from, end);
  }

  /** The deduplication records that this state has and `other` lacks, as views of this state's bytes. */
  without(other: PlainReceipts): readonly Uint8Array[] {
    let lacking: Uint8Array[] | undefined;
    for (let at = 0; at < this.size; at++) {
      const isKept = other.includes(this.#bytes, this.#starts[at] as number, this.#starts[at + 1] as number);
      if (!isKept) (lacking ??= []).push(this.#viewAt(at));
    }
    return lacking ?? NO_RECEIPTS;
  }

  /**
   * When a new version with the timestamp `stamp` replaces this state, the state's deduplication records fall into two
   * groups. This returns the group that `which` names:
   *
   * - `passed on`: the records that the new version inherits. These are the first `passedOnMax` whose writes are recent
   *   enough to be retried, as in retries.ts.
   * - `leaving`: all others, which move to the journal.
   */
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

  /**
   * Whether one of the deduplication records begins with the range of `bytes` from `from` to `end`. That range holds
   * either an idempotency key, with which each record begins, or a whole encoded record. It compares byte by byte,
   * because creating subarrays would take longer.
   */
  #has(bytes: Uint8Array, from: number, end: number): boolean {
    const own = this.#bytes;
    // Compare the last byte of the id first, because that is where the ids of one client differ.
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
