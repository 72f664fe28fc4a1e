/** The synchronous functions that the core needs: XXH64, a keyed SHA-256, UTF-8. */
import type { Primitives, TextCodec } from "@kvorum/core/client";
import { base64url, loadHash64, randomUUID, sha256, utf8 } from "#platform";

/**
 * Up to this many characters, encoding or decoding ASCII in a JavaScript loop is faster than calling the native
 * `TextEncoder` or `TextDecoder` (measured).
 */
const SHORT_TEXT = 24;
const KEYED_HASH_BYTES = 16;
/** A reused buffer for the input of `keyedHash`, which saves an allocation whenever the input fits. */
const hashed = new Uint8Array(512);
/**
 * A cache of short strings that were recently decoded. Names of buckets, fields and content types recur constantly, and
 * comparing bytes is cheaper than creating a string.
 */
const recentTexts = new Array<string>(256).fill("");
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * UTF-8 as in `TextEncoder` and `TextDecoder`, but a byte order mark is kept as a character, so that a string which
 * begins with one, such as a key, is decoded unchanged.
 */
export const nodeText: TextCodec = {
  encodeInto(text, target, offset) {
    const size = text.length;
    if (size > SHORT_TEXT) return encoder.encodeInto(text, target.subarray(offset)).written;
    for (let i = 0; i < size; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return encoder.encodeInto(text, target.subarray(offset)).written;
      target[offset + i] = unit;
    }
    return size;
  },
  decode(source, start, end) {
    const size = end - start;
    if (size === 0) return "";
    if (size > SHORT_TEXT) return decoder.decode(source.subarray(start, end));
    const slot = (size * 131 + (source[start + (size >> 1)] as number) * 31 + (source[end - 1] as number)) & 0xff;
    const known = recentTexts[slot] as string;
    if (known.length === size && isAsciiAt(source, start, known)) return known;
    const units = new Array<number>(size);
    for (let i = 0; i < size; i++) {
      const byte = source[start + i] as number;
      if (byte >= 0x80) return decoder.decode(source.subarray(start, end));
      units[i] = byte;
    }
    return (recentTexts[slot] = String.fromCharCode(...units));
  },
};

export function textOf(bytes: Uint8Array): string {
  return nodeText.decode(bytes, 0, bytes.length);
}

function isAsciiAt(source: Uint8Array, start: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (source[start + i] !== text.charCodeAt(i)) return false;
  return true;
}

/**
 * Returns the first 16 bytes of the SHA-256 of `key`, `bytes` and `key` again, concatenated. Having the key at both
 * ends, and returning only half of the hash, prevents length extension attacks.
 */
export function keyedHash(key: Uint8Array, bytes: Uint8Array): Uint8Array {
  const size = key.length * 2 + bytes.length;
  const joined = size <= hashed.length ? hashed.subarray(0, size) : new Uint8Array(size);
  joined.set(key, 0);
  joined.set(bytes, key.length);
  joined.set(key, key.length + bytes.length);
  return sha256(joined, KEYED_HASH_BYTES);
}

/** Returns the SHA-256 of `text` in base64url, which always has 43 characters. */
export function hashOfText(text: string): string {
  return base64url(sha256(utf8(text)));
}

/**
 * Returns a function that returns the same random UUID at each call, for a module that needs one random ID for the life
 * of the process. The UUID is generated at the first call, because edge workers do not allow random numbers while
 * modules load.
 */
export function drawnOnce(): () => string {
  let name: string | undefined;
  return () => (name ??= randomUUID());
}

/**
 * Creates the hash and text functions that the core needs. Only loading the hash function is asynchronous; the
 * functions themselves are synchronous.
 */
export async function createPrimitives(): Promise<Primitives> {
  return { text: nodeText, hash64: await loadHash64(), keyedHash };
}
