/** The types and helpers for what a call addresses: a key, or in an ordered bucket one item of a key. */
import { shownNames, sortProblem } from "@kvorum/core/client";
import { ValidationError } from "./errors.js";

/**
 * A key with the sort key of one of its items. Leaving out `sort` is the same as passing the key alone, which in an
 * ordered bucket means the empty sort key.
 */
export interface ItemKey {
  readonly key: string;
  readonly sort?: string | undefined;
}

export type Key = string | ItemKey;

/**
 * Converts a key to a new `{ key, sort }` object, which has no `sort` field unless there is a sort key. This does not
 * throw for an invalid argument from plain JavaScript, such as null. It returns that argument as `key`, so that the
 * call fails with a ValidationError when it validates its key.
 */
export function itemKeyOf(key: Key): ItemKey {
  if (typeof key !== "object" || key === null || !("key" in key)) return { key };
  return key.sort === undefined ? { key: key.key } : { key: key.key, sort: key.sort };
}

/**
 * Copies a key that is an object. A call needs its own copy, because the program may change the object for its next
 * call while this one is pending.
 */
export function copyOfKey(key: Key): Key {
  return typeof key === "string" ? key : itemKeyOf(key);
}

/**
 * Builds the address of one item in an ordered bucket, for a call that requires a sort key.
 * @throws ValidationError if `sort` is undefined, because that would address the item with the empty sort key.
 */
export function itemOf(key: string, sort: string): ItemKey {
  if (sort === undefined) throw new ValidationError("bad-parameter", sortProblem(sort) as string);
  return { key, sort };
}

/**
 * Returns a string that uniquely identifies a bucket's key, or an item of that key in an ordered bucket, for use as a
 * key in maps.
 */
export function nameOf(bucket: string, named: Key): string {
  if (typeof named === "string") return `${bucket}/${named}`;
  const { key, sort = "" } = itemKeyOf(named);
  return sort === "" ? `${bucket}/${key}` : `${bucket} ${JSON.stringify(String(key))}${sort}`;
}

/**
 * Returns a string that uniquely identifies a key or an item among all clusters and buckets. It is for maps that all
 * clients of a process share, since those clients may be connected to different clusters.
 */
export function clusterKeyOf(
  bucket: { readonly name: string; readonly transport: { readonly cluster: string } },
  named: Key,
): string {
  return `${bucket.transport.cluster}/${nameOf(bucket.name, named)}`;
}

/**
 * Whether a key has an explicit sort key, even an empty one. In an ordered bucket, `"k"` and `{ key: "k", sort: "" }`
 * are the same item, but a bucket that is not ordered rejects the second. So updates that differ in this must not be
 * combined into one request.
 */
export function hasSort(key: Key): boolean {
  return typeof key !== "string" && itemKeyOf(key).sort !== undefined;
}

/** Formats a bucket and key for error messages and warnings. */
export function shownKey(bucket: string, named: Key): string {
  return shownNames({ bucket, ...itemKeyOf(named) });
}
