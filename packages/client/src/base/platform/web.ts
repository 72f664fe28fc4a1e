/**
 * The module `#platform`, which has the client's runtime-specific functions, for browsers and edge workers. It has the
 * same exports as node.ts, which documents them, but uses only standard web APIs and plain JavaScript. The functions
 * for TCP sockets and files just throw.
 */
import { encodeBase64url } from "@kvorum/core/client";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 as wholeSha256 } from "@noble/hashes/sha2.js";
import type { OfflineStore } from "../offline-store.js";
import type { TlsOptions } from "../tls/tls-options.js";
import { globalWebSockets } from "./global-web-sockets.js";
import { inFull } from "./in-full.js";
import type { FlowStorage, Hash64, OpenPeerSocket, OpenWebSocket, Tracer } from "./types.js";
import { xxh64 } from "./xxh64.js";

export { encodeBase64url as base64url, inFull };

// Save the original timers before a test can replace them. Call them as plain functions, after
// `const { setTimeout } = realTime`, because browsers throw an error for a method call such as
// `realTime.setTimeout(…)`.
const { performance, setTimeout, clearTimeout, setInterval, clearInterval, queueMicrotask } = globalThis;
export const realTime = { now: (): number => performance.now(), setTimeout, clearTimeout, setInterval, clearInterval };

/** Generates a random UUID. `crypto.randomUUID` cannot be used, because pages that were loaded without TLS lack it. */
export function randomUUID(): string {
  return hex(crypto.getRandomValues(new Uint8Array(16))).replace(/(.{8})(.{4}).(.{3}).(.{3})/, "$1-$2-4$3-8$4-");
}

export function isDeepStrictEqual(a: unknown, b: unknown): boolean {
  return inFull(a) === inFull(b);
}

/**
 * Calls `run` in a new task of the event loop. It posts a message instead of setting a timer, because hidden tabs delay
 * timers by up to a minute. Cloudflare's workerd gets a timer, because it delivers messages within the same task.
 */
export function nextTurn(run: () => void): void {
  if (typeof MessageChannel === "undefined" || "WebSocketPair" in globalThis) return void setTimeout(run);
  const { port1, port2 } = new MessageChannel();
  port1.addEventListener("message", () => {
    port1.close();
    run();
  });
  port1.start();
  port2.postMessage(null);
}

export function nextTick(run: () => void): void {
  queueMicrotask(run);
}

const encoder = new TextEncoder();

export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

export function copyOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

export function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

export function fromBase64url(text: string): Uint8Array {
  const whole = text.length % 4 === 1 ? text.slice(0, -1) : text;
  return Uint8Array.from(atob(whole.replaceAll("-", "+").replaceAll("_", "/")), (byte) => byte.charCodeAt(0));
}

/**
 * Computes SHA-256 in JavaScript. The browser's own is asynchronous, and the core's code, such as its merge of
 * siblings, needs a synchronous function.
 */
export function sha256(bytes: Uint8Array, length = 32): Uint8Array {
  return wholeSha256(bytes).slice(0, length);
}

export function hmacSha256(key: string, text: string): Uint8Array {
  return hmac(wholeSha256, utf8(key), utf8(text));
}

export function loadHash64(): Promise<Hash64> {
  return Promise.resolve(xxh64);
}

/** Returns a storage that holds nothing, because browsers lack Node's `AsyncLocalStorage`. */
export function flowStorage<T>(): FlowStorage<T> {
  return { getStore: () => undefined, enterWith: () => {}, run: (_, work) => work() };
}

export function warn(code: string, text: string): void {
  console.warn(`[${code}] KvorumWarning: ${text}`);
}

/**
 * Returns a tracer that reports no requests to monitoring tools, because browsers lack Node's `diagnostics_channel`.
 */
export function tracer<Context extends object>(_name: string): Tracer<Context> {
  return { isWatched: () => false, trace: (run) => run() };
}

export async function peerSockets(): Promise<OpenPeerSocket> {
  throw new Error(
    "a page or an edge worker cannot reach HOST:PORT: give the URL of a node's HTTP port, as https://db.example",
  );
}

export async function webSockets(tls: TlsOptions | undefined): Promise<OpenWebSocket> {
  return globalWebSockets(tls, "use Node.js with the package ws");
}

export function storeInDirectory(_directory: string): OfflineStore {
  throw new TypeError("fileStore needs Node.js; in a page, give the option offline the name of a database");
}
