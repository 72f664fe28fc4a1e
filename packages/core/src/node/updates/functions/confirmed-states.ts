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
 * The number of entries, of 8 bytes each, in a hash table that has for each key the digest of its last state that all
 * owners have confirmed. A key's next version normally copies the receipts of the state that it replaces, for owners
 * that have missed that state. It need not do so if that state is in this table. So if another key has overwritten a
 * key's entry, the only cost is that some receipts are copied needlessly.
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
   * The most receipts that a key's next version copies from the state that it replaces, for owners that have missed
   * that state. Normally that is `PASSED_ON_MAX` plus the state's number of siblings (`versions`), since each sibling's
   * write has a receipt too.
   *
   * The result is 0 if all owners have confirmed the state, and the next version has a receipt of its own (`isNamed`).
   * The state must keep one recent receipt, from which garbage collection tells how long retries may still arrive.
   *
   * `digest` is the replaced state's digest. It is undefined if that state differs from this node's record, because the
   * write's quorum read has added versions to it.
   */
  passedOnMax({ hash }: KeyId, digest: bigint | undefined, versions: number, isNamed: boolean): number {
    const isConfirmed = digest !== undefined && this.#digests?.[low32(hash) % SLOTS] === digest;
    // Even if all owners have the replaced state (`isConfirmed`), its receipts may be dropped from the key's state only
    // if the new version has a newer receipt of its own (`isNamed`). If the key is deleted later, its tombstone must
    // stay for as long as any write of the key may be retried (I53). Garbage collection computes that time from the
    // newest receipt in the key's state, and does not read the journal.
    return isConfirmed && isNamed ? 0 : versions + PASSED_ON_MAX;
  }
}
