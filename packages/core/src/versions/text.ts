/**
 * Decodes the short texts in a state strictly: bytes that are not valid UTF-8 are refused, because different bytes
 * could otherwise give equal states.
 */
import { MalformedError } from "../base/bytes.js";
import type { Reader } from "../base/bytes.js";

const ASCII_MAX = 64;
/**
 * The number of slots in the cache of decoded strings, a power of two. States repeat the same few node names and
 * content types.
 */
const CACHE_SLOTS = 64;
const cached: (string | undefined)[] = new Array<string | undefined>(CACHE_SLOTS).fill(undefined);

/**
 * Reads one short text of an encoded state, such as a node's name or a content type, preceded by its length.
 *
 * @throws MalformedError if the text is cut off, or is not valid UTF-8.
 */
export function decodeText(reader: Reader): string {
  const from = reader.skipBlob();
  const { bytes, offset: end } = reader;
  return from === end ? "" : (asciiOf(bytes, from, end) ?? strictText(reader, bytes.subarray(from, end)));
}

/** Decodes short ASCII text, which names of nodes and content types nearly always are. For them a loop is faster than a decoder. */
function asciiOf(bytes: Uint8Array, from: number, end: number): string | undefined {
  const length = end - from;
  if (length > ASCII_MAX) return undefined;
  const slot = (length * 31 + (bytes[end - 1] as number) + (bytes[from] as number) * 7) & (CACHE_SLOTS - 1);
  const known = cached[slot];
  if (known?.length === length && isTextAt(bytes, from, known)) return known;
  let text = "";
  for (const byte of bytes.subarray(from, end)) {
    if (byte >= 0x80) return undefined;
    text += String.fromCharCode(byte);
  }
  return (cached[slot] = text);
}

function isTextAt(bytes: Uint8Array, from: number, ascii: string): boolean {
  for (let i = 0; i < ascii.length; i++) if (bytes[from + i] !== ascii.charCodeAt(i)) return false;
  return true;
}

function strictText(reader: Reader, bytes: Uint8Array): string {
  const text = reader.text.decode(bytes, 0, bytes.length);
  const again = new Uint8Array(text.length * 3);
  const length = reader.text.encodeInto(text, again, 0);
  const isSame = length === bytes.length && bytes.every((byte, i) => byte === again[i]);
  if (!isSame) throw new MalformedError("text that is not UTF-8");
  return text;
}
