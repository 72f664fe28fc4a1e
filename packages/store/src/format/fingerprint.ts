/**
 * A second, 32-bit hash of a key, seeded with the store's salt. It tells two keys with the same 64-bit hash apart. Without the salt, a client cannot
 * choose keys that share both.
 */
import type { Primitives } from "@kvorum/core";
import { low32 } from "./hash.js";

const APART = 0x9e37_79b9_7f4a_7c15n;

export function fingerprintOf(primitives: Primitives, salt: bigint): (key: Uint8Array) => number {
  const seed = salt ^ APART;
  return (key) => low32(primitives.hash64(key, seed));
}
