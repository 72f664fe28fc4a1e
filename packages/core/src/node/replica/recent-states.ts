/**
 * The states that versions with a change record have replaced lately, in memory only. A writer that brings no record may
 * have read one of them, and its coordinator needs it to tell what that writer has changed (decision 63).
 */
import { CopyPool, low32 } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { stateLayout } from "../../versions/state-codec.js";

interface Entry {
  readonly body: Uint8Array;
  readonly earlier: Entry | undefined;
}

/** What an entry takes in memory besides its state. */
const ENTRY_BYTES = 200;

export class RecentStates {
  /** The newest entry of each key. When `young` has half of the bytes, it becomes `old`, so no entry is removed singly. */
  #young = new Map<number, Entry>();
  #old = new Map<number, Entry>();
  #youngBytes = 0;
  readonly #copies = new CopyPool();

  /** Keys whose writes have no records cost one comparison. */
  replaced(hash: bigint, before: Uint8Array, after: Uint8Array): void {
    if (after[0] !== stateLayout.FORMAT.EXTENDED || before.length > limits.recordedReadBytesMax) return;
    if (this.#youngBytes > limits.recentStatesBytesMax / 2) {
      [this.#old, this.#young, this.#youngBytes] = [this.#young, new Map(), 0];
    }
    const slot = slotOf(hash);
    this.#young.set(slot, { body: this.#copies.copy(before), earlier: this.#young.get(slot) });
    this.#youngBytes += before.length + ENTRY_BYTES;
  }

  /** The newest first. States of other keys may be among them; no context of this key covers their dots. */
  *of(hash: bigint): Iterable<Uint8Array> {
    for (const generation of [this.#young, this.#old])
      for (let entry = generation.get(slotOf(hash)); entry !== undefined; entry = entry.earlier) yield entry.body;
  }
}

/** A small integer, because that is the cheapest key of a map. */
function slotOf(hash: bigint): number {
  return low32(hash) >>> 2;
}
