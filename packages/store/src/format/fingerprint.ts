/**
 * A key's *fingerprint* is a second, 32-bit hash of it, seeded with the store's salt. It distinguishes two keys that
 * have the same 64-bit hash. A client does not know the salt, so it cannot choose keys that collide in both.
 */
import type { Primitives } from "@kvorum/core";
import { low32 } from "./hash.js";

const APART = 0x9e37_79b9_7f4a_7c15n;

export function fingerprintOf(primitives: Primitives, salt: bigint): (key: Uint8Array) => number {
  const seed = salt ^ APART;
  const hashOf = (key: Uint8Array): number => low32(primitives.hash64(key, seed));
  // Precompute the fingerprint of the one-byte key 0. All records of the receipt journal have this key, and most puts
  // add such a record.
  const ofZero = hashOf(Uint8Array.of(0));
  return (key) => (key.length === 1 && key[0] === 0 ? ofZero : hashOf(key));
}
