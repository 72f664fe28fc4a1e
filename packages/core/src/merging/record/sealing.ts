/**
 * Stores an earlier value so that one version alone does not reveal it (decision 62). The version keeps a digest, which
 * recognises the value in a sibling, and a secret share: one point on a line whose height at 0 is the value (Shamir,
 * "How to share a secret", 1979). The slope is a hash of the value. So two writers that replace the same value get
 * points on the same line without knowing of each other, and a merge of their versions can recover the ancestor.
 *
 * With ordinary integers, for the value 7 and the slope 3:
 *
 *     Ada's share   x = 2, y = 7 + 2 * 3 = 13
 *     Bob's share   x = 5, y = 7 + 5 * 3 = 22
 *     together      the slope is (22 - 13) / (5 - 2) = 3, so the value is 13 - 2 * 3 = 7
 *
 * The code does this in GF(2^32), for each 4 bytes of the value's JSON.
 */
import { Writer, equalBytes, u32At } from "../../base/bytes.js";
import { noText } from "../../base/no-text.js";
import { canonicalJson, parseJson, printJson, type Json } from "../values/json.js";
import type { Hashing } from "../types.js";
import type { Sealed } from "./record.js";

export const DIGEST_BYTES = 8;

/**
 * Sealing a value needs two keyed hashes of it: the digest, and the slope of the line on which its secret shares lie
 * (Shamir's scheme). These are their keys. They are not secret, and only make the two hashes independent of each other.
 */
const DIGEST_KEY = /* @__PURE__ */ Uint8Array.of(1);
const SLOPE_KEY = /* @__PURE__ */ Uint8Array.of(2);
const scratch = /* @__PURE__ */ new Uint8Array(4096);

/** The text as UTF-8. The result may be in a shared buffer, so it is valid only until the next call. */
export function bytesOf(source: string, { text }: Hashing): Uint8Array {
  const room = source.length * 3 <= scratch.length ? scratch : new Uint8Array(source.length * 3);
  return room.subarray(0, text.encodeInto(source, room, 0));
}

export function digestOf(value: Json, salt: string, hashing: Hashing): Uint8Array {
  return digestOfCanonical(canonicalJson(value), salt, hashing);
}

export function digestOfCanonical(canonical: string, salt: string, hashing: Hashing): Uint8Array {
  return hashing.keyedHash(DIGEST_KEY, bytesOf(salt + canonical, hashing)).slice(0, DIGEST_BYTES);
}

/**
 * Stores a value so that it cannot be read from the result alone: as a digest, and one of the two secret shares that
 * are needed to recover it. `x` returns the share's x coordinate, which must not be 0, and should differ between
 * writers. A value of more than `charsMax` characters gets only the digest.
 */
export function seal(value: Json, salt: string, hashing: Hashing, x: () => number, charsMax: number): Sealed {
  const { keyedHash } = hashing;
  const canonical = canonicalJson(value);
  const salted = bytesOf(salt + canonical, hashing);
  const digest = keyedHash(DIGEST_KEY, salted).slice(0, DIGEST_BYTES);
  if (canonical.length > charsMax) return { kind: "sealed", digest, share: undefined };

  const key = keyedHash(SLOPE_KEY, salted);
  // The secret share is computed from the value's JSON, four bytes at a time, and an incomplete group at the end is
  // left out. Three added spaces, which JSON ignores, make sure that only padding is lost that way.
  const bytes = bytesOf(`${typeof value === "object" ? printJson(value) : canonical}   `, hashing);
  const share = new Writer(noText, bytes.length + 4);
  const point = x();
  share.u32(point);
  let slopes = key;
  for (let at = 0; at + 4 <= bytes.length; at += 4) {
    const place = at % key.length;
    if (place === 0) slopes = keyedHash(key, Uint8Array.of(at >>> 24, at >>> 16, at >>> 8, at));
    share.u32(u32At(bytes, at) ^ multiply(point, u32At(slopes, place)));
  }
  return { kind: "sealed", digest, share: share.take() };
}

/**
 * Recovers a value from two secret shares of it. Returns undefined unless `a` and `b` are different shares of the same
 * value.
 */
export function unseal(a: Sealed, b: Sealed, salt: string, hashing: Hashing): Json | undefined {
  const one = a.share;
  const other = b.share;
  if (one === undefined || other?.length !== one.length || !equalBytes(a.digest, b.digest)) return undefined;
  const distance = u32At(one, 0) ^ u32At(other, 0);
  if (distance === 0) return undefined;
  const factor = multiply(u32At(one, 0), inverse(distance));
  const bytes = new Writer(noText, one.length);
  for (let at = 4; at < one.length; at += 4)
    bytes.u32(u32At(one, at) ^ multiply(factor, u32At(one, at) ^ u32At(other, at)));
  const parsed = parseJson(hashing.text.decode(bytes.view(), 0, bytes.length));
  return parsed.ok && equalBytes(digestOf(parsed.value, salt, hashing), a.digest) ? parsed.value : undefined;
}

/** The product in GF(2^32), modulo x^32 + x^7 + x^3 + x^2 + 1. */
export function multiply(a: number, b: number): number {
  let product = 0;
  for (let bit = 31; bit >= 0; bit--) product = (product << 1) ^ ((product >> 31) & 0x8d) ^ (-((b >>> bit) & 1) & a);
  return product;
}

/**
 * The multiplicative inverse of `a` in the finite field GF(2^32), in which secret shares are computed. Recovering a
 * value from two shares needs it for a division. In that field, the inverse is `a` to the power of 2^32 - 2.
 */
export function inverse(a: number): number {
  let power = 1;
  for (let bit = 0; bit < 31; bit++) power = multiply(multiply(power, power), a);
  return multiply(power, power);
}
