/**
 * The buckets that store the tables of the DynamoDB API. The node gossips a table's definition together with its
 * bucket's settings, but does not interpret the definition.
 */
import type { Outcome } from "../../base/failure.js";
import type { BucketChange, Reply } from "./api.js";

export interface TableBucket {
  /** The bucket's name, as made by `tableBucket`. No other table has ever had the same one. */
  readonly bucket: string;
  readonly settings: BucketChange;
  /** The table's definition, encoded in Base64. */
  readonly definition: string;
  /**
   * The version number of the definition. The highest revision applies, regardless of the order in which members
   * publish them.
   */
  readonly revision: number;
}

/**
 * A callback that receives a table's current definition. `definition` is undefined if the table's bucket was deleted.
 */
export type DefinitionWatcher = (bucket: string, definition: string | undefined) => void;

export interface TableBuckets {
  /**
   * Subscribes to the definitions of the DynamoDB API's tables. The callback `watcher` is called at once with each
   * table's current definition, and later with each change.
   */
  follow(watcher: DefinitionWatcher): void;
  /**
   * Brings this node's knowledge of the DynamoDB API's tables up to date. Responds when the callbacks registered with
   * {@link follow} have been told of every table definition and table deletion that a majority of the members has.
   */
  learn(reply: Reply<unknown>): void;
  /**
   * Returns a new version number (revision) for a table's definition, which is higher than `last`. It is a timestamp
   * from this node's clock.
   */
  revisionAfter(last: number): number;
  /** Why {@link define} would be refused, as far as this node knows. */
  refusalOf(table: TableBucket): Outcome<never> | undefined;
  /**
   * Publishes a table's definition. Responds when a majority of the members has it on disk, and all members that are up
   * apply it. The call is idempotent.
   */
  define(table: TableBucket, reply: Reply<unknown>): void;
  /**
   * Deletes the bucket of a DynamoDB table, with its keys. Each definition of the table has a version number, and those
   * up to `revision` are deleted too, even if they have not reached this node yet.
   */
  drop(bucket: string, revision: number, reply: Reply<unknown>): void;
}
