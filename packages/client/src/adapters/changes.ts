/**
 * The types for the writes of adapters, which make Kvorum the storage of libraries such as Keyv. A write is a new
 * value, a delete, or a function of the old value, so that several queued writes of one key can be combined into one
 * request.
 */
import { sharedLimits } from "@kvorum/core/client";

export interface Stored {
  readonly value: Uint8Array;
  readonly contentType: string;
  /** When the value expires, in milliseconds since the epoch. */
  readonly expires?: number | undefined;
}

/** A value to write. Without `ttl` and `expires`, the cluster applies the bucket's current default TTL. */
export interface Draft extends Stored {
  /** The time to live, in whole seconds. With 0 the value never expires. */
  readonly ttl?: number | undefined;
  /**
   * Marks the write as a touch, which only renews the value's expiry, as for a session that is still in use. In an
   * eventually consistent bucket, a touch counts as being as old as the value that it renews, so it does not undo a
   * concurrent write or delete of that value. The mark is dropped if the touch shares its request with an ordinary
   * write.
   */
  readonly isTouch?: boolean;
}

export type Expiry = Pick<Draft, "ttl" | "expires">;

/**
 * One write of an adapter: a new value, undefined to delete the key, or a function that computes either from the old
 * value. A function needs a read first, and may be called several times. It can return `old` itself to write nothing.
 */
export type Change = Draft | undefined | ((old: Draft | undefined) => Draft | undefined);

/**
 * Converts a lifetime in seconds into write options, rounding up. A lifetime of 0, or one beyond the cluster's maximum,
 * such as Infinity, means that the value never expires. Without a lifetime, the bucket's default applies.
 * @throws RangeError if `seconds` is negative or NaN.
 */
export function lasting(seconds: number | null | undefined): Expiry {
  if (seconds === undefined || seconds === null) return {};
  if (!(seconds >= 0)) throw new RangeError(`ttl must be a non-negative number, not ${seconds}`);
  return { ttl: seconds > sharedLimits.ttlSecondsMax ? 0 : Math.ceil(seconds) };
}

/**
 * Converts an expiration time, in milliseconds since the epoch, into write options. A time beyond the cluster's maximum
 * means that the value never expires.
 */
export function until(ms: number): Expiry {
  return ms > sharedLimits.expiresAtMsMax ? { ttl: 0 } : { expires: Math.ceil(ms) };
}
