/**
 * The types that pass from an import's input to the importer: a key to store, the bucket's settings, or the reason why
 * a file or record is not imported.
 */
import type { ItemKey } from "@kvorum/client";
import type { BucketChange } from "@kvorum/core";
import type { LazyBody } from "../rest-client/messages.js";
import { readAll } from "../terminal/io.js";

export interface ImportEntry extends ItemKey {
  readonly bytes: number;
  readonly contentType: string;
  /**
   * When the value expires, in milliseconds since the epoch. `null` means never. If it is undefined, the bucket's TTL
   * applies.
   */
  readonly expires?: number | null | undefined;
  /**
   * The value, or a function that reads it when it is about to be sent, so that only the values of running requests are
   * in memory. The function may return a `LazyBody`, which streams a large file.
   */
  readonly value: Uint8Array | (() => Promise<Uint8Array | LazyBody>);
  /**
   * For one of a key's siblings: its change record from the export, in base64. The record says which write last changed
   * each path of a document, so that the siblings can still be merged after the import.
   */
  readonly history?: string | undefined;
  /** Further versions of the key, which are stored as siblings of this one. The last is the newest. */
  readonly later?: readonly ImportEntry[] | undefined;
}

/** A file or record of the input that is not imported, with the reason, for the report of `kvorum import`. */
export interface Rejected {
  /**
   * Names the item in the report: a path below the imported directory, a text such as `line 17`, or the key if its
   * write failed.
   */
  readonly where: string;
  readonly reason: string;
  /**
   * `skipped`: the item is left out on purpose, like symbolic links and devices. `failed`: it should have been stored.
   */
  readonly kind: "skipped" | "failed";
  /** Set if another item has one of this item's unique values. */
  readonly isNotUnique?: true;
}

/**
 * One item of the input: an entry, a rejection, or the bucket's settings. `progress` is how far the item advances the
 * progress bar: by one file, or, for the last record of a chunk, by the bytes of that chunk. `line` is an entry's line
 * number if the input is a file of records.
 */
export type SourceItem = { readonly progress: number; readonly line?: number } & (
  | { readonly entry: ImportEntry; readonly rejected?: never; readonly settings?: never }
  | { readonly rejected: Rejected; readonly entry?: never; readonly settings?: never }
  | { readonly settings: BucketChange; readonly entry?: never; readonly rejected?: never }
);

/** Makes the item for one line of the input. `read` is the line's entry, or the reason why the line is invalid. */
export function itemOf(read: ImportEntry | string, line: number): SourceItem {
  if (typeof read !== "string") return { entry: read, progress: 0, line };
  return { rejected: { where: `line ${line}`, reason: read, kind: "failed" }, progress: 0 };
}

/**
 * What an import reads. Items come in arrays, in the order of the input, because awaiting each of millions of lines on
 * its own would slow the import down.
 */
export type ImportSource = AsyncIterable<readonly SourceItem[]> | Iterable<readonly SourceItem[]>;

/** Formats a key for messages, with its sort key if it has one. */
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
