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
 * Tags for special kinds of write: the undo of a conflict's resolution, an increment by release 0.2, a delete by expiry,
 * and a purge. A tag takes the upper 32 bits of the write's fingerprint (`Operation.check`). That is compatible with all
 * releases, because each passes a `check` on unchanged.
 */
const RESTORING = 0x756e646fn;
const COUNTING = 0x636e7472n;
const EXPIRING = 0x65787079n;
const PURGING = { key: 0x70757267n, prefix: 0x70726678n } as const;

/**
 * Whether a write's fingerprint (`check`) shows that the write is a function call: one that a replica computes from the
 * key's current value, such as a patch. Such a call has a fingerprint of only 32 bits. The versions that it writes can
 * use the upper 32 bits for a constant that names a special kind of write, such as a delete by expiry (see
 * {@link marked}).
 */
export function isOfFunction(check: bigint): boolean {
  return check >> 32n === 0n;
}

/**
 * Whether a deduplication record with the same idempotency key as a write really belongs to that write. The arguments
 * are their `check` fingerprints, which say what each write does. They match if they are equal, and in two more cases:
 *
 * - The write's check is 0. Such a write, like most calls from an AWS SDK, has an idempotency key that is derived from
 *   all that it does, so the key alone identifies it.
 * - The write's check equals the lower 32 bits of the record's. A function, such as a patch, has a check of only 32
 *   bits. A version that it writes may add a constant in the upper 32 bits, which names a special kind of write, such
 *   as an undo. The deduplication record is made from that version, and so has the constant too, while a retry does
 *   not.
 */
export function isSameCheck(ofWrite: bigint, ofReceipt: bigint): boolean {
  return ofWrite === ofReceipt || ofWrite === 0n || ofWrite === BigInt.asUintN(32, ofReceipt);
}

/**
 * A copy of the operation that is tagged as a special kind of write: the upper 32 bits of its fingerprint (`check`) are
 * replaced by `mark`.
 */
export function marked<O extends Operation>(operation: O, mark: bigint): O {
  return { ...operation, check: (mark << 32n) | BigInt.asUintN(32, operation.check) };
}

/**
 * Tags the operation as the undo of a conflict's resolution, which writes the conflicting versions again. Such a write
 * may exceed the usual limits on siblings.
 */
export function asRestoring<O extends Operation>(operation: O): O {
  return marked(operation, RESTORING);
}

export function isRestoring(operation: Operation | undefined): boolean {
  return operation !== undefined && operation.check >> 32n === RESTORING;
}

/**
 * Whether the operation is flagged as the increment of a number in an item of a DynamoDB table. Only release 0.2 wrote
 * this flag (decision 82).
 *
 * If a retry applies a write twice, with two dots, readers are normally shown only one of the two versions. For these
 * increments, both are shown. Each has a receipt of the increment in its change record, by which the merge of their
 * values counts it only once. A writer can pass that receipt on to its own version only if it has read it. If one
 * version were hidden from readers, a write could replace it without its receipt, and a later merge could count the
 * increment twice.
 */
export function isCounting({ check }: Operation): boolean {
  return check >> 32n === COUNTING;
}

/** Tags the operation as a delete that was caused by an item's expiry, and that no client has asked for. */
export function asExpiring<O extends Operation>(operation: O): O {
  return marked(operation, EXPIRING);
}

export function isExpiring(operation: Operation | undefined): boolean {
  return operation !== undefined && operation.check >> 32n === EXPIRING;
}

/** Whose history a delete erases: that of its key, or that of all keys which begin with its key (decision 112). */
export type PurgeScope = keyof typeof PURGING;

export function asPurging<O extends Operation>(operation: O, scope: PurgeScope): O {
  return marked(operation, PURGING[scope]);
}

export function purgeScopeOf(operation: Operation | undefined): PurgeScope | undefined {
  const mark = operation && operation.check >> 32n;
  return mark === PURGING.key ? "key" : mark === PURGING.prefix ? "prefix" : undefined;
}

export const OPERATION_ID_BYTES = 16;
/**
 * A client that generates its own operation ids chooses this many leading bytes at random, once. The remaining bytes
 * are a big-endian counter of its writes.
 */
export const OPERATION_CLIENT_BYTES = 9;

/**
 * Marks the operation id of a *save*: a put of a document that is identified by the read from which it comes (decision
 * 109). The mark takes the place of the highest bytes of a client's counter, which no client reaches.
 */
const SAVE_MARK = /* @__PURE__ */ Uint8Array.of(0x73, 0x61, 0x76, 0x65);

export function markAsSave(id: Uint8Array): Uint8Array {
  id.set(SAVE_MARK, OPERATION_CLIENT_BYTES);
  return id;
}

export function isOfSave(id: Uint8Array): boolean {
  return SAVE_MARK.every((byte, at) => id[OPERATION_CLIENT_BYTES + at] === byte);
}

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
 * A member that forwards a write without an idempotency key creates one for it, and only that member can retry the
 * write. This returns that member's instance ID. It returns undefined if a client created the key, in which case a
 * retry may come through any member.
 */
export function forwarderOf({ id, check }: Operation): number | undefined {
  const instance = id.subarray(0, INSTANCE_BYTES).reduceRight((sum, byte) => sum * 256 + byte, 0);
  return check === BigInt(instance) ? instance : undefined;
}

/**
 * Whether the same client generated the idempotency keys of both operations, and `earlier` before `later`. The keys
 * that one client generates share their first bytes, and end in a counter. A key that the application has chosen is
 * stored as a hash, and so matches no client.
 */
export function isEarlierOfClient(earlier: Operation, later: Operation): boolean {
  for (let at = 0; at < OPERATION_CLIENT_BYTES; at++) if (earlier.id[at] !== later.id[at]) return false;
  return compareBytes(earlier.id, later.id) < 0;
}

export function compareOperations(a: Operation, b: Operation): number {
  return a === b ? 0 : compareBytes(a.id, b.id) || compareBigints(withoutAttempt(a.check), withoutAttempt(b.check));
}

/**
 * An operation's fingerprint (`check`) in the form in which operations are compared. Applications' tests often make an
 * AWS SDK use one ID for all calls. To tell two equal calls apart then, a first attempt gets a random number as the
 * lower half of its check, while a retry has 0 there (base/call-check.ts). That half is cleared here, so that a first
 * attempt and its retry count as one write even if each has created a version.
 */
function withoutAttempt(check: bigint): bigint {
  return isFirstAttempt(low32(check)) ? (check >> 32n) << 32n : check;
}
