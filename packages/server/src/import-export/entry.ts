/** One key to import, from a folder or from a record, or the reason why an item of the source is not imported. */
import type { ItemKey } from "@kvorum/client";
import type { BucketChange } from "@kvorum/core";
import type { LazyBody } from "../rest-client/messages.js";
import { readAll } from "../terminal/io.js";

export interface ImportEntry extends ItemKey {
  readonly bytes: number;
  readonly contentType: string;
  /** When the value expires, in milliseconds since the epoch. `null`: never. Undefined: as the bucket's setting says. */
  readonly expires?: number | null | undefined;
  /** The value, or a function that reads it when it is about to be sent, so that only the values of running requests are in memory. */
  readonly value: Uint8Array | (() => Promise<Uint8Array | LazyBody>);
  /** Of a sibling: what a merge needs beside the value, in base64. */
  readonly history?: string | undefined;
  /** Further versions of the key, which become siblings of this one. The last is the newest. */
  readonly later?: readonly ImportEntry[] | undefined;
}

/** An item that is not imported, with the reason. The command lists each of them. */
export interface Rejected {
  /** Where the item is: a path below the folder, or `line 17`. */
  readonly where: string;
  readonly reason: string;
  /** `skipped`: left out on purpose, such as links and devices. `failed`: it should have been stored. */
  readonly kind: "skipped" | "failed";
}

/** `line`: where an entry stands in a file of records. */
export type SourceItem = { readonly progress: number; readonly line?: number } & (
  | { readonly entry: ImportEntry; readonly rejected?: never; readonly settings?: never }
  | { readonly rejected: Rejected; readonly entry?: never; readonly settings?: never }
  | { readonly settings: BucketChange; readonly entry?: never; readonly rejected?: never }
);

/** `read`: the entry of a line, or the reason why it has none. */
export function itemOf(read: ImportEntry | string, line: number): SourceItem {
  if (typeof read !== "string") return { entry: read, progress: 0, line };
  return { rejected: { where: `line ${line}`, reason: read, kind: "failed" }, progress: 0 };
}

/**
 * What an import reads. Items come in lists, in the order of the source: waiting for each of a million lines would take a third of the import.
 */
export type ImportSource = AsyncIterable<readonly SourceItem[]> | Iterable<readonly SourceItem[]>;

/** For people: the key, and the sort key if there is one. */
export function shownItem({ key, sort }: ItemKey): string {
  return sort === undefined ? key : `${key} at ${JSON.stringify(sort)}`;
}

/** All versions of an entry, the oldest first. */
export function versionsOf(entry: ImportEntry): readonly ImportEntry[] {
  return entry.later === undefined ? [entry] : [entry, ...entry.later];
}

export async function bytesOf(entry: ImportEntry): Promise<Uint8Array> {
  const body = await bodyOf(entry);
  return "open" in body ? await readAll(body.open()) : body;
}

export async function bodyOf({ value }: ImportEntry): Promise<Uint8Array | LazyBody> {
  return typeof value === "function" ? await value() : value;
}
