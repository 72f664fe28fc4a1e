/** Queries with a filter, and bulk changes of their matches (decision 127). */
import type { Asker, QueryAction } from "../../base/query-action.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { FoundPage } from "./bucket-indexes.js";

export interface QueryRequest {
  readonly bucket: string;
  readonly action: QueryAction;
  /** The key whose collection is searched. */
  readonly key?: string | undefined;
  /** The prefix of the keys, or in a collection of the sort keys. Beside an index's name, it is that of a value. */
  readonly prefix?: string | undefined;
  /** The query as JSON, which the node validates. */
  readonly body: string;
  /** The most matches of this page, and where it begins. The body may have these two instead. */
  readonly limit?: number | undefined;
  readonly cursor?: string | undefined;
  readonly r?: QuorumArg | undefined;
  readonly w?: QuorumArg | undefined;
  /** That of a bulk change, unless the body has one. */
  readonly idempotencyKey?: string | undefined;
  /** As in `FindQuery`. */
  readonly declared?: string | undefined;
  /** The name to store with the versions that a bulk change writes. */
  readonly writer?: string | undefined;
  /** Undefined if the caller may do everything. */
  readonly asker?: Asker | undefined;
}

/** One page of a query. It may be empty although more follow. Only a `cursor` of null marks the end. */
export interface QueryPage extends FoundPage {
  /** All results other than whole items, such as `count`, each as JSON text. */
  readonly summary: Summary;
}

export type Summary = Readonly<Record<string, string>>;

/** The fields of a summary as JSON, without the braces around them. */
export function summaryFields(summary: Summary): string {
  return Object.entries(summary)
    .map(([name, json]) => `"${name}":${json}`)
    .join();
}
