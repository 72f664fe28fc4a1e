/**
 * Encodes *past operations*: the deduplication records of writes whose versions were replaced. The replacing version
 * carries each in a few dozen bytes, so that a retry of such a write is still recognized. They are stored as bytes, and
 * decoded only on demand (design/formats/key-state.md).
 */
import { MalformedError, Reader, Writer } from "../base/bytes.js";
import { readStamp, type Stamp } from "../base/hlc.js";
import { sharedLimits } from "../base/limits.js";
import { noText } from "../base/no-text.js";
import { ChainActor, COUNTER_MAX, type Dot } from "./actor.js";
import { OPERATION_ID_BYTES } from "./operation.js";
import type { Operation } from "./operation.js";

/** The deduplication record of a write: its idempotency key (`operation`), and the dot and timestamp of its version. */
export interface PastOperation {
  readonly operation: Operation;
  readonly dot: Dot;
  readonly stamp: Stamp;
}

/** One buffer is shared by all calls, because allocating a new one would take longer than the encoding. */
const writer = /* @__PURE__ */ new Writer(noText);

/**
 * Encodes the deduplication records of earlier writes one after another, each starting with its write's idempotency
 * key.
 */
export function encodePast(operations: readonly PastOperation[]): Uint8Array {
  writer.reset();
  for (const { operation, dot, stamp } of operations) {
    const { actor, n } = dot;
    writer.raw(operation.id);
    writer.u64(operation.check);
    writer.uvarint(stamp);
    writer.u48(actor.instance);
    writer.uvarint(actor.boot);
    writer.uvarint(actor.birth);
    writer.uvarint(actor.chain);
    writer.uvarint(n);
  }
  return writer.take();
}

/** Decodes what {@link encodePast} wrote; the ids are slices of `bytes`. @throws MalformedError */
export function decodePast(bytes: Uint8Array): PastOperation[] {
  const reader = new Reader(noText, bytes);
  const operations: PastOperation[] = [];
  while (reader.remaining > 0) operations.push(decodeOne(reader));
  return operations;
}

/**
 * Whether bytes from another member are a valid encoding of past operations (deduplication records). Check this before
 * storing them, so that decoding them later cannot fail.
 */
export function isPast(bytes: Uint8Array): boolean {
  try {
    decodePast(bytes);
    return true;
  } catch (error) {
    if (error instanceof MalformedError) return false;
    throw error;
  }
}

function decodeOne(reader: Reader): PastOperation {
  const operation = { id: reader.raw(OPERATION_ID_BYTES), check: reader.u64() };
  const stamp = readStamp(reader);
  const instance = reader.u48();
  const actor = new ChainActor(instance, reader.uvarint(), reader.uvarint(), reader.uvarint());
  const n = reader.uvarint();
  const isInRange = actor.boot <= COUNTER_MAX && actor.birth <= COUNTER_MAX && n > 0 && n <= COUNTER_MAX;
  if (!isInRange || actor.chain >= sharedLimits.chainsMax)
    throw new MalformedError("a past operation with an invalid dot");
  return { operation, dot: { actor, n }, stamp };
}
