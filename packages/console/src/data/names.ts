/** The names of keys and items: as text, in the API's paths, and in the console's addresses. */
import { shownNames } from "@kvorum/core/checks";
import { path } from "./api.js";

export interface KeyName {
  readonly bucket: string;
  readonly key: string;
  /** Of an item in an ordered bucket. It may be empty. */
  readonly sort?: string | undefined;
  /** For an item of a DynamoDB table: the table's name and the values of its key attributes. */
  readonly table?: { readonly name: string; readonly key: string; readonly sort?: string | undefined } | undefined;
}

/** A text that no other key or item has. */
export function idOf({ bucket, key, sort }: KeyName): string {
  return sort === undefined ? `${bucket}/${key}` : `${bucket} ${JSON.stringify([key, sort])}`;
}

/** The names that people know. */
export function readableName(name: KeyName): KeyName {
  const { table } = name;
  return table === undefined ? name : { bucket: table.name, key: table.key, sort: table.sort };
}

/** For a sentence. */
export function titleOf(name: KeyName): string {
  return shownNames(readableName(name));
}

/** The path of a key or an item below `v1/kv` or `v1/conflicts`. */
export function keyPath(below: "kv" | "conflicts", { bucket, key, sort }: KeyName, ...more: readonly string[]): string {
  return path("v1", below, bucket, key, ...more) + (sort ? `?sort=${encodeURIComponent(sort)}` : "");
}
