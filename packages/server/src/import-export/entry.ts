/**
 * The types that pass from an import's input to the importer: a key to store, or the reason why a file or record is not
 * imported.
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
  /** The value, or a function that reads it when it is about to be sent, so that only the values of running requests are in memory. */
  readonly value: Uint8Array | (() => Promise<Uint8Array | LazyBody>);
  /** For a sibling: its change record, which a three-way merge needs in addition to the value, in base64. */
  readonly history?: string | undefined;
  /** Further versions of the key, which are stored as siblings of this one. The last is the newest. */
  readonly later?: readonly ImportEntry[] | undefined;
}

/** An item that is not imported, with the reason. The command lists each of them. */
export interface Rejected {
  /** Where the item is in the input: a path below the imported directory, or a text such as `line 17`. */
  readonly where: string;
  readonly reason: string;
  /**
   * `skipped`: the item is left out on purpose, like symbolic links and devices. `failed`: it should have been stored.
   */
  readonly kind: "skipped" | "failed";
}

/**
 * One item of the input: an entry, a rejection, or the bucket's settings. `progress` is how far it advances the
 * progress bar, and `line` is where it stands in a file of records.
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
 * What an import reads. Items come in arrays, in the order of the input, because awaiting each of a million lines
 * singly would take a third of the import's time.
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
