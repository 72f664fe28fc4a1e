/**
 * Keeps an earlier value so that one version alone does not reveal it (decision 62). The version has a digest, which
 * recognises the value in a sibling, and one point of a line whose height at 0 is the value (Shamir, "How to share a
 * secret", 1979). The line's slope follows from the value. So two writers that replace the same value hold two points of
 * the same line, without knowing of each other.
 */
import { Writer, equalBytes, u32At, type TextCodec } from "../../base/bytes.js";
import { noText } from "../../base/no-text.js";
import { canonicalJson, parseJson, printJson, type Json } from "../json.js";
import type { Sealed } from "./record.js";
import { sha256 } from "./sha256.js";

export const DIGEST_BYTES = 8;

const scratch = /* @__PURE__ */ new Uint8Array(4096);

/** The digest is the start of this hash, and the rest is the key of the slope. */
export function hashOf(salted: string, text: TextCodec): Uint8Array {
  const room = salted.length * 3 <= scratch.length ? scratch : new Uint8Array(salted.length * 3);
  return sha256(room, text.encodeInto(salted, room, 0));
}

export function digestOf(value: Json, salt: string, text: TextCodec): Uint8Array {
  return hashOf(salt + canonicalJson(value), text).slice(0, DIGEST_BYTES);
}

/** `x`: not 0, and different for each writer. Values of more than `charsMax` characters get no share. */
export function seal(value: Json, salt: string, text: TextCodec, x: () => number, charsMax: number): Sealed {
  const canonical = canonicalJson(value);
  const hash = hashOf(salt + canonical, text);
  const digest = hash.slice(0, DIGEST_BYTES);
  if (canonical.length > charsMax) return { kind: "sealed", digest, share: undefined };

  const json = typeof value === "object" ? printJson(value) : canonical;
  const bytes = json.length * 3 + 4 <= scratch.length ? scratch : new Uint8Array(json.length * 3 + 4);
  const length = text.encodeInto(json, bytes, 0);
  // JSON may end with spaces, which fill the last word.
  bytes.fill(0x20, length, length + 4);
  const share = new Writer(noText, length + 7);
  const point = x();
  share.u32(point);
  let slopes = hash;
  for (let at = 0, next = DIGEST_BYTES; at < length; at += 4, next += 4) {
    // Each further hash includes the digest and the key, so no slope reveals another.
    if (next === slopes.length)
      [slopes, next] = [sha256(Uint8Array.of(...hash, at >>> 16, at >>> 8, at)), DIGEST_BYTES];
    share.u32(u32At(bytes, at) ^ times(point, u32At(slopes, next)));
  }
  return { kind: "sealed", digest, share: share.take() };
}

/** The value that both have sealed; undefined if their shares don't give it. */
export function unseal(a: Sealed, b: Sealed, salt: string, text: TextCodec): Json | undefined {
  const [one, other] = [a.share, b.share];
  if (one === undefined || other?.length !== one.length || !equalBytes(a.digest, b.digest)) return undefined;
  const distance = u32At(one, 0) ^ u32At(other, 0);
  if (distance === 0) return undefined;
  const factor = times(u32At(one, 0), inverse(distance));
  const bytes = new Writer(noText, one.length);
  for (let at = 4; at < one.length; at += 4)
    bytes.u32(u32At(one, at) ^ times(factor, u32At(one, at) ^ u32At(other, at)));
  const parsed = parseJson(text.decode(bytes.view(), 0, bytes.length));
  return parsed.ok && equalBytes(digestOf(parsed.value, salt, text), a.digest) ? parsed.value : undefined;
}

/** The product in GF(2^32), modulo x^32 + x^7 + x^3 + x^2 + 1. */
function times(a: number, b: number): number {
  let product = 0;
  for (let bit = 31; bit >= 0; bit--) product = (product << 1) ^ ((product >> 31) & 0x8d) ^ (-((b >>> bit) & 1) & a);
  return product;
}

/** `a` to the power of 2^32 - 2. */
function inverse(a: number): number {
  let power = 1;
  for (let bit = 0; bit < 31; bit++) power = times(times(power, power), a);
  return times(power, power);
}
