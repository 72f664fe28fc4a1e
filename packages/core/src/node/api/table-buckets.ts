/** The buckets of tables. The node spreads a table's definition with the settings of its bucket, and does not read it. */
import type { Outcome } from "../../base/failure.js";
import type { BucketChange, Reply } from "./api.js";

export interface TableBucket {
  /** A name from `tableBucket`, which no other table has had. */
  readonly bucket: string;
  readonly settings: BucketChange;
  /** In Base64. */
  readonly definition: string;
  /** The highest one is in force, in whichever order members publish them. */
  readonly revision: number;
}

/** `definition` is undefined when the bucket was deleted. */
export type DefinitionWatcher = (bucket: string, definition: string | undefined) => void;

export interface TableBuckets {
  /** Tells the watcher all definitions now, and then each change. */
  follow(watcher: DefinitionWatcher): void;
  /** Answers when the watchers have been told of each definition and deletion that a majority of the members has. */
  learn(reply: Reply<unknown>): void;
  /** A revision above `last`: a stamp of this node's clock. */
  revisionAfter(last: number): number;
  /** Why {@link define} would be refused, as far as this node knows. */
  refusalOf(table: TableBucket): Outcome<never> | undefined;
  /** Answers when a majority of the members has it on disk, and all that are up apply it. Repeating it does no harm. */
  define(table: TableBucket, reply: Reply<unknown>): void;
  /** Deletes the bucket with its keys, and all of its definitions up to `revision`, also those that are still to come. */
  drop(bucket: string, revision: number, reply: Reply<unknown>): void;
}
