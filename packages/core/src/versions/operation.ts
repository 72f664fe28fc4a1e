/** Identifies a client's write across its retries. */
import { compareBytes, low32 } from "../base/bytes.js";
import { isFirstAttempt } from "../base/call-check.js";
import { compareBigints } from "./order.js";

/**
 * Identifies a client's write across its retries: `id` is its idempotency key, and `check` a fingerprint of what it
 * does. The same `id` with another `check` means that the client reused the key for a different write, which is an
 * error.
 */
export interface Operation {
  /** The idempotency key, as 16 bytes. */
  readonly id: Uint8Array;
  /** A 64-bit hash of the write's kind, key, context and value. */
  readonly check: bigint;
}

/**
 * Tags for special kinds of write, which are stored in the upper 32 bits of an operation's `check`. Storing them there
 * is compatible with all releases, because each passes a `check` on unchanged.
 */
const RESTORING = 0x756e646fn;
const COUNTING = 0x636e7472n;
const EXPIRING = 0x65787079n;

/**
 * Whether an operation's `check` is that of a function call: a write that a replica computes from the key's current
 * value. Such a call has a check of only 32 bits. The versions that it writes use the upper 32 bits for a tag (see
 * {@link marked}).
 */
export function isOfFunction(check: bigint): boolean {
  return check >> 32n === 0n;
}

/**
 * Whether a deduplication record that has a write's idempotency key really belongs to that write, judged by their
 * `check` fingerprints. A write with the check 0 matches any record, because its key already identifies all that it
 * does. A 32-bit check matches the lower half of a record's check, whose upper half may hold a tag.
 */
export function isSameCheck(ofWrite: bigint, ofReceipt: bigint): boolean {
  return ofWrite === ofReceipt || ofWrite === 0n || ofWrite === BigInt.asUintN(32, ofReceipt);
}

/** The operation with the upper 32 bits of its `check` replaced by the tag `mark`. */
export function marked<O extends Operation>(operation: O, mark: bigint): O {
  return { ...operation, check: (mark << 32n) | BigInt.asUintN(32, operation.check) };
}

/** Tags the operation as an undo. The write of an undo may exceed the usual limits on siblings. */
export function asRestoring<O extends Operation>(operation: O): O {
  return marked(operation, RESTORING);
}

export function isRestoring(operation: Operation | undefined): boolean {
  return operation !== undefined && operation.check >> 32n === RESTORING;
}

/**
 * Whether the operation is tagged as an increment of an item, as release 0.2 wrote them (decision 82).
 *
 * If such a write is applied twice, with two dots, neither version is dropped as a duplicate. A merge counts the
 * increment once, but only if every writer whose context covers one of the dots has also seen its deduplication record.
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
/**
 * A client that generates its own operation ids chooses this many leading bytes at random, once. The remaining bytes
 * are a big-endian counter of its writes.
 */
export const OPERATION_CLIENT_BYTES = 9;

const INSTANCE_BYTES = 6;

/**
 * Creates the idempotency key that a member gives to a write which it forwards. Only that member may retry the write.
 * The member's instance ID is stored both as the `check` and in the first bytes of the `id`, by which
 * {@link forwarderOf} recognizes it. `random` must have as many bytes as an id.
 */
export function forwardedOperation(instance: number, random: Uint8Array): Operation {
  const id = random.map((byte, at) => (at < INSTANCE_BYTES ? Math.floor(instance / 256 ** at) % 256 : byte));
  return { id, check: BigInt(instance) };
}

/**
 * The instance ID of the member that created this idempotency key when it forwarded the write. Undefined if a client
 * created the key, in which case a retry may come through any member.
 */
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

/**
 * An operation's `check` without the random lower half that a call's first attempt may have. Operations are compared
 * without it, so that a first attempt and its retry count as one write even if both got a dot.
 */
function withoutAttempt(check: bigint): bigint {
  return isFirstAttempt(low32(check)) ? (check >> 32n) << 32n : check;
}
