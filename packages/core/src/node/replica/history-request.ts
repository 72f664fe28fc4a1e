/**
 * Encodes a request to another member for the overwritten values of a key (decision 56). The request is an ordinary
 * `peek` message for a made-up key, whose name identifies the real key.
 *
 * A member of an earlier release simply responds that the made-up key does not exist. A new kind of message would make
 * it close the connection.
 */
import { kindOfId, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { States } from "./states.js";

/**
 * The kinds of earlier values that can be requested: whole values that last-write-wins has overwritten, and conflicting
 * values that a write has discarded. Members of release 0.3 only ask for the first kind, so they never mistake a
 * conflicting value for a whole value.
 */
export const PAST_KINDS = ["overwritten", "discarded"] as const;
export type PastKind = (typeof PAST_KINDS)[number];

/**
 * Identifies the key whose earlier values are requested. The key's id is too long to fit into the request, and two keys
 * may have the same `hash`, so `check` is a second, keyed hash of the id.
 */
export interface PastOf {
  readonly kind: PastKind;
  readonly hash: bigint;
  /**
   * A second hash of the key's id, keyed with the cluster's secret, as 32 hex digits. It tells the requested key from
   * another key with the same `hash`.
   */
  readonly check: string;
}

/**
 * A member asks another for a key's overwritten or discarded values by reading a made-up key, whose id begins with one
 * of these prefixes. The parser relies on both prefixes having the same length.
 */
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

/**
 * A member asks another for a key's overwritten or discarded values by reading a made-up key id
 * ({@link historyRequest}), because older releases would not understand a new kind of message. This decodes such an id
 * into the key and the kind of values that are wanted. Returns undefined for the id of an ordinary key.
 */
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
