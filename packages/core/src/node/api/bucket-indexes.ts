/**
 * Types for the secondary indexes that a bucket's settings define: queries (`find`), and the members' progress in
 * building them (decision 86).
 */
import type { IndexFilter } from "../../ordering/index-values.js";
import type { Asker } from "../../base/query-action.js";
import type { ItemNames, PageItem, PageQuery } from "./ranges.js";

/**
 * A query of a secondary index. The results are sorted by their values at the index's paths, then by key and sort key.
 * The filter may be unvalidated output of `JSON.parse`.
 */
export interface FindQuery extends IndexFilter, Omit<PageQuery, "orFewer"> {
  /** The index's name in the bucket's settings. */
  readonly index: string;
  /**
   * The index's definition as the client program has declared it, in the form of `indexText`. The query is refused if
   * the bucket's index of that name has other paths.
   */
  readonly declared?: string | undefined;
  /** The key whose items are searched. It is required for a local index, and not allowed for any other. */
  readonly key?: string | undefined;
  /** Returns the results in descending order. */
  readonly reverse?: boolean | undefined;
  /**
   * The query's conditions on the indexed values, repeated as the JSON text `[equal, start, end]`: the values that must
   * match exactly, and the two bounds of the range. In that text, numbers keep all their digits. Without this field, a
   * large number in those conditions may have been rounded by JavaScript.
   */
  readonly digits?: string | undefined;
}

export interface FoundItem extends PageItem {
  /** A cursor with which the same query continues after this item. */
  readonly cursor: string;
}

/**
 * A page of the results of a `find`. It may be short, or even empty, although more results follow. Only a `cursor` of
 * null marks the end.
 */
export interface FoundPage {
  readonly items: readonly FoundItem[];
  readonly cursor: string | null;
}

export interface IndexListQuery {
  readonly bucket: string;
  /** Whether to read some of the bucket's documents, in order to fill {@link IndexView.sample}. */
  readonly withSample?: boolean;
}

export interface IndexView {
  readonly name: string;
  readonly paths: readonly string[];
  readonly words?: readonly string[] | undefined;
  readonly local: boolean;
  readonly unique?: true | undefined;
  /** Two items that had the same values when the unique index was added, and still have. It is not ready until they differ. */
  readonly duplicates?: readonly ItemNames[] | undefined;
  /**
   * Whether enough members have built the index, and are reachable, to serve a `find` over all keys with the bucket's
   * read quorum (`r`).
   */
  readonly ready: boolean;
  /** How much of the index is built, from 0 to 1, averaged over the members that responded. */
  readonly progress: number;
  /**
   * The build progress of every member. `progress` is null for a member that did not respond, and 0 for a member that
   * does not know the index yet.
   */
  readonly members: readonly { readonly node: string; readonly progress: number | null }[];
  /**
   * How many of the bucket's first documents have a value at each path of this index, which reveals a mistyped path.
   * Set only if the request for the list of indexes had `withSample`, and the documents could be read in time.
   */
  readonly sample?: IndexSample | undefined;
}

/** What a client is told of an index. */
export type ShownIndex = Omit<IndexView, "members" | "sample">;

/** The progress would tell a grant the size of the whole bucket, and `duplicates` names keys (I2913). */
export function shownIndex(view: IndexView, asker: Asker | undefined): ShownIndex {
  const { name, paths, words, local, unique, ready } = view;
  const progress = asker?.isGrant === true ? Number(ready) : view.progress;
  return {
    name,
    paths,
    words,
    local,
    unique,
    ready,
    progress,
    duplicates: asker?.isConfined === true ? undefined : view.duplicates,
  };
}

/**
 * Counts how many of a bucket's first documents have a value at each path of an index. This reveals a mistyped path, at
 * which the index would find nothing.
 */
export interface IndexSample {
  readonly documents: number;
  /** Whether all documents of the bucket were examined for values at the index's paths, and not only the first ones. */
  readonly isWhole: boolean;
  /**
   * For each path of a secondary index: how many of the bucket's documents that were examined have a string, a number
   * or a boolean there.
   */
  readonly withPath: readonly number[];
}
