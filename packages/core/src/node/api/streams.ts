/** Streams of consistent buckets: every change of a value once, in order for each key, for a day (decision 77). */
import type { Outcome } from "../../base/failure.js";
import type { Recorder } from "../../consensus/round.js";

type Reply<T> = (outcome: Outcome<T>) => void;

export type { Recorder };

/** Where the changes of a key go now; undefined if its bucket has no stream. Every member must give the same answer. */
export type RecorderOf = (bucket: string, id: Uint8Array) => Recorder | undefined;

/** A place in a shard. Later records have a higher page, or the same page and a higher offset. */
export interface StreamPosition {
  readonly page: number;
  readonly offset: number;
}

export interface StreamRecord {
  readonly position: StreamPosition;
  /** When it was appended, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly bytes: Uint8Array;
}

export interface StreamQuery {
  readonly shard: string;
  readonly from: StreamPosition;
  readonly limit: number;
  /** A single record may be larger. */
  readonly bytesMax: number;
}

export interface StreamRead {
  readonly records: readonly StreamRecord[];
  readonly next: StreamPosition;
}

export interface StreamAccess {
  /** Fails with `not-found` if the records at `from` have expired. */
  read(query: StreamQuery, reply: Reply<StreamRead>): void;
  /** The place of the first record from this time on. With Infinity, that of the next record to come. */
  seek(shard: string, atMs: number, reply: Reply<StreamPosition>): void;
}
