/** The options and the results of queries and bulk changes (docs/guide/queries.md). */
import type { IndexSetting, ShownIndex } from "@kvorum/core/client";
import type { Duration } from "../base/durations.js";
import type { CallOptions, CursorOptions, KeysOptions, RangeOptions, UnreadableOptions } from "../options/buckets.js";
import type { Path, ValueAt, Where } from "./where.js";

/** Selects documents. All of its options must hold. */
export interface Selecting<T = unknown> {
  readonly where?: Where<T> | undefined;
  /**
   * Words to look for, each of which must begin a word of the texts that an index names in `words`. Case and accents do
   * not matter. An empty text selects everything.
   */
  readonly search?: string | undefined;
  /** Allows reading the whole bucket if no index serves the query, which otherwise fails with `needs-index`. */
  readonly scan?: boolean | undefined;
}

export interface Query<T = unknown> extends Selecting<T>, KeysOptions, CursorOptions, UnreadableOptions {
  /** The paths to sort by, with a minus for descending order. The key breaks ties. Without it, there is no fixed order. */
  readonly orderBy?: readonly (Path<T> | `-${Path<T>}`)[] | undefined;
}

export interface Choosing<At extends string = string> {
  /** Returns only these parts of each document, as they are stored. Such a result cannot be saved. */
  readonly fields: readonly At[];
}

export interface Grouping<By extends string = string, Sum extends string = string> {
  /** Counts the documents for each combination of values at these paths. A missing value is in the group of `null`. */
  readonly groupBy?: readonly By[] | undefined;
  /** Adds up the numbers at these paths, exactly. Other values count as 0. */
  readonly sum?: readonly Sum[] | undefined;
}

export type Group<T = unknown, By extends string = string, Sum extends string = never> = {
  readonly group: { readonly [At in By]: GroupValue<ValueAt<T, At>> };
  readonly count: number;
} & ([Sum] extends [never]
  ? unknown
  : {
      readonly sum: {
        readonly [At in Sum]: bigint extends ValueAt<T, At>
          ? unknown extends ValueAt<T, At>
            ? number
            : number | bigint
          : number;
      };
    });

type GroupValue<V> = V extends undefined ? null : V extends Date ? string : V;

/** How a query would be run. */
export interface Explanation {
  /** The index that is read, or null if all items of the bucket, the prefix or the collection are. */
  readonly index: string | null;
  /** The parts of indexes that are read. */
  readonly ranges: readonly { readonly index: string; readonly where: Where }[];
  /** The conditions that the ranges do not cover, so that each document in them is read to test these. */
  readonly filter: Where | null;
  /** Whether each page must read all matches, because no index has their order. */
  readonly sortsInMemory: boolean;
  /** The definition of an index that would serve the query better. */
  readonly suggestedIndex: IndexSetting | null;
}

export interface BulkQuery<T = unknown> extends Selecting<T>, Pick<KeysOptions, "prefix"> {
  /** Confirms that a change without `where`, `search` or `prefix` is meant for every item. */
  readonly all?: boolean | undefined;
}

export interface BulkResult {
  /** How many items were read. */
  readonly examined: number;
  readonly matched: number;
  /** How many of the matches this call has written. It leaves out those that already were as wanted. */
  readonly changed: number;
}

/** `timeout` applies to each step, and `signal` stops the change after the present one. */
export interface ProgressOptions extends CallOptions {
  /** Called after each step, with the totals so far. */
  readonly onProgress?: ((progress: BulkResult) => void) | undefined;
}

export interface BulkOptions extends ProgressOptions {
  /** With the same key, the call can be repeated for 30 days, and changes no item twice. */
  readonly idempotencyKey?: string | undefined;
  /** Only counts the matches. */
  readonly dryRun?: boolean | undefined;
}

export interface PatchWhereOptions extends BulkOptions {
  /** As in `patch`. */
  readonly mergePatch?: boolean | undefined;
}

export interface DeleteWhereOptions extends BulkOptions {
  /** Also erases the history of the deleted items. */
  readonly purge?: boolean | undefined;
}

export interface BackfillOptions extends ProgressOptions, Pick<KeysOptions, "prefix"> {}

export interface IndexesOptions extends CallOptions {
  /** Waits at most this long, in milliseconds or as a text such as `"10m"`, until all indexes are ready. */
  readonly wait?: Duration | undefined;
}

export type IndexStatus = ShownIndex;

/** The options by which a query of a collection selects and orders sort keys. */
export type SortRange = Pick<RangeOptions<never>, "start" | "end" | "reverse">;
