/**
 * The text of a token: `kvorum_` and 52 hex digits, 12 for its id and 40 for 160 random bits. Members know only the
 * hash of the text. That needs no slow hash function: 160 random bits can't be found by trying.
 */
import { Writer } from "../base/bytes.js";
import type { Primitives } from "../base/primitives.js";

/** Secret scanners can find tokens by this form. */
const PATTERN = /^kvorum_([0-9a-f]{12})[0-9a-f]{40}$/;
export const TOKEN_BYTES = 26;
export const TOKEN_HASH_BYTES = 16;
/** Separates these hashes from all others that are made with the same function. */
const PURPOSE = /* @__PURE__ */ Uint8Array.from("kvorum token", (letter) => letter.charCodeAt(0));

/** `random`: {@link TOKEN_BYTES} bytes of cryptographic quality. */
export function tokenText(random: Uint8Array): string {
  return `kvorum_${hexOf(random)}`;
}

/** Undefined if the text is no token. */
export function tokenIdOf(text: string): string | undefined {
  return PATTERN.exec(text)?.[1];
}

export function hashOfToken(primitives: Primitives, text: string): Uint8Array {
  const writer = new Writer(primitives.text);
  writer.string(text);
  return primitives.keyedHash(PURPOSE, writer.take());
}

/** Compares secrets: the time does not depend on where they differ. */
export function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  let difference = 0;
  for (let i = 0; i < a.length; i++) difference |= (a[i] as number) ^ (b[i] as number);
  return difference === 0;
}

export function hexOf(bytes: Uint8Array): string {
  return bytes.reduce((text, byte) => text + byte.toString(16).padStart(2, "0"), "");
}
