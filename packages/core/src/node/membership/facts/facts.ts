/**
 * The facts that members gossip: membership events, addresses, settings of buckets, and each member's own reports. This
 * file defines and encodes them.
 */
import { MalformedError, Reader, Writer } from "../../../base/bytes.js";
import { factStampMax, readStamp, type Stamp } from "../../../base/hlc.js";
import { isTokenVersion, readToken, tokenProblem } from "../../../access/token-record.js";
import { limits } from "../../../base/limits.js";
import { bucketProblem, memberProblem } from "../../../base/names.js";
import type { Primitives } from "../../../base/primitives.js";
import type { QuorumArg } from "../../../base/quorum-arg.js";
import { parseQuorumArg } from "../../../base/quorum-arg.js";
import { ttlProblem } from "../../../base/ttl.js";
import {
  decodeMembershipEvent,
  encodeMembershipEvent,
  membershipEventId,
  type MembershipEvent,
} from "../../../ring/membership-log.js";
import type { ConflictMode } from "../../../versions/key-state.js";
import type { StartMark } from "../../../wire/start-messages.js";
import { newestStampOf, readSlot, slotProblem, writeSlot, type BucketSlot } from "./bucket-entry.js";

/**
 * Keys with this prefix are durable facts: their author writes them to disk before it gossips them, and every other
 * member before it uses them.
 */
export const factPrefix = "fact/";
export const memberPrefix = "fact/member/";
/**
 * The prefix of the facts in the format of releases up to 0.1, each of which has all settings of one bucket. The
 * bucket's name follows it.
 */
export const bucketPrefix = "fact/bucket/";
/**
 * The prefix of the facts in which a member gossips buckets' settings and deletions. Each such fact has a number after
 * the prefix, and describes one bucket ({@link BucketSlot}).
 */
export const slotPrefix = "fact/buckets/";
/** The key of the fact with which a member says that it speaks this version of the peer protocol. */
export function protocolKey(version: number): string {
  return `fact/protocol${version}`;
}
/**
 * The key of the fact which says that members of protocols before this version can no longer be in the cluster, because
 * a release that refuses them has started.
 */
export function allProtocolKey(version: number): string {
  return `fact/all-protocol${version}`;
}
/** This fact also has the time at which the cluster stopped running release 0.2, whose versions merge differently. */
export const allProtocol3Key = /* @__PURE__ */ allProtocolKey(3);
/**
 * Concurrent edits of a JSON value all expire at the latest of their expiry times, while in release 0.3 each expired at
 * its own. This fact has the time from which the newer rule applies in this cluster. If several members publish it, the
 * earliest time counts.
 */
export const sharedExpiryKey = "fact/shared-expiry";
/** How far a member's list of purges goes: its boot and its count, each a u48. This is not durable. */
export const purgesKey = "state/purges";
export const addressKey = "fact/address";
/**
 * A member publishes this fact to say that its release responds to the authentication challenge in a connection's
 * handshake (decision 50).
 */
export const proofKey = "fact/proof";
/** The prefix of the facts about authentication: whether the cluster requires credentials, and its tokens by id. */
export const accessPrefix = "fact/access/";
export const requiredKey = "fact/access/required";
export const tokenPrefix = "fact/access/token/";
/**
 * The prefix of the facts that configure links to other sites. Each fact is one part of a link, and its value begins
 * with a timestamp.
 */
export const linkPrefix = "fact/link/";
/** The prefix of the facts that define subscriptions. They have the same form as those of links. */
export const subscriptionPrefix = "fact/subscription/";
/** The prefixes of the facts that a member publishes when it carries out an operator's request. */
export const adminPrefixes = [memberPrefix, bucketPrefix, slotPrefix, accessPrefix, linkPrefix, subscriptionPrefix];
/**
 * The gossip key for a member's version of the ring, and how many partitions it still has to move or to receive. Like
 * all keys under `state/`, it is not stored durably.
 */
export const ringStateKey = "state/ring";
/** The gossip key for a member's pending hints and transfers ({@link BacklogFact}). Not stored durably. */
export const backlogKey = "state/debts";
/** The gossip key for how long a member's disk has made no progress. Not stored durably. */
export const diskKey = "state/disk";
/** The gossip key for whether other machines can reach a member without tokens or TLS. Not stored durably. */
export const exposedKey = "state/exposed";
/** The gossip key for the version of a member's program. Not stored durably. */
export const versionKey = "state/version";
const statePrefix = "state/";

export const FACT_VERSION = 1;
/**
 * The format version for the terms of a *narrow* link, one that is read-only or limited to a key prefix. In the usual
 * format, release 0.3 would treat such a link as unrestricted. It cannot read this version, and so only passes the fact
 * on (I1075).
 */
export const NARROW_TERMS_VERSION = 2;
/** The value of a fact that is just a flag: only the presence of its key matters. */
export const YES = /* @__PURE__ */ Uint8Array.of(FACT_VERSION, 1);
/**
 * The arrival time that is assumed when stored facts and this node's own facts are validated. It is later than any real
 * time, so a fact that was once accepted is never rejected for a timestamp in the future.
 */
const ANY_TIME_MS = 2 * limits.wallMsMax;
const TOO_LATE = "a stamp that no clock gives";
const ADDRESS_CHARS_MAX = 300;
const VERSION_PATTERN = /^[A-Za-z0-9.+-]{1,64}$/;
const ZONE_PATTERN = /^[A-Za-z0-9._-]{1,64}$/;

export interface AddressFact {
  readonly name: string;
  /** `host:port` of the peer API. */
  readonly address: string;
  /** `host:port` of the HTTP API. */
  readonly http: string;
  /**
   * Identifies starts of the member's process, so that other members can recognize copies of its data directory. The
   * last one is the start that has published this address. Before it come the earlier starts for which the cluster has
   * never ruled out that they ran on an old copy.
   */
  readonly starts: readonly StartMark[];
}

export interface BucketFact {
  readonly stamp: Stamp;
  readonly conflicts: ConflictMode;
  readonly r: QuorumArg;
  readonly w: QuorumArg;
  /** The default time to live of the bucket's values. Absent if they do not expire by default. */
  readonly ttlSeconds?: number;
  /**
   * True if this fact records no change of the bucket's settings. It only repeats the settings in effect, in the old
   * format that members of release 0.1 can read. Those members ignore this flag.
   */
  readonly isMirror?: boolean;
}

export interface RingState {
  readonly version: string;
  /** The number of partitions that the member owns but has not completely received. */
  readonly syncing: number;
  /** The digest of all assignments that the member knows. */
  readonly assignments: bigint;
  /** The number of partitions whose current owners are not yet those that the reporting member's ring gives them. */
  readonly changing: number;
}

/**
 * A member's report of its unfinished work: the hints that it has yet to deliver, and the partitions that it has yet to
 * receive. `oldestHintMs` and `oldestTransferMs` say since when the oldest of each has been pending, or are 0 if there
 * is none. All times are milliseconds since the epoch, by that member's wall clock.
 */
export interface BacklogFact {
  readonly hints: number;
  readonly hintBytes: number;
  /** When the member stored the oldest of its pending hints. */
  readonly oldestHintMs: number;
  /** When the oldest unfinished transfer of a partition to the member began. */
  readonly oldestTransferMs: number;
  readonly reportedAtMs: number;
}

/**
 * Returns what is wrong with a gossip entry, or undefined if it is valid. A member checks its own entries with this
 * function before it publishes them, and those of others before it stores them or passes them on (I160). An entry that
 * this release does not understand (an unknown key, or a later format) counts as valid: it is passed on, and has no
 * effect here.
 *
 * `wallMs` is when the entry arrived from another member. Timestamps too far after it are rejected.
 */
export function factProblem(
  primitives: Primitives,
  key: string,
  value: Uint8Array,
  wallMs: number = ANY_TIME_MS,
): string | undefined {
  if (value.length > limits.gossipValueBytesMax) return `a value of ${value.length} bytes`;
  if (key.startsWith(factPrefix) || key.startsWith(statePrefix)) {
    if (value.length === 0) return "an empty value";
    if (!isKnownVersion(key, value)) return undefined;
  }
  try {
    return problemIn(primitives, key, value, factStampMax(wallMs));
  } catch (error) {
    if (error instanceof MalformedError) return error.message;
    throw error;
  }
}

export function isKnownVersion(key: string, value: Uint8Array): boolean {
  if (key.startsWith(linkPrefix) && value[0] === NARROW_TERMS_VERSION) return true;
  return key.startsWith(tokenPrefix) ? isTokenVersion(value[0]) : value[0] === FACT_VERSION;
}

function problemIn(primitives: Primitives, key: string, value: Uint8Array, stampMax: number): string | undefined {
  const reader = new Reader(primitives.text, value, 1);
  if (key.startsWith(memberPrefix)) {
    const event = decodeMembershipEvent(reader);
    if (event.stamp > stampMax) return TOO_LATE;
    // A membership event, such as a join, must be gossiped under the key that follows from its id. Members look for
    // each event that they know under that key. If they did not find it there, they would all conclude that its author
    // has lost it, and publish it again.
    if (key !== memberPrefix + membershipEventId(event)) return "a membership event under the key of another";
    return memberProblem(event.name) ?? ("zone" in event ? zoneProblem(event.zone) : undefined);
  }
  if (key.startsWith(bucketPrefix)) {
    const fact = readBucketFact(reader);
    if (fact.stamp > stampMax) return TOO_LATE;
    return bucketProblem(key.slice(bucketPrefix.length)) ?? ttlProblem(fact.ttlSeconds ?? 0);
  }
  if (key.startsWith(slotPrefix)) {
    const slot = readSlot(reader);
    return newestStampOf(slot) > stampMax ? TOO_LATE : slotProblem(slot);
  }
  if (key.startsWith(linkPrefix) || key.startsWith(subscriptionPrefix))
    return readStamp(reader) > stampMax ? TOO_LATE : undefined;
  if (key.startsWith(tokenPrefix)) return tokenProblem(readToken(reader, key.slice(tokenPrefix.length)));
  if (key === addressKey) {
    const { name, address, http, starts } = readAddressFact(reader);
    if (starts.length > limits.startsMax) return `${starts.length} starts`;
    return memberProblem(name) ?? addressProblem(address) ?? addressProblem(http);
  }
  if (key === ringStateKey) void readRingState(reader);
  else if (key === backlogKey) void readBacklog(reader);
  else if (key === diskKey) void reader.uvarint();
  else if (key === versionKey && !VERSION_PATTERN.test(reader.string())) return "a version that can't exist";
  return undefined;
}

export function zoneProblem(zone: string): string | undefined {
  return ZONE_PATTERN.test(zone)
    ? undefined
    : `a zone's name is 1-64 of A-Z a-z 0-9 . _ -, not ${JSON.stringify(zone)}`;
}

/** Validates the address of one of a member's ports. An empty address is valid, and means that the port is not open. */
function addressProblem(address: string): string | undefined {
  const isFine = address.length <= ADDRESS_CHARS_MAX && /^[\x21-\x7e]*$/.test(address);
  return isFine ? undefined : "an address that can't exist";
}

function writing(primitives: Primitives, write: (writer: Writer) => void): Uint8Array {
  const writer = new Writer(primitives.text);
  writer.u8(FACT_VERSION);
  write(writer);
  return writer.take();
}

/**
 * Returns undefined for a fact that this version cannot read. Such a fact is passed on to others, but has no effect on
 * this node.
 */
function reading<T>(primitives: Primitives, bytes: Uint8Array, read: (reader: Reader) => T): T | undefined {
  try {
    const reader = new Reader(primitives.text, bytes);
    return reader.u8() === FACT_VERSION ? read(reader) : undefined;
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}

export function encodeMemberFact(primitives: Primitives, event: MembershipEvent): Uint8Array {
  return writing(primitives, (writer) => encodeMembershipEvent(writer, event));
}

export function decodeMemberFact(primitives: Primitives, bytes: Uint8Array): MembershipEvent | undefined {
  return reading(primitives, bytes, decodeMembershipEvent);
}

export function encodeAddressFact(primitives: Primitives, fact: AddressFact): Uint8Array {
  return writing(primitives, (writer) => {
    writer.string(fact.name);
    writer.string(fact.address);
    writer.string(fact.http);
    for (const { boot, start } of fact.starts.toReversed()) {
      writer.uvarint(boot);
      writer.u48(start);
    }
  });
}

export function decodeAddressFact(primitives: Primitives, bytes: Uint8Array): AddressFact | undefined {
  return reading(primitives, bytes, readAddressFact);
}

function readAddressFact(reader: Reader): AddressFact {
  const where = { name: reader.string(), address: reader.string(), http: reader.string() };
  const starts: StartMark[] = [];
  // The newest start is encoded first, because the facts of older releases have only that one.
  while (reader.remaining > 0) starts.unshift({ boot: reader.uvarint(), start: reader.u48() });
  return { ...where, starts };
}

export function encodeBucketFact(primitives: Primitives, fact: BucketFact): Uint8Array {
  return writing(primitives, (writer) => {
    writer.uvarint(fact.stamp);
    writer.u8(fact.conflicts === "lww" ? 1 : 0);
    writer.string(String(fact.r));
    writer.string(String(fact.w));
    writer.uvarint(fact.ttlSeconds ?? 0);
    if (fact.isMirror === true) writer.u8(1);
  });
}

export function decodeBucketFact(primitives: Primitives, bytes: Uint8Array): BucketFact | undefined {
  return reading(primitives, bytes, readBucketFact);
}

function readBucketFact(reader: Reader): BucketFact {
  const stamp = readStamp(reader);
  const conflicts = reader.u8() === 1 ? "lww" : "siblings";
  const r = parseQuorumArg(reader.string());
  const w = parseQuorumArg(reader.string());
  if (r === undefined || w === undefined) throw new MalformedError("a bucket's r or w is no quorum");
  // The facts of older releases, which had no expiry, end before this field.
  const ttlSeconds = reader.remaining === 0 ? 0 : reader.uvarint();
  const isMirror = reader.remaining > 0 && reader.u8() === 1;
  return { stamp, conflicts, r, w, ...(ttlSeconds > 0 && { ttlSeconds }), ...(isMirror && { isMirror }) };
}

export function encodeSlot(primitives: Primitives, slot: BucketSlot): Uint8Array {
  return writing(primitives, (writer) => writeSlot(writer, slot));
}

export function decodeSlot(primitives: Primitives, bytes: Uint8Array): BucketSlot | undefined {
  return reading(primitives, bytes, readSlot);
}

export function encodeRingState(primitives: Primitives, state: RingState): Uint8Array {
  return writing(primitives, (writer) => {
    writer.string(state.version);
    writer.uvarint(state.syncing);
    writer.u64(state.assignments);
    writer.uvarint(state.changing);
  });
}

export function decodeRingState(primitives: Primitives, bytes: Uint8Array): RingState | undefined {
  return reading(primitives, bytes, readRingState);
}

function readRingState(reader: Reader): RingState {
  return {
    version: reader.string(),
    syncing: reader.uvarint(),
    assignments: reader.u64(),
    changing: reader.uvarint(),
  };
}

/**
 * Encodes a member's report about its disk. `stalledMs` is the whole milliseconds for which the disk has made no
 * progress, or 0 when it is making progress again.
 */
export function encodeDiskState(primitives: Primitives, stalledMs: number): Uint8Array {
  return writing(primitives, (writer) => writer.uvarint(stalledMs));
}

export function decodeDiskState(primitives: Primitives, bytes: Uint8Array): number | undefined {
  return reading(primitives, bytes, (reader) => reader.uvarint());
}

export function encodeVersion(primitives: Primitives, version: string): Uint8Array {
  return writing(primitives, (writer) => writer.string(version));
}

export function decodeVersion(primitives: Primitives, bytes: Uint8Array): string | undefined {
  return reading(primitives, bytes, (reader) => reader.string());
}

export function encodeBacklog(primitives: Primitives, backlog: BacklogFact): Uint8Array {
  return writing(primitives, (writer) => {
    writer.uvarint(backlog.hints);
    writer.uvarint(backlog.hintBytes);
    writer.uvarint(backlog.oldestHintMs);
    writer.uvarint(backlog.oldestTransferMs);
    writer.uvarint(backlog.reportedAtMs);
  });
}

export function decodeBacklog(primitives: Primitives, bytes: Uint8Array): BacklogFact | undefined {
  return reading(primitives, bytes, readBacklog);
}

function readBacklog(reader: Reader): BacklogFact {
  return {
    hints: reader.uvarint(),
    hintBytes: reader.uvarint(),
    oldestHintMs: reader.uvarint(),
    oldestTransferMs: reader.uvarint(),
    reportedAtMs: reader.uvarint(),
  };
}
