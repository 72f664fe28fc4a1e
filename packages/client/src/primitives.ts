/** The synchronous functions that the core needs, on Node.js: XXH64 in WebAssembly, a keyed SHA-256, UTF-8. */
import * as crypto from "node:crypto";
import xxhash from "xxhash-wasm";
import type { Primitives, TextCodec } from "@kvorum/core/client";

/** Up to this length, a JavaScript loop over ASCII is faster than calling Node's native decoder (measured). */
const SHORT_TEXT = 24;
const KEYED_HASH_BYTES = 16;
/**
 * So much fits into the first page of the WebAssembly's memory, beside a hasher's state. A longer input would grow the memory, which
 * detaches its buffer. V8 then throws away all compiled code of the process that uses a typed array, and compiles it with further checks.
 */
const PIECE_BYTES = 60 * 1024;
/** Reused buffer for the input of a hash. Contexts and names are short. */
const hashed = new Uint8Array(512);
/** Names of buckets, fields and content types come again and again. Comparing bytes is cheaper than making a string. */
const recentTexts = new Array<string>(256).fill("");
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** UTF-8 as in `TextEncoder` and `TextDecoder`, but a byte order mark is kept as a character. */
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

function isAsciiAt(source: Uint8Array, start: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (source[start + i] !== text.charCodeAt(i)) return false;
  return true;
}

/**
 * Returns the hash as a string with one character per byte. `crypto.hash` costs a fifth of creating a hash
 * object, and a string a third of a Buffer, whose memory is outside V8's heap.
 */
const sha256 = (bytes: Uint8Array): string => crypto.hash("sha256", bytes, "binary");

/** SHA-256 of key, bytes, key. With the key on both sides and only 16 of 32 bytes published, an attacker cannot extend a known hash. */
export function keyedHash(key: Uint8Array, bytes: Uint8Array): Uint8Array {
  const size = key.length * 2 + bytes.length;
  const joined = size <= hashed.length ? hashed.subarray(0, size) : new Uint8Array(size);
  joined.set(key, 0);
  joined.set(bytes, key.length);
  joined.set(key, key.length + bytes.length);
  const text = sha256(joined);
  const hash = new Uint8Array(KEYED_HASH_BYTES);
  for (let i = 0; i < KEYED_HASH_BYTES; i++) hash[i] = text.charCodeAt(i);
  return hash;
}

/** Asynchronous because it compiles the WebAssembly; the returned functions are synchronous. */
export async function createPrimitives(): Promise<Primitives> {
  const hashes = await xxhash();
  const hash64 = (bytes: Uint8Array, seed = 0n): bigint => {
    if (bytes.length <= PIECE_BYTES) return hashes.h64Raw(bytes, seed);
    const hasher = hashes.create64(seed);
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) hasher.update(bytes.subarray(at, at + PIECE_BYTES));
    return hasher.digest();
  };
  return { text: nodeText, hash64, keyedHash };
}
