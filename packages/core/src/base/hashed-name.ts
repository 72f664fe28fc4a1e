/** A name for any JSON, which does not reveal it: keys and values may be personal data. */
import { Writer } from "./bytes.js";
import type { Primitives } from "./primitives.js";

const NO_KEY = new Uint8Array();

export function hashedName({ keyedHash, text }: Primitives, value: unknown): string {
  const writer = new Writer(text);
  writer.string(JSON.stringify(value));
  return keyedHash(NO_KEY, writer.view()).subarray(0, 16).toHex();
}
