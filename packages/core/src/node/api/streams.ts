/**
 * Change streams of strongly consistent buckets. A stream contains each change of a value exactly once, keeps the
 * changes of each key in order, and retains them for a day (decision 77).
 */
import type { Outcome } from "../../base/failure.js";
import type { Recorder } from "../../consensus/round.js";

type Reply<T> = (outcome: Outcome<T>) => void;

export type { Recorder };

/**
 * Returns the recorder that turns a key's changes into stream records, or undefined if the key's bucket has no stream
 * at present. It must return the same on every member.
 */
export type RecorderOf = (bucket: string, id: Uint8Array) => Recorder | undefined;

/** A position in one shard of a stream. Later records have a higher page, or the same page and a higher offset. */
export interface StreamPosition {
  readonly page: number;
  readonly offset: number;
}

export interface StreamRecord {
  readonly position: StreamPosition;
  /** When the record was appended to the stream, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly bytes: Uint8Array;
}

export interface StreamQuery {
  readonly shard: string;
  readonly from: StreamPosition;
  readonly limit: number;
  /** The most bytes of records to return. A single record that is larger is still returned. */
  readonly bytesMax: number;
}

export interface StreamRead {
  readonly records: readonly StreamRecord[];
  readonly next: StreamPosition;
}

export interface StreamAccess {
  /** Reads a shard's records, starting at `query.from`. Fails with `not-found` if the records there have expired. */
  read(query: StreamQuery, reply: Reply<StreamRead>): void;
  /**
   * Finds the position of the shard's first record that was appended at or after `atMs`. For Infinity, it is the
   * position that the next record will get.
   */
  seek(shard: string, atMs: number, reply: Reply<StreamPosition>): void;
}
