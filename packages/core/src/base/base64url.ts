/**
 * Encodes bytes as text that is safe in headers and URLs: base64url without padding (RFC 4648 §5). Each byte string has
 * exactly one text.
 */

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const INVALID = 255;

const SEXTETS = new Uint8Array(128).fill(INVALID);
for (let i = 0; i < ALPHABET.length; i++) SEXTETS[ALPHABET.charCodeAt(i)] = i;

/**
 * The most character codes that are passed to `String.fromCharCode` at once, because the number of a call's arguments
 * is limited.
 */
const CODES_MAX = 4_096;

/**
 * Encodes bytes as base64url. It collects the character codes in an array first, because V8 represents a string that
 * grows character by character as a tree of objects, which the garbage collector must copy.
 */
export function encodeBase64url(bytes: Uint8Array): string {
  let text = "";
  let codes: number[] = [];
  let bits = 0;
  let held = 0;
  for (let i = 0; i < bytes.length; i++) {
    bits = ((bits << 8) | (bytes[i] as number)) & 0xfff;
    for (held += 8; held >= 6; held -= 6) codes.push(ALPHABET.charCodeAt((bits >> (held - 6)) & 63));
    if (codes.length < CODES_MAX) continue;
    text += String.fromCharCode(...codes);
    codes = [];
  }
  if (held > 0) codes.push(ALPHABET.charCodeAt((bits << (6 - held)) & 63));
  return text + String.fromCharCode(...codes);
}

/**
 * Undefined for any text that {@link encodeBase64url} would not write: with padding, other characters, or unused bits
 * that are not 0.
 */
export function decodeBase64url(text: string): Uint8Array | undefined {
  if (text.length % 4 === 1) return undefined;
  const bytes = new Uint8Array(Math.floor((text.length * 3) / 4));
  let bits = 0;
  let held = 0;
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const sextet = SEXTETS[text.charCodeAt(i)] ?? INVALID;
    if (sextet === INVALID) return undefined;
    bits = ((bits << 6) | sextet) & 0xfff;
    held += 6;
    if (held >= 8) {
      held -= 8;
      bytes[length++] = bits >> held;
    }
  }
  return (bits & ((1 << held) - 1)) === 0 ? bytes : undefined;
}
