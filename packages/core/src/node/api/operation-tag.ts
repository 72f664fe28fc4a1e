/** Identifies a write across its retries: the same idempotency key gives the same tag at every attempt (known disaster 6). */
import { Writer } from "../../base/bytes.js";
import { isRegister, keyAloneOf } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { scratchFor } from "../../base/scratch.js";
import { canonicalJson, parseJson } from "../../merging/values/json.js";
import { isOfSave, markAsSave } from "../../versions/operation.js";
import type { OperationTag, PutCommand } from "../../wire/messages.js";

type Write = Pick<
  PutCommand,
  | "id"
  | "value"
  | "contentType"
  | "ttlSeconds"
  | "expiresAtMs"
  | "context"
  | "ifMatch"
  | "ifNoneMatch"
  | "keepsValue"
  | "document"
>;

const NO_KEY = new Uint8Array();
const NO_CONTEXT = new Uint8Array();
/**
 * A write with a larger value than this is encoded for hashing in a buffer of its own, so that the shared scratch
 * buffer stays small.
 */
const SCRATCH_VALUE_BYTES = 16 * 1024;
/** A larger value of a save is hashed as it is, because parsing it would block the event loop for too long. */
const PARSED_VALUE_BYTES = 256 * 1024;

/**
 * Returns the tag that identifies a write with this idempotency key. `attempt` is 1 for a first attempt, which saves
 * asking the owners about earlier attempts. Any other number, or undefined, means that there may have been earlier
 * ones.
 */
export function operationTag(
  primitives: Primitives,
  idempotencyKey: string,
  write: Write,
  attempt: number | undefined,
): OperationTag {
  return operationTagOf(primitives, operationIdOf(primitives, idempotencyKey), write, attempt);
}

export function operationIdOf(primitives: Primitives, idempotencyKey: string): Uint8Array {
  const writer = new Writer(primitives.text);
  writer.string(idempotencyKey);
  return primitives.keyedHash(NO_KEY, writer.view()).slice(0, 16);
}

/** The operation id of the save that comes from the read with this name. */
export function saveIdOf(primitives: Primitives, readName: string): Uint8Array {
  return markAsSave(operationIdOf(primitives, readName));
}

/** Like {@link operationTag}, for a write that already has an operation id of 16 bytes, such as a random one. */
export function operationTagOf(
  primitives: Primitives,
  id: Uint8Array,
  write: Write,
  attempt: number | undefined,
): OperationTag {
  return {
    id,
    check: checkOf(primitives, isOfSave(id) ? meaningOf(primitives, write) : write),
    maybeRetry: attempt !== 1,
  };
}

/**
 * What distinguishes two saves from one read: their JSON and their expiry. A save may be sent again through another
 * interface, which lays the same JSON out differently.
 */
function meaningOf({ text }: Primitives, { id, value, ttlSeconds, expiresAtMs }: Write): Write {
  const meaning = { id, value, contentType: "", ttlSeconds, expiresAtMs, context: NO_CONTEXT };
  if (value === undefined || value.length > PARSED_VALUE_BYTES) return meaning;
  const parsed = parseJson(text.decode(value, 0, value.length));
  if (!parsed.ok) return meaning;
  const writer = new Writer(text);
  writer.string(canonicalJson(parsed.value));
  return { ...meaning, value: writer.view() };
}

/**
 * An 8-byte hash of a write's idempotency key (`id`) and of the fingerprint of what it does (`check`). A counter in a
 * value stores this short receipt with the write's increments, so that a retry does not apply them twice.
 */
export function receiptOf(primitives: Primitives, { id, check }: Pick<OperationTag, "id" | "check">): Uint8Array {
  const writer = new Writer(primitives.text, 8);
  writer.u64(primitives.hash64(id, check));
  return writer.take();
}

/**
 * Hashes everything that distinguishes two writes, so that reusing an idempotency key for a different write can be
 * detected.
 */
function checkOf(primitives: Primitives, write: Write): bigint {
  const { id, value, contentType, ttlSeconds, expiresAtMs, context } = write;
  const writer = (value?.length ?? 0) > SCRATCH_VALUE_BYTES ? new Writer(primitives.text) : scratchFor(primitives.text);
  // In an ordered bucket, a key without a sort key means the item with the empty sort key. A client does not know
  // whether the bucket is ordered, so both forms of the id must give the same hash.
  writer.blob(keyAloneOf(id));
  // A write to a register may have no causal context, or the special context `current` ("replace whatever is there").
  // Both mean the same for a register, so its context is left out of the hash.
  writer.blob(isRegister(id) ? NO_CONTEXT : context);
  writer.string(contentType);
  writer.u8(Number(value !== undefined));
  if (value !== undefined) writer.blob(value);
  if (ttlSeconds !== undefined) writer.uvarint(ttlSeconds);
  if (expiresAtMs !== undefined) writer.u64(BigInt(expiresAtMs));
  const { ifMatch, ifNoneMatch, keepsValue } = write;
  if (ifMatch ?? ifNoneMatch ?? keepsValue) writer.string(JSON.stringify([ifMatch, ifNoneMatch, keepsValue === true]));
  if (write.document !== undefined) writer.string(write.document.action);
  return primitives.hash64(writer.view());
}
