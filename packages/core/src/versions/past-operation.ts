/**
 * A client's write whose version was replaced. The replacing version carries it in a few dozen bytes, which are only
 * decoded when a client retries (docs/formats/key-state.md).
 */
import { MalformedError, Reader, Writer } from "../base/bytes.js";
import { readStamp, type Stamp } from "../base/hlc.js";
import { sharedLimits } from "../base/limits.js";
import { noText } from "../base/no-text.js";
import { ChainActor, COUNTER_MAX, type Dot } from "./actor.js";
import { OPERATION_ID_BYTES } from "./operation.js";
import type { Operation } from "./operation.js";

/** The dot and the stamp that a write got. */
export interface PastOperation {
  readonly operation: Operation;
  readonly dot: Dot;
  readonly stamp: Stamp;
}

/** A buffer for each call would take longer than the encoding. */
const writer = /* @__PURE__ */ new Writer(noText);

/** Encodes operations one after another, each starting with its id. */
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

/** Whether bytes from another member can be decoded: only such may be remembered. */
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
