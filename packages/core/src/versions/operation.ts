/** Identifies a client's write across its retries. */
import { compareBytes, low32 } from "../base/bytes.js";
import { isFirstAttempt } from "../base/call-check.js";
import { compareBigints } from "./order.js";

/** The same `id` with another `check` means that the client used the id for another write, which is an error. */
export interface Operation {
  /** 16 bytes. */
  readonly id: Uint8Array;
  /** A 64-bit hash of the write's kind, key, context and value. */
  readonly check: bigint;
}

/** Upper halves of a `check` that say what kind of write it is. Every release passes a check on as it is. */
const RESTORING = 0x756e646fn;
const COUNTING = 0x636e7472n;
const EXPIRING = 0x65787079n;

/** The name of a function's call has a check of 32 bits. Its versions use the upper half for marks. */
export function isOfFunction(check: bigint): boolean {
  return check >> 32n === 0n;
}

/** Whether a receipt with a write's id is of that write. The check 0 says that the id covers all that the write does. */
export function isSameCheck(ofWrite: bigint, ofReceipt: bigint): boolean {
  return ofWrite === ofReceipt || ofWrite === 0n || ofWrite === BigInt.asUintN(32, ofReceipt);
}

export function marked<O extends Operation>(operation: O, mark: bigint): O {
  return { ...operation, check: (mark << 32n) | BigInt.asUintN(32, operation.check) };
}

/** The operation as that of an undo, whose write may go beyond the usual bounds on siblings. */
export function asRestoring<O extends Operation>(operation: O): O {
  return marked(operation, RESTORING);
}

export function isRestoring(operation: Operation | undefined): boolean {
  return operation !== undefined && operation.check >> 32n === RESTORING;
}

/**
 * Release 0.2 marks an increment of an item so (decision 82). If it gets two dots, both versions stay: a
 * merge counts the increment once, but only if each writer that covers one of the dots has also seen its receipt.
 */
export function isCounting({ check }: Operation): boolean {
  return check >> 32n === COUNTING;
}

/** Marks the operation as an expiry: a delete that no client has asked for. */
export function asExpiring<O extends Operation>(operation: O): O {
  return marked(operation, EXPIRING);
}

export function isExpiring(operation: Operation | undefined): boolean {
  return operation !== undefined && operation.check >> 32n === EXPIRING;
}

export const OPERATION_ID_BYTES = 16;
/** A client that names its writes itself draws the first bytes of their ids once, and counts in the others (big-endian). */
export const OPERATION_CLIENT_BYTES = 9;

const INSTANCE_BYTES = 6;

/**
 * The operation that a member gives to a write which it forwards, and which only that member may repeat. Its instance is
 * the check, and the first bytes of the id. `random`: as many bytes as an id has.
 */
export function forwardedOperation(instance: number, random: Uint8Array): Operation {
  const id = random.map((byte, at) => (at < INSTANCE_BYTES ? Math.floor(instance / 256 ** at) % 256 : byte));
  return { id, check: BigInt(instance) };
}

/** The instance that has named the write; undefined if a client has, which may repeat it through any member. */
export function forwarderOf({ id, check }: Operation): number | undefined {
  const instance = id.subarray(0, INSTANCE_BYTES).reduceRight((sum, byte) => sum * 256 + byte, 0);
  return check === BigInt(instance) ? instance : undefined;
}

/** Whether the same client made `earlier` before `later`. An id that is the hash of an idempotency key belongs to no client. */
export function isEarlierOfClient(earlier: Operation, later: Operation): boolean {
  for (let at = 0; at < OPERATION_CLIENT_BYTES; at++) if (earlier.id[at] !== later.id[at]) return false;
  return compareBytes(earlier.id, later.id) < 0;
}

export function compareOperations(a: Operation, b: Operation): number {
  return a === b ? 0 : compareBytes(a.id, b.id) || compareBigints(withoutAttempt(a.check), withoutAttempt(b.check));
}

/** If the first attempt of a call and its retry both get a dot, they are still one write. */
function withoutAttempt(check: bigint): bigint {
  return isFirstAttempt(low32(check)) ? (check >> 32n) << 32n : check;
}
