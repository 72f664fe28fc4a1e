/**
 * Finds the members of compact JSON in its UTF-8 bytes, without parsing them. Every byte that is passed is checked as
 * `JSON.parse` would check it, except for the encoding. White space outside of strings counts as an error.
 */
import { sharedLimits } from "./limits.js";

/** The offset that is returned for JSON that is invalid, nested too deeply, or not compact. No byte is found there. */
export const INVALID = -2;

export const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const MINUS = 0x2d;
const PLUS = 0x2b;
const POINT = 0x2e;
const ZERO = 0x30;
const ESCAPE = /^(?:["\\/bfnrt]|u[\da-fA-F]{4})/;
const WORDS = ["true", "false", "null"];

/** Gets the offsets of a member's name and of its value, and returns the offset after that value. */
export type MemberReader = (start: number, valueStart: number) => number;

/** The offset after the value that begins at `at`. `depth` is the number of objects and arrays around it. */
export function endOfValue(bytes: Uint8Array, at: number, depth: number): number {
  const first = bytes[at];
  if (first === QUOTE) return endOfString(bytes, at);
  if (first === OPEN_OBJECT) return endOfObject(bytes, at, depth, undefined);
  if (first === OPEN_LIST) return endOfList(bytes, at, depth);
  return first === MINUS || isDigit(first) ? endOfNumber(bytes, at) : endOfWord(bytes, at);
}

/** Like {@link endOfValue}, for an object. `read` passes the value of each member, if it is given. */
export function endOfObject(bytes: Uint8Array, start: number, depth: number, read: MemberReader | undefined): number {
  if (depth >= sharedLimits.jsonDepthMax) return INVALID;
  if (bytes[start + 1] === CLOSE_OBJECT) return start + 2;
  let at = start;
  do {
    const colon = bytes[at + 1] === QUOTE ? endOfString(bytes, at + 1) : INVALID;
    if (bytes[colon] !== COLON) return INVALID;
    at = read === undefined ? endOfValue(bytes, colon + 1, depth + 1) : read(at + 1, colon + 1);
  } while (bytes[at] === COMMA);
  return bytes[at] === CLOSE_OBJECT ? at + 1 : INVALID;
}

function endOfList(bytes: Uint8Array, start: number, depth: number): number {
  if (depth >= sharedLimits.jsonDepthMax) return INVALID;
  if (bytes[start + 1] === CLOSE_LIST) return start + 2;
  let at = start;
  do at = endOfValue(bytes, at + 1, depth + 1);
  while (bytes[at] === COMMA);
  return bytes[at] === CLOSE_LIST ? at + 1 : INVALID;
}

function endOfString(bytes: Uint8Array, start: number): number {
  for (let at = start + 1; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte === QUOTE) return at + 1;
    if (byte < 0x20) return INVALID;
    if (byte !== BACKSLASH) continue;
    at++;
    if (!isEscapeAt(bytes, at)) return INVALID;
  }
  return INVALID;
}

/** Whether the bytes after a backslash are an escape sequence. */
function isEscapeAt(bytes: Uint8Array, at: number): boolean {
  const letter = (offset: number): number => bytes[at + offset] ?? 0;
  return ESCAPE.test(String.fromCharCode(letter(0), letter(1), letter(2), letter(3), letter(4)));
}

function endOfNumber(bytes: Uint8Array, start: number): number {
  const first = bytes[start] === MINUS ? start + 1 : start;
  let at = bytes[first] === ZERO ? first + 1 : endOfDigits(bytes, first);
  if (bytes[at] === POINT) at = endOfDigits(bytes, at + 1);
  const isExponent = bytes[at] === 0x65 || bytes[at] === 0x45;
  return isExponent ? endOfDigits(bytes, bytes[at + 1] === PLUS || bytes[at + 1] === MINUS ? at + 2 : at + 1) : at;
}

function endOfDigits(bytes: Uint8Array, start: number): number {
  let at = start;
  while (isDigit(bytes[at])) at++;
  return at === start ? INVALID : at;
}

function endOfWord(bytes: Uint8Array, start: number): number {
  for (const word of WORDS) {
    let length = 0;
    while (length < word.length && bytes[start + length] === word.charCodeAt(length)) length++;
    if (length === word.length) return start + length;
  }
  return INVALID;
}

function isDigit(byte: number | undefined): boolean {
  return byte !== undefined && byte >= ZERO && byte <= ZERO + 9;
}
