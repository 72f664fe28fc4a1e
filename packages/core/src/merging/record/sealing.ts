/**
 * Reads the *sealed* earlier values in the records of releases before 0.7. Such a value is stored as a digest, which
 * recognises it in a sibling, and a secret share: one point on a line whose height at 0 is the value (Shamir, "How to
 * share a secret", 1979). The slope is a hash of the value, so two writers that replaced the same value have points on
 * the same line.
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
import { canonicalJson, parseJson, type Json } from "../values/json.js";
import type { Hashing } from "../types.js";
import type { Sealed } from "./record.js";

export const DIGEST_BYTES = 8;

/** The key of the keyed hash that makes digests. It is not secret. */
const DIGEST_KEY = /* @__PURE__ */ Uint8Array.of(1);
const scratch = /* @__PURE__ */ new Uint8Array(4096);

/** The text as UTF-8. The result may be in a shared buffer, so it is valid only until the next call. */
export function bytesOf(source: string, { text }: Hashing): Uint8Array {
  const room = source.length * 3 <= scratch.length ? scratch : new Uint8Array(source.length * 3);
  return room.subarray(0, text.encodeInto(source, room, 0));
}

export function digestOf(value: Json, salt: string, hashing: Hashing): Uint8Array {
  return hashing.keyedHash(DIGEST_KEY, bytesOf(salt + canonicalJson(value), hashing)).slice(0, DIGEST_BYTES);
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
