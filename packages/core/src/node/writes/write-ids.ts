/**
 * Derives the ID after which a write's inserted elements and computed numbers are named. All attempts of the write get
 * the same one. Readers see these names for as long as the element lives, and a write's receipt is a hash of its whole
 * value. So the ID is keyed with the cluster's secret, or a reader could check guesses of that value with it (I1775).
 */
import type { States } from "../replica/states.js";

export function writeIdOf(
  { states }: { readonly states: States },
  receipt: Uint8Array | undefined,
): Uint8Array | undefined {
  return receipt && states.primitives.keyedHash(states.secret, receipt);
}
