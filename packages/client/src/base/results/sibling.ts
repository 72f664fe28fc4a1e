/** A version of a key, as programs see it. */
import type { Sibling as StoredSibling } from "@kvorum/core/client";

/** One version of a key. `T` is the type of the decoded value. */
export interface Sibling<T> {
  readonly value: T;
  /** The unique ID of the write that created this version, in the form `actor:n`. */
  readonly dot: string;
  /**
   * When the version was written, in milliseconds since the epoch. It does not decide which versions replace which, but
   * last write wins and some merge rules choose by it.
   */
  readonly timestamp: number;
  /** When the value expires, in milliseconds since the epoch; undefined if it does not. */
  readonly expires?: number | undefined;
  readonly contentType: string;
  /**
   * The vector clock of the write, including its own dot. This write had seen another write with the dot `actor:n` if
   * `clock[actor]` is at least `n`.
   */
  readonly clock: Readonly<Record<string, number>>;
  readonly origin: StoredSibling["origin"];
}
