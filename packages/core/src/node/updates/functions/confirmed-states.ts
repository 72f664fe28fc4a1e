/**
 * Remembers which of the states that this node's functions have written are on the disks of all owners (decision 96,
 * I1331).
 *
 * A new version normally copies the receipts of the versions that it replaces, so that an owner which has missed those
 * writes still recognizes their retries. But if all owners have confirmed a state, each of them has its receipts
 * already, and moves them to its journal. So the next version need not copy them, which keeps states small.
 */
import { low32 } from "../../../base/bytes.js";
import type { KeyId } from "../../../base/key-id.js";

/**
 * A new version copies receipts from the state that it replaces, so that an owner which has missed those writes still
 * recognizes their retries. It copies at most this many, plus one for each sibling of that state.
 */
export const PASSED_ON_MAX = 32;
/**
 * The size of the hash table, of 256 KiB, that has for each key the digest of its last state that all owners have
 * confirmed. If another key has overwritten a key's entry, its state counts as not confirmed. That only means that its
 * next version copies a few more receipts.
 */
const SLOTS = 32_768;

export class ConfirmedStates {
  #digests: BigUint64Array | undefined;

  /**
   * Notes the digest of a state if all owners have confirmed it. Call it when the state's write has finished, and no
   * further reply is awaited.
   */
  spread({ hash }: KeyId, digest: bigint, isOnAllOwners: boolean): void {
    if (isOnAllOwners) (this.#digests ??= new BigUint64Array(SLOTS))[low32(hash) % SLOTS] = digest;
  }

  /**
   * How many receipts a key's next version must copy, at most, from the state that it replaces. It need copy none if
   * all owners have confirmed that state, and so have its receipts. `digest` is the state's digest, or undefined if it
   * is not the state that this node has stored. `versions` is its number of siblings, and `isNamed` says whether the
   * next version has a receipt of its own.
   */
  passedOnMax({ hash }: KeyId, digest: bigint | undefined, versions: number, isNamed: boolean): number {
    const isConfirmed = digest !== undefined && this.#digests?.[low32(hash) % SLOTS] === digest;
    // If the key is deleted later, its tombstone is kept for as long as a retry may need the newest receipt in its
    // state (I53). So the state must not be left without that receipt: the old ones may be dropped only by a version
    // that brings a newer one of its own.
    return isConfirmed && isNamed ? 0 : versions + PASSED_ON_MAX;
  }
}
