/** Identifies a write across its retries: the same idempotency key gives the same tag at every attempt (known disaster 6). */
import { Writer } from "../base/bytes.js";
import { isRegister, keyAloneOf } from "../base/key-id.js";
import type { Primitives } from "../base/primitives.js";
import { scratchFor } from "../base/scratch.js";
import type { OperationTag, PutCommand } from "./messages.js";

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
/** Larger values are hashed in a buffer of their own, so that the shared one stays small. */
const SCRATCH_VALUE_BYTES = 16 * 1024;

/**
 * `attempt`: 1 for the first attempt, so that owners need not be asked about earlier ones; undefined if there may have
 * been some.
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

/** The tag of a write with a random id of 16 bytes. */
export function operationTagOf(
  primitives: Primitives,
  id: Uint8Array,
  write: Write,
  attempt: number | undefined,
): OperationTag {
  return { id, check: checkOf(primitives, write), maybeRetry: attempt !== 1 };
}

/** The name under which a counter remembers the increments of this write. */
export function receiptOf(primitives: Primitives, { id, check }: Pick<OperationTag, "id" | "check">): Uint8Array {
  const writer = new Writer(primitives.text, 8);
  writer.u64(primitives.hash64(id, check));
  return writer.take();
}

/** A hash of everything that distinguishes two writes. */
function checkOf(primitives: Primitives, write: Write): bigint {
  const { id, value, contentType, ttlSeconds, expiresAtMs, context } = write;
  const writer = (value?.length ?? 0) > SCRATCH_VALUE_BYTES ? new Writer(primitives.text) : scratchFor(primitives.text);
  // A client does not know whether a bucket is ordered, and there a key alone means the empty sort key.
  writer.blob(keyAloneOf(id));
  // A register takes no context but `current`, which means the same there as none.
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
