/** The names of keys and items, and their texts. */
import { shownNames } from "@kvorum/core/checks";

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
