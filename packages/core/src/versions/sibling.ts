/** One version of a key: its dot, the clock it was written with, its value, and its origin (Dynamo §4.4). */
import { compareBytes, equalBytes } from "../base/bytes.js";
import type { Stamp } from "../base/hlc.js";
import type { Dot } from "./actor.js";
import { compareDots } from "./actor.js";
import { compareOperations, isExpiring } from "./operation.js";
import type { Operation } from "./operation.js";
import { compareBooleans, compareNumbers, compareStrings } from "./order.js";
import { orderVectors } from "./version-vector.js";
import type { VersionVector } from "./version-vector.js";

/** Where and by whom a version was written. It serves to show people why two versions are concurrent. */
export interface Origin {
  /** The node that coordinated the write. */
  readonly node: string;
  /** Whether the coordinating node was a fallback, and not an owner of the key. */
  readonly fallback: boolean;
  /** Whether the write had a context, that is, followed a read. */
  readonly context: boolean;
  /** Who wrote, as the client said: the name of a program or a person. Undefined if it gave none. */
  readonly writer?: string;
  /**
   * The site of the coordinating node. It is not stored, but filled in when a read finds several versions in a linked
   * bucket.
   */
  readonly site?: string;
}

/**
 * Marks a version as a *touch*: a write that repeats the current value only to change when it expires. It identifies
 * the writes that really set that value.
 */
export interface Touch {
  /**
   * The dots of the writes that set the value. There are several if the value is a merge of siblings. None of these
   * writes is itself a touch (a mere change of the expiry).
   */
  readonly repeats: VersionVector;
  /**
   * A touch repeats a value only to change its expiry. This is the newest timestamp among the earlier writes that
   * really set that value, whose dots are in the field `repeats`.
   */
  readonly stamp: Stamp;
}

/** One version of a key. It is immutable, and equal on every replica. A tombstone is a sibling with `deleted`. */
export interface Sibling {
  readonly dot: Dot;
  /** The version's vector clock. It covers the writes that its writer had seen, and the version's own dot. */
  readonly clock: VersionVector;
  readonly stamp: Stamp;
  readonly deleted: boolean;
  /**
   * When the value expires, in milliseconds since the epoch; undefined if it never does. It is part of the bytes that
   * are hashed, merged and repaired, so that repair can't bring an expired value back (known disaster 20). Tombstones
   * have none.
   */
  readonly expiresAtMs?: number | undefined;
  readonly contentType: string;
  /** The client's bytes, never decoded here. Often a slice of a received frame: copy it if it is kept longer than the message. */
  readonly value: Uint8Array;
  readonly origin: Origin;
  readonly operation?: Operation | undefined;
  /**
   * The deduplication records of the writes that this version replaced, by which their retries are recognized. They are
   * encoded by past-operation.ts.
   */
  readonly replaced?: Uint8Array | undefined;
  /** The change record: which write last changed each path of the value. merging/ makes and reads it. Never empty. */
  readonly changes?: Uint8Array | undefined;
  readonly touch?: Touch | undefined;
}

/**
 * The fields of a version that only the format `EXTENDED` of an encoded state can store: its change record, and its
 * marking as a touch.
 */
export type Extension = Pick<Sibling, "changes" | "touch">;

const NOTHING = new Uint8Array();

/**
 * Orders by dot, then by all other fields: 0 only for equal siblings. Different siblings with equal dots are a sign of
 * damage (see merge).
 */
export function compareSiblings(a: Sibling, b: Sibling): number {
  if (a === b) return 0;
  return (
    compareDots(a.dot, b.dot) ||
    compareNumbers(a.stamp, b.stamp) ||
    compareBooleans(a.deleted, b.deleted) ||
    compareNumbers(a.expiresAtMs ?? 0, b.expiresAtMs ?? 0) ||
    compareStrings(a.contentType, b.contentType) ||
    compareOrigins(a.origin, b.origin) ||
    compareOptional(a.operation, b.operation) ||
    compareBytes(a.replaced ?? NOTHING, b.replaced ?? NOTHING) ||
    orderVectors(a.clock, b.clock) ||
    compareBytes(a.value, b.value) ||
    compareBytes(a.changes ?? NOTHING, b.changes ?? NOTHING) ||
    compareTouches(a.touch, b.touch)
  );
}

/**
 * When the version's value was set. For a *touch*, a write that only changed the expiry, this is the timestamp of the
 * original write.
 */
export function valueStamp({ touch, stamp }: Sibling): Stamp {
  return touch === undefined ? stamp : touch.stamp;
}

/**
 * The order of last-write-wins: by when the value was set, then by the version's own timestamp, then by dot. The first
 * two differ only for a touch, which repeats an older value to change its expiry.
 */
export function compareStamps(a: Sibling, b: Sibling): number {
  return compareNumbers(valueStamp(a), valueStamp(b)) || compareNumbers(a.stamp, b.stamp) || compareDots(a.dot, b.dot);
}

/**
 * Orders versions from oldest to newest for readers. They are ordered by timestamp, except that a tombstone written by
 * a TTL expiry counts as oldest. A concurrent write may have renewed the value, and must then win even if it was made
 * long before the expiry (I472).
 */
export function compareAge(a: Sibling, b: Sibling): number {
  return compareBooleans(isExpiry(b), isExpiry(a)) || compareStamps(a, b);
}

function isExpiry({ deleted, operation }: Sibling): boolean {
  return deleted && isExpiring(operation);
}

/**
 * Whether the version's own expiry has passed on the reader's clock. Clocks only hide expired values; they never decide which
 * version is newer.
 */
export function isExpired({ expiresAtMs }: Sibling, nowMs: number): boolean {
  return expiresAtMs !== undefined && expiresAtMs <= nowMs;
}

/**
 * Whether two versions look the same to a reader. Expiry times are ignored, because two attempts of one write may have
 * different ones.
 */
export function sameContent(a: Sibling, b: Sibling): boolean {
  return a.deleted === b.deleted && a.contentType === b.contentType && equalBytes(a.value, b.value);
}

function compareOrigins(a: Origin, b: Origin): number {
  return (
    compareStrings(a.node, b.node) ||
    compareBooleans(a.fallback, b.fallback) ||
    compareBooleans(a.context, b.context) ||
    compareStrings(a.writer ?? "", b.writer ?? "")
  );
}

function compareTouches(a: Touch | undefined, b: Touch | undefined): number {
  if (a === undefined || b === undefined) return compareBooleans(a !== undefined, b !== undefined);
  return compareNumbers(a.stamp, b.stamp) || orderVectors(a.repeats, b.repeats);
}

function compareOptional(a: Operation | undefined, b: Operation | undefined): number {
  if (a === undefined || b === undefined) return compareBooleans(a !== undefined, b !== undefined);
  return compareOperations(a, b);
}
