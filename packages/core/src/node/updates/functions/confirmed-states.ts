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
 * How many older receipts a new version copies from the state that it replaces, in addition to one for each sibling of
 * that state.
 */
export const PASSED_ON_MAX = 32;
/**
 * The size of the table of digests, which takes 256 KiB. Keys share its slots by their hash. If another key has taken a
 * slot, the state counts as not confirmed, which only costs a few more receipts.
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
   * How many of a state's receipts the next version must copy. `digest` is undefined if the state is not the one that
   * this node has stored. `isNamed` says whether the next version has a receipt of its own.
   */
  passedOnMax({ hash }: KeyId, digest: bigint | undefined, versions: number, isNamed: boolean): number {
    const isConfirmed = digest !== undefined && this.#digests?.[low32(hash) % SLOTS] === digest;
    // A tombstone is kept for as long as its newest receipt may be needed for a retry (I53). So the receipts may be
    // dropped only by a version that brings a newer one of its own.
    return isConfirmed && isNamed ? 0 : versions + PASSED_ON_MAX;
  }
}
