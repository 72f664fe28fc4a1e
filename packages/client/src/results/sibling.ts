/** A version of a key, as programs see it. */
import type { Sibling as StoredSibling } from "@kvorum/core/client";

/** One version of a key. `T` is the type of the decoded value; here it is bytes. */
export interface Sibling<T> {
  readonly value: T;
  /** Identifies the write permanently: `actor:n`. */
  readonly dot: string;
  /** Milliseconds since the epoch. It has no influence on conflicts, except in buckets with last-write-wins. */
  readonly timestamp: number;
  /** When the value expires, in milliseconds since the epoch; undefined if it does not. */
  readonly expires?: number | undefined;
  readonly contentType: string;
  /** The version vector of the write including its own dot. Compare two clocks to see which write knew of the other. */
  readonly clock: Readonly<Record<string, number>>;
  readonly origin: StoredSibling["origin"];
}
