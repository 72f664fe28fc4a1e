/**
 * The text of a token: `kvorum_` and 52 hex digits, 12 for its id and 40 for 160 random bits. Members store only the
 * hash of the text. A slow password hash is not needed, because 160 random bits can't be found by brute force.
 */
import { Writer } from "../base/bytes.js";
import type { Primitives } from "../base/primitives.js";

/** The format of a token. Its fixed prefix lets secret scanners find leaked tokens. */
const PATTERN = /^kvorum_([0-9a-f]{12})[0-9a-f]{40}$/;
export const TOKEN_BYTES = 26;
export const TOKEN_HASH_BYTES = 16;
/** The hash key for tokens. It makes their hashes differ from all others that are computed with the same function. */
const PURPOSE = /* @__PURE__ */ Uint8Array.from("kvorum token", (letter) => letter.charCodeAt(0));

/** Creates the text of a new token from {@link TOKEN_BYTES} cryptographically random bytes. */
export function tokenText(random: Uint8Array): string {
  return `kvorum_${hexOf(random)}`;
}

/** Returns the id in a token's text, or undefined if the text is not a token. */
export function tokenIdOf(text: string): string | undefined {
  return PATTERN.exec(text)?.[1];
}

export function hashOfToken(primitives: Primitives, text: string): Uint8Array {
  const writer = new Writer(primitives.text);
  writer.string(text);
  return primitives.keyedHash(PURPOSE, writer.take());
}

/** Compares two secrets in constant time, so that the timing does not reveal where they differ. */
export function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  let difference = 0;
  for (let i = 0; i < a.length; i++) difference |= (a[i] as number) ^ (b[i] as number);
  return difference === 0;
}

export function hexOf(bytes: Uint8Array): string {
  return bytes.reduce((text, byte) => text + byte.toString(16).padStart(2, "0"), "");
}
