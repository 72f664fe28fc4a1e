/**
 * The module `#platform` for Node.js, Bun and Deno: the client's runtime-specific functions, such as timers, hashes and
 * sockets. web.ts has the same exports for browsers and edge workers, and `imports` in package.json chooses between the
 * two.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import * as crypto from "node:crypto";
import { tracingChannel } from "node:diagnostics_channel";
// Import `performance`, because the global of that name is a getter, which costs as much as reading the time.
import { performance } from "node:perf_hooks";
import { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from "node:timers";
import { inspect } from "node:util";
import xxhash from "xxhash-wasm";
import type { FlowStorage, Hash64, Tracer } from "./types.js";

export { randomUUID } from "node:crypto";
export { isDeepStrictEqual } from "node:util";
export { storeInDirectory } from "./file-store.js";
export { peerSockets, webSockets } from "./node-sockets.js";
export { warn } from "./node-warn.js";

/**
 * The real clock and timers, even in a test with fake timers, so that the client's calls do not depend on the test
 * advancing them. Test frameworks replace the globals, but not what a module has imported. Only the simulator and
 * Kvorum's own tests replace the fields of this object.
 */
export const realTime = {
  now: (): number => performance.now(),
  setTimeout,
  clearTimeout,
  setInterval,
  clearInterval,
  setImmediate,
};

export function flowStorage<T>(): FlowStorage<T> {
  return new AsyncLocalStorage<T>();
}

/** Calls `run` in a later phase of the event loop, after the sockets that have data ready have been read. */
export function nextTurn(run: () => void): void {
  realTime.setImmediate(run);
}

/** Calls `run` when the current callback has returned, before any socket is read. */
export const nextTick: (run: () => void) => void = process.nextTick.bind(process);

/**
 * Encodes a text as UTF-8. It uses `Buffer`, which writes into a preallocated pool. `TextEncoder` allocates each time,
 * and took twice as long (measured on 1 KiB).
 */
export function utf8(text: string): Uint8Array {
  return plain(Buffer.from(text, "utf8"));
}

export function copyOf(bytes: Uint8Array): Uint8Array {
  return plain(Buffer.from(bytes));
}

function plain({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

/**
 * A scratch buffer for `base64url`, which needs its input as a `Buffer`. Wrapping a small typed array would read its
 * `buffer` property, which makes V8 move the array out of its heap. Copying the bytes into this buffer costs less.
 */
const room = Buffer.alloc(256);

export function base64url(bytes: Uint8Array): string {
  if (bytes.length > room.length) return Buffer.from(bytes).toString("base64url");
  room.set(bytes);
  return room.toString("base64url", 0, bytes.length);
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Decodes base64url, without validating `text`. Trailing bits that do not fill a byte are ignored. */
export function fromBase64url(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64url"));
}

/**
 * Returns the first `length` bytes of the SHA-256 of `bytes`. It uses `crypto.hash`, which costs a fifth as much as
 * creating a hash object. It asks for the result as a string, which costs a third as much as a Buffer, whose memory is
 * outside V8's heap.
 */
export function sha256(bytes: Uint8Array, length = 32): Uint8Array {
  const text = crypto.hash("sha256", bytes, "binary");
  const hash = new Uint8Array(length);
  for (let i = 0; i < length; i++) hash[i] = text.charCodeAt(i);
  return hash;
}

export function hmacSha256(key: string, text: string): Uint8Array {
  return plain(crypto.createHmac("sha256", key).update(text).digest());
}

/**
 * Long inputs are hashed in pieces of this size, which fits into the first page of the WebAssembly memory together with
 * a hasher's state. A longer input would grow that memory, which detaches its buffer. V8 then discards all compiled
 * code in the process that uses a typed array, and recompiles it with extra checks.
 */
const PIECE_BYTES = 60 * 1024;

/** Loads the XXH64 hash function. This is asynchronous because it compiles WebAssembly. */
export async function loadHash64(): Promise<Hash64> {
  const hashes = await xxhash();
  return (bytes, seed = 0n) => {
    if (bytes.length <= PIECE_BYTES) return hashes.h64Raw(bytes, seed);
    const hasher = hashes.create64(seed);
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) hasher.update(bytes.subarray(at, at + PIECE_BYTES));
    return hasher.digest();
  };
}

/** Prints any value as text, with nothing truncated, so that values can be compared by their texts. */
export function inFull(value: unknown): string {
  return inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity });
}

/**
 * Returns a tracer that reports the start and end of requests to monitoring tools, through the tracing channel with
 * this name in Node's `diagnostics_channel`.
 */
export function tracer<Context extends object>(name: string): Tracer<Context> {
  const channel = tracingChannel<Context>(name);
  return {
    isWatched: () => channel.hasSubscribers,
    trace: (run, context) => channel.tracePromise(run, context),
  };
}
