/** Messages by which a member learns that another one has an administrative change on disk (decision 61). */

/** Is answered when all facts that have arrived before are on disk. `deleted`: buckets whose deletion is asked about. */
export interface AskFactsKept {
  readonly kind: "facts-kept";
  readonly deleted: readonly string[];
}

export interface FactsKeptSaid {
  readonly kind: "facts-kept-said";
  /** Above the stamps of all writes that the member has coordinated. */
  readonly stamp: number;
  /** Those of `deleted` of which the member still has keys, or knows settings. */
  readonly unfinished: readonly string[];
}
