/**
 * Release 0.6 has no message `history`. Its members ask for a key's earlier values with a `peek` at a made-up key, whose
 * name has the request's fields in hex.
 */
import type { Reader, Writer } from "../../base/bytes.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { Peek } from "../hint-messages.js";
import { PAST_KINDS, type AskHistory } from "../history-messages.js";

const PREFIXES = { overwritten: `${SYSTEM_BUCKET}/overwritten/`, discarded: `${SYSTEM_BUCKET}/discardedby/` };
const HASH_DIGITS = 16;
const CHECK_BYTES = 16;
/** Both prefixes have the same length. */
const ID_BYTES = PREFIXES.overwritten.length + HASH_DIGITS + 2 * CHECK_BYTES;

export function writeHistory(writer: Writer, { of, hash, check }: AskHistory): void {
  const checkDigits = Array.from(check, (byte) => byte.toString(16).padStart(2, "0")).join("");
  writer.string(PREFIXES[of] + hash.toString(16).padStart(HASH_DIGITS, "0") + checkDigits);
}

export function readPeek(reader: Reader): Peek | AskHistory {
  const id = reader.blob();
  const name = id.length === ID_BYTES ? String.fromCharCode(...id) : "";
  const of = PAST_KINDS.find((each) => name.startsWith(PREFIXES[each]));
  const digits = name.slice(PREFIXES.overwritten.length);
  if (of === undefined || !/^[0-9a-f]+$/.test(digits)) return { kind: "peek", id };
  const byteAt = (_: unknown, at: number): number => parseInt(digits.slice(HASH_DIGITS + 2 * at).slice(0, 2), 16);
  const check = Uint8Array.from({ length: CHECK_BYTES }, byteAt);
  return { kind: "history", of, hash: BigInt(`0x${digits.slice(0, HASH_DIGITS)}`), check };
}
