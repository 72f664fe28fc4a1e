/**
 * A function that merges the siblings of a key. It runs in the client, never in the cluster (Dynamo §4.4: semantic
 * reconciliation).
 */
import type { Sibling } from "../../base/results/read-result.js";

/**
 * A function that merges a key's concurrent versions in the client. It gets two or more siblings, always sorted by dot,
 * and returns the value that replaces them. It must be deterministic: if two clients resolved the same siblings to
 * different values, writing those back would create a new conflict. `checkResolver` of `@kvorum/client/testing` tests
 * this. A resolver must not modify the siblings. If it throws, nothing is written, and the caller gets a
 * {@link ResolverError} with the siblings; if the resolver throws {@link Undecided} to leave the conflict to a person,
 * the caller gets a {@link ConflictError}. A `KvorumError` that it throws reaches the caller unchanged.
 */
export type Resolver<T> = (siblings: readonly Sibling<T>[], ...history: History<T>[]) => T;

/**
 * The second argument of a resolver: `(siblings, { ancestor }) => …`. The client always passes it. The type {@link
 * Resolver} declares it as a rest parameter, so that a test may call a resolver with the siblings alone.
 */
export interface History<T> {
  /**
   * The common ancestor: the value from which all siblings were made. It is undefined if it is not known, if the key
   * had no value before, if the codec rejects it, or if there are three or more siblings without a single common
   * ancestor. Only JSON and text values have one.
   */
  readonly ancestor: { readonly value: T } | undefined;
}

/**
 * A resolver (a function that merges siblings) that works for values of any type, so that it can be the default for all
 * buckets of a client.
 */
export type AnyResolver = <T>(siblings: readonly Sibling<T>[], ...history: History<NoInfer<T>>[]) => T;

/**
 * A resolver throws this instead of merging the siblings, to leave the conflict to a person. The read then rejects with
 * a ConflictError that carries the siblings.
 */
export class Undecided extends Error {
  override readonly name = "Undecided";
}

/** Sorts by time of the write, then by dot, so that all clients get the same order. */
export function byAge(a: Sibling<unknown>, b: Sibling<unknown>): number {
  return a.timestamp - b.timestamp || (a.dot < b.dot ? -1 : a.dot > b.dot ? 1 : 0);
}

/** The sibling that was written last; of two with the same time, the one with the greater dot. */
export function newest<T>(siblings: readonly Sibling<T>[]): Sibling<T> {
  return siblings.reduce((best, sibling) => (byAge(best, sibling) < 0 ? sibling : best));
}
