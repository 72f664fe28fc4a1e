/** The functions that the core needs from its runtime, in a browser. They give the same results as those of Node.js. */
import type { Primitives } from "@kvorum/core";
import { sha256 } from "@noble/hashes/sha2.js";
import xxhash from "xxhash-wasm";

const KEYED_HASH_BYTES = 16;

export async function browserPrimitives(): Promise<Primitives> {
  const hashes = await xxhash();
  const encoder = new TextEncoder();
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  return {
    text: {
      encodeInto: (text, target, offset) => encoder.encodeInto(text, target.subarray(offset)).written,
      decode: (source, start, end) => decoder.decode(source.subarray(start, end)),
    },
    hash64: (bytes, seed = 0n) => hashes.h64Raw(bytes, seed),
    // The browser's own SHA-256 is asynchronous, and the core is not.
    keyedHash: (key, bytes) =>
      sha256.create().update(key).update(bytes).update(key).digest().slice(0, KEYED_HASH_BYTES),
  };
}
