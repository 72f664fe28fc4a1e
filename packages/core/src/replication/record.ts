/**
 * The record that a replica stores for a key: the replicated state as bytes, its digest, and what only this replica
 * knows about it.
 *
 * The digest is a hash of the state's bytes, seeded with the key's hash. So it is equal on all replicas that hold the
 * same state, and does not match if the record was stored under another key. A second hash, the *seal*, is a checksum
 * of the header. The layout is in design/formats/record.md.
 */
import { low32, u32At, u64At } from "../base/bytes.js";
import type { Primitives } from "../base/primitives.js";

/**
 * Identifies the key's current *lifetime* on this node: the period since the node last created the key's record from
 * nothing. It determines the vector clock actor with which this node writes the key (decision 4). `boot` counts the
 * node's starts, and `birth` counts the lifetimes within one start.
 */
export interface LifetimeMark {
  readonly boot: number;
  readonly birth: number;
}

export interface LocalRecord {
  /** The encoded state. */
  readonly body: Uint8Array;
  readonly digest: bigint;
  /**
   * Whether this replica may have lost writes of the key, and has not merged the state of every other owner since.
   * While this is set, the replica cannot prove to a read that the key is absent.
   */
  readonly incomplete: boolean;
  /**
   * Determines the vector clock actor with which this node writes the key. If it is undefined, this node has no actor
   * for the key, and creates a new one when it next coordinates a write of it.
   */
  readonly lifetime: LifetimeMark | undefined;
  /**
   * Whether the tombstone is marked for removal: every owner holds the same state or nothing, and no older state is in
   * flight (see reaping.ts). A marked record counts as absent, and is in no Merkle tree. Any change of the state clears
   * the flag.
   */
  readonly reaped?: boolean | undefined;
  /**
   * For a register: whether this replica has voted for this state, by accepting it in a round of consensus. A copy that
   * arrived through repair does not count as a vote (I358).
   */
  readonly voted?: boolean | undefined;
  /**
   * Whether range queries, scans and lists skip this record. That is so if its values have expired, or if it is a
   * register's tombstone and the delete is known to have reached consensus (decision 72). If the record is written
   * again with this field undefined, the stored flag is kept as long as one of these reasons still holds.
   */
  readonly unlisted?: boolean | undefined;
  /**
   * In a bucket that a link or a subscription follows: the 80-bit sequence number of this state in this member's change feed.
   */
  readonly number?: bigint | undefined;
}

const RECORD_VERSION = 1;
/** The format version of a record that has a sequence number of the change feed between its header and its state. */
const NUMBERED_VERSION = 2;
const NUMBER_BYTES = 10;
const FLAG_INCOMPLETE = 1;
const FLAG_LIFETIME = 2;
const FLAG_REAPED = 4;
const FLAG_VOTED = 8;
const FLAG_UNLISTED = 16;
/**
 * The size of a record's header: version u8, flags u8, boot u32, birth u48, digest u64, and the header's checksum u32.
 */
export const RECORD_HEADER_BYTES = 24;
const BOOT_AT = 2;
const BIRTH_AT = 6;
const DIGEST_AT = 12;
const SEAL_AT = 20;

export function digestOf(primitives: Primitives, keyHash: bigint, body: Uint8Array): bigint {
  return primitives.hash64(body, keyHash);
}

const BUFFER_BYTES = 4 * 1024;
/**
 * The largest buffer that the encoder keeps for reuse. A larger record gets a buffer of its own, which the next call
 * drops.
 */
const BUFFER_BYTES_MAX = 2 * 1024 * 1024;

/**
 * Encodes one record after another into the same buffer: a new one for each write would cost more than its encoding.
 */
export class RecordEncoder {
  #bytes = new Uint8Array(BUFFER_BYTES);
  #view = new DataView(this.#bytes.buffer);

  constructor(readonly primitives: Primitives) {}

  /** Encodes a record into the shared buffer. The result is valid only until the next call. */
  encode(keyHash: bigint, record: LocalRecord): Uint8Array {
    const { body, digest, incomplete, lifetime, reaped, voted, unlisted, number } = record;
    const size = RECORD_HEADER_BYTES + (number === undefined ? 0 : NUMBER_BYTES) + body.length;
    if (size > this.#bytes.length || this.#bytes.length > BUFFER_BYTES_MAX) this.#makeRoom(size);
    const bytes = this.#bytes;
    const view = this.#view;
    bytes[0] = number === undefined ? RECORD_VERSION : NUMBERED_VERSION;
    bytes[1] =
      (incomplete ? FLAG_INCOMPLETE : 0) |
      (lifetime === undefined ? 0 : FLAG_LIFETIME) |
      (reaped === true ? FLAG_REAPED : 0) |
      (voted === true ? FLAG_VOTED : 0) |
      (unlisted === true ? FLAG_UNLISTED : 0);
    view.setUint32(BOOT_AT, lifetime?.boot ?? 0);
    const birth = lifetime?.birth ?? 0;
    view.setUint16(BIRTH_AT, Math.floor(birth / 0x1_0000_0000));
    view.setUint32(BIRTH_AT + 2, birth >>> 0);
    view.setBigUint64(DIGEST_AT, digest);
    if (number !== undefined) {
      view.setUint16(RECORD_HEADER_BYTES, Number(number >> 64n));
      view.setBigUint64(RECORD_HEADER_BYTES + 2, number);
    }
    view.setUint32(SEAL_AT, sealOf(this.primitives, keyHash, bytes));
    bytes.set(body, size - body.length);
    return bytes.subarray(0, size);
  }

  #makeRoom(size: number): void {
    this.#bytes = new Uint8Array(Math.max(BUFFER_BYTES, size));
    this.#view = new DataView(this.#bytes.buffer);
  }
}

/**
 * Decodes and verifies a stored record. Returns undefined if it is damaged, belongs to another key, or has an unknown
 * format version. Never treat that result as if the key were absent.
 */
export function decodeRecord(primitives: Primitives, keyHash: bigint, bytes: Uint8Array): LocalRecord | undefined {
  if (!isKnownVersion(bytes) || bytes.length < bodyStartOf(bytes)) return undefined;
  if (u32At(bytes, SEAL_AT) !== sealOf(primitives, keyHash, bytes)) return undefined;
  const body = bodyIn(bytes);
  const digest = digestIn(bytes);
  if (digestOf(primitives, keyHash, body) !== digest) return undefined;
  const flags = bytes[1] as number;
  return {
    body,
    digest,
    incomplete: (flags & FLAG_INCOMPLETE) !== 0,
    lifetime: lifetimeIn(bytes),
    reaped: (flags & FLAG_REAPED) === 0 ? undefined : true,
    voted: votedIn(bytes) || undefined,
    unlisted: unlistedIn(bytes) || undefined,
    number: numberIn(bytes),
  };
}

/**
 * Whether an encoded record is flagged neither as possibly missing writes (`incomplete`) nor as about to be removed
 * (`reaped`), so that its state can be used as it is. The caller must have verified the record's hashes.
 */
export function isPlainRecord(record: Uint8Array): boolean {
  return isKnownVersion(record) && ((record[1] as number) & (FLAG_INCOMPLETE | FLAG_REAPED)) === 0;
}

export function votedIn(record: Uint8Array): boolean {
  return ((record[1] as number) & FLAG_VOTED) !== 0;
}

export function unlistedIn(record: Uint8Array): boolean {
  return ((record[1] as number) & FLAG_UNLISTED) !== 0;
}

export function digestIn(record: Uint8Array): bigint {
  return u64At(record, DIGEST_AT);
}

export function bodyIn(record: Uint8Array): Uint8Array {
  return record.subarray(bodyStartOf(record));
}

export function numberIn(record: Uint8Array): bigint | undefined {
  if (record[0] !== NUMBERED_VERSION) return undefined;
  return (BigInt(u32At(record, RECORD_HEADER_BYTES) >>> 16) << 64n) | u64At(record, RECORD_HEADER_BYTES + 2);
}

function isKnownVersion(record: Uint8Array): boolean {
  return record[0] === RECORD_VERSION || record[0] === NUMBERED_VERSION;
}

function bodyStartOf(record: Uint8Array): number {
  return RECORD_HEADER_BYTES + (record[0] === NUMBERED_VERSION ? NUMBER_BYTES : 0);
}

/**
 * A {@link LifetimeMark} that was read from a stored record. It is a class, and not an object literal, for speed. V8
 * lays out literals like `{ boot, birth }` for small integers, and has to convert every such object once one of them
 * has held a larger number.
 */
class StoredLifetime implements LifetimeMark {
  constructor(
    readonly boot: number,
    readonly birth: number,
  ) {}
}

export function lifetimeIn(record: Uint8Array): LifetimeMark | undefined {
  if (((record[1] as number) & FLAG_LIFETIME) === 0) return undefined;
  const birthHigh = ((record[BIRTH_AT] as number) << 8) | (record[BIRTH_AT + 1] as number);
  return new StoredLifetime(u32At(record, BOOT_AT), birthHigh * 0x1_0000_0000 + u32At(record, BIRTH_AT + 2));
}

function sealOf(primitives: Primitives, keyHash: bigint, bytes: Uint8Array): number {
  const end = bodyStartOf(bytes);
  const seed =
    end === RECORD_HEADER_BYTES ? keyHash : primitives.hash64(bytes.subarray(RECORD_HEADER_BYTES, end), keyHash);
  return low32(primitives.hash64(bytes.subarray(0, SEAL_AT), seed));
}
