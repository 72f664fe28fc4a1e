/** What a call is about: a key, or in an ordered bucket one item of a key. */
import { shownNames, sortProblem } from "@kvorum/core/client";
import { ValidationError } from "../errors.js";

/** An item of an ordered bucket. Without a sort key it is the same as the key alone, which there means the empty sort key. */
export interface ItemKey {
  readonly key: string;
  readonly sort?: string | undefined;
}

export type Key = string | ItemKey;

/** Has no `sort` field unless there is a sort key. What plain JavaScript passes instead of a key stays as it is, for the check that refuses it. */
export function itemKeyOf(key: Key): ItemKey {
  if (typeof key !== "object" || key === null || !("key" in key)) return { key };
  return key.sort === undefined ? { key: key.key } : { key: key.key, sort: key.sort };
}

/** What a call keeps of its key: the program may change its object for the next call while this one waits. */
export function copyOfKey(key: Key): Key {
  return typeof key === "string" ? key : itemKeyOf(key);
}

/** For a call that must have a sort key. @throws ValidationError, because a missing one would name another item. */
export function itemOf(key: string, sort: string): ItemKey {
  if (sort === undefined) throw new ValidationError("bad-parameter", sortProblem(sort) as string);
  return { key, sort };
}

/** A text that no other key or item has, for maps. */
export function nameOf(bucket: string, named: Key): string {
  if (typeof named === "string") return `${bucket}/${named}`;
  const { key, sort = "" } = itemKeyOf(named);
  return sort === "" ? `${bucket}/${key}` : `${bucket} ${JSON.stringify(String(key))}${sort}`;
}

/** The same for maps that all clients of a process share. */
export function clusterKeyOf(
  bucket: { readonly name: string; readonly transport: { readonly cluster: string } },
  named: Key,
): string {
  return `${bucket.transport.cluster}/${nameOf(bucket.name, named)}`;
}

/** A key alone and its empty sort key have one name, but a bucket that is not ordered refuses the second. So they share no request. */
export function hasSort(key: Key): boolean {
  return typeof key !== "string" && itemKeyOf(key).sort !== undefined;
}

/** For messages. */
export function shownKey(bucket: string, named: Key): string {
  return shownNames({ bucket, ...itemKeyOf(named) });
}
