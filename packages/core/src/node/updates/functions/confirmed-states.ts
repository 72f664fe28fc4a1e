/**
 * Knows which of the states that this node's functions have made are on the disks of all owners (decision 96, I1331).
 *
 * A version without an operation passes on the receipts that it finds, for an owner that has missed their versions. But each
 * owner of a confirmed state has its receipts, and moves them to its journal. So the next version need not carry them.
 */
import { low32 } from "../../../base/bytes.js";
import type { KeyId } from "../../../base/key-id.js";

/** How many earlier receipts a new version passes on, beside one for each version that it finds. */
export const PASSED_ON_MAX = 32;
/** Keys share the slots, which take 256 KiB. A state whose digest was displaced counts as not confirmed. */
const SLOTS = 32_768;

export class ConfirmedStates {
  #digests: BigUint64Array | undefined;

  /** Call it when no further reply to the write of a state is awaited. */
  spread({ hash }: KeyId, digest: bigint, isOnAllOwners: boolean): void {
    if (isOnAllOwners) (this.#digests ??= new BigUint64Array(SLOTS))[low32(hash) % SLOTS] = digest;
  }

  /** How many of a state's receipts the version that follows it must pass on. `digest`: undefined if the state is not the stored one. */
  passedOnMax({ hash }: KeyId, digest: bigint | undefined, versions: number, isNamed: boolean): number {
    const isConfirmed = digest !== undefined && this.#digests?.[low32(hash) % SLOTS] === digest;
    // The newest receipt also keeps a later tombstone from being reaped (I53). So only a version that brings a newer one may drop them.
    return isConfirmed && isNamed ? 0 : versions + PASSED_ON_MAX;
  }
}
