/**
 * The hash function XXH64 in plain JavaScript, for edge workers and for pages with a strict content security policy,
 * which may not be allowed to compile WebAssembly. It is slower than WebAssembly, but a client hashes little data, such
 * as keys and the records of its offline store.
 */

const PRIME_1 = 0x9e3779b185ebca87n;
const PRIME_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME_3 = 0x165667b19e3779f9n;
const PRIME_4 = 0x85ebca77c2b2ae63n;
const PRIME_5 = 0x27d4eb2f165667c5n;
const STRIPE_BYTES = 32;

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value);
const rotated = (value: bigint, bits: bigint): bigint => u64(value << bits) | (u64(value) >> (64n - bits));
const round = (sum: bigint, lane: bigint): bigint => u64(rotated(sum + lane * PRIME_2, 31n) * PRIME_1);

export function xxh64(bytes: Uint8Array, seed = 0n): bigint {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  const lane = (at: number): bigint => view.getBigUint64(at, true);
  let at = 0;
  let hash = seed + PRIME_5;
  if (length >= STRIPE_BYTES) {
    let a = seed + PRIME_1 + PRIME_2;
    let b = seed + PRIME_2;
    let c = seed;
    let d = seed - PRIME_1;
    for (; at + STRIPE_BYTES <= length; at += STRIPE_BYTES) {
      a = round(a, lane(at));
      b = round(b, lane(at + 8));
      c = round(c, lane(at + 16));
      d = round(d, lane(at + 24));
    }
    hash = rotated(a, 1n) + rotated(b, 7n) + rotated(c, 12n) + rotated(d, 18n);
    for (const sum of [a, b, c, d]) hash = u64((hash ^ round(0n, sum)) * PRIME_1 + PRIME_4);
  }
  hash += BigInt(length);
  for (; at + 8 <= length; at += 8) hash = rotated(hash ^ round(0n, lane(at)), 27n) * PRIME_1 + PRIME_4;
  for (; at + 4 <= length; at += 4)
    hash = rotated(hash ^ (BigInt(view.getUint32(at, true)) * PRIME_1), 23n) * PRIME_2 + PRIME_3;
  for (; at < length; at++) hash = rotated(hash ^ (BigInt(view.getUint8(at)) * PRIME_5), 11n) * PRIME_1;
  hash = u64(hash);
  hash = u64((hash ^ (hash >> 33n)) * PRIME_2);
  hash = u64((hash ^ (hash >> 29n)) * PRIME_3);
  return hash ^ (hash >> 32n);
}
