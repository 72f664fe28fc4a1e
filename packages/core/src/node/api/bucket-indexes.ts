/** The indexes in a bucket's settings: searching by them, and how far the members have built them (decision 86). */
import type { IndexFilter } from "../../ordering/index-values.js";
import type { PageItem, PageQuery } from "./ranges.js";

/** Documents by the values at an index's paths, then by key and sort key. The filter may come straight from `JSON.parse`. */
export interface FindQuery extends IndexFilter, Omit<PageQuery, "orFewer"> {
  /** Its name in the bucket's settings. */
  readonly index: string;
  /** The `indexText` that the program has declared. The search is refused if the index has other paths. */
  readonly declared?: string | undefined;
  /** A local index needs it, and any other refuses it. */
  readonly key?: string | undefined;
  /** Begins at the end. */
  readonly reverse?: boolean | undefined;
  /** The JSON text `[equal, start, end]`, whose numbers have all their digits. Without it, a large number may have been rounded. */
  readonly digits?: string | undefined;
}

export interface FoundItem extends PageItem {
  /** With it, the same query continues behind this item. */
  readonly cursor: string;
}

/** A page may be short, or even empty, although more follows: only a cursor of null says that nothing does. */
export interface FoundPage {
  readonly items: readonly FoundItem[];
  readonly cursor: string | null;
}

export interface IndexListQuery {
  readonly bucket: string;
  /** Reads documents for {@link IndexView.sample}. */
  readonly withSample?: boolean;
}

export interface IndexView {
  readonly name: string;
  readonly paths: readonly string[];
  readonly local: boolean;
  /** Whether enough members have built it, and can be reached, to answer a find with the bucket's `r` for every key. */
  readonly ready: boolean;
  /** From 0 to 1: the mean of the members that have answered. */
  readonly progress: number;
  /** All members. `progress` is null for one that has not answered, and 0 for one that has not heard of the index. */
  readonly members: readonly { readonly node: string; readonly progress: number | null }[];
  /** Undefined unless it was asked for, and the documents could be read in time. */
  readonly sample?: IndexSample | undefined;
}

/** What the bucket's first documents have at the paths of an index. It reveals a mistyped path, at which an index finds nothing. */
export interface IndexSample {
  readonly documents: number;
  /** Whether the bucket has no other documents. */
  readonly isWhole: boolean;
  /** For each path: how many of the documents have a string, a number or a boolean there. */
  readonly withPath: readonly number[];
}
