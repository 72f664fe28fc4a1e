/**
 * How a member asks another one for the overwritten values of a key (decision 56): with a `peek` for a key that never exists, and whose name says which key is meant.
 * A member of an earlier release has no such key and answers so; it would close the connection for a new kind of message.
 */
import { kindOfId, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { States } from "./states.js";

/** Members of release 0.3 ask only for overwritten values, so they never take a candidate for a whole value. */
export const PAST_KINDS = ["overwritten", "discarded"] as const;
export type PastKind = (typeof PAST_KINDS)[number];

/** The key that is meant: its hash, and a keyed hash of its id, because ids are too long for the name, and keys may share a hash. */
export interface PastOf {
  readonly kind: PastKind;
  readonly hash: bigint;
  /** 32 hex digits. */
  readonly check: string;
}

/** Both have the same length. */
const PREFIXES = { overwritten: `${SYSTEM_BUCKET}/overwritten/`, discarded: `${SYSTEM_BUCKET}/discardedby/` };
const HASH_DIGITS = 16;
const CHECK_DIGITS = 32;
const SIZE = PREFIXES.overwritten.length + HASH_DIGITS + CHECK_DIGITS;

export function historyRequest(states: States, { hash, id }: KeyId, kind: PastKind): Uint8Array {
  const name = PREFIXES[kind] + hash.toString(16).padStart(HASH_DIGITS, "0") + checkOf(states, id);
  const bytes = new Uint8Array(SIZE);
  states.primitives.text.encodeInto(name, bytes, 0);
  return bytes;
}

/** Undefined if the id is that of an ordinary key. */
export function historyAskedBy({ primitives }: States, id: Uint8Array): PastOf | undefined {
  if (id.length !== SIZE || kindOfId(id) !== "plain") return undefined;
  const name = primitives.text.decode(id, 0, id.length);
  const kind = PAST_KINDS.find((each) => name.startsWith(PREFIXES[each]));
  const digits = name.slice(PREFIXES.overwritten.length);
  if (kind === undefined || !/^[0-9a-f]+$/.test(digits)) return undefined;
  return { kind, hash: BigInt(`0x${digits.slice(0, HASH_DIGITS)}`), check: digits.slice(HASH_DIGITS) };
}

export function checkOf({ primitives, secret }: States, id: Uint8Array): string {
  const bytes = primitives.keyedHash(secret, id);
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
