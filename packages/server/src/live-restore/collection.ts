/**
 * The interface that a restore into a running cluster needs of a bucket or a DynamoDB table (a *collection*). The same
 * interface serves for the live cluster, and for the temporary cluster that is started from the backup.
 */
import type { ItemKey } from "@kvorum/client";
import type { KeyPage } from "@kvorum/core";
import type { ExportedVersion } from "../values/exported-versions.js";
import type { KvorumApi } from "../rest-client/api.js";
import type { Rejected } from "../import-export/entry.js";
import { persisting } from "../import-export/http-store.js";
import { eachAtOnce } from "../import-export/pool.js";
import type { ListedItem } from "../rest-client/envelope.js";

export type Settings = Readonly<Record<string, unknown>>;

export interface Described {
  /**
   * The name of the bucket that stores the keys: the bucket's own name, or for a DynamoDB table that of the internal
   * bucket with its items.
   */
  readonly bucket: string;
  readonly isConsistent: boolean;
  /** A bucket's settings, or a table's definition. */
  readonly settings: Settings;
}

/** A key with its values, the oldest first. */
export interface Stored extends ItemKey {
  readonly versions: readonly ExportedVersion[];
}

export interface WriteOptions {
  /**
   * What a restore does with a value that the live bucket or table already has: replace it or keep it. `unexpected`
   * means that there should be no such value, because the restore fills an empty bucket or table under a new name
   * (`--as`), without `--replace`. A bucket is then written as by an import, which replaces values, but saves the read
   * of each key that it knows to be new.
   */
  readonly existing: "replace" | "keep" | "unexpected";
  readonly onWritten: (count: number) => void;
}

export interface Collection {
  readonly api: KvorumApi;
  readonly name: string;
  readonly noun: "bucket" | "table";
  readonly unit: "key" | "item";
  /**
   * Reads the settings of the bucket, or the definition of the table. Undefined for a table that does not exist; a
   * bucket that was never used has the default settings.
   */
  describe(): Promise<Described | undefined>;
  /**
   * The names of the `wanted` settings that this bucket or table, whose current settings are `now`, can get only by
   * being deleted and created again. Some settings of a bucket can still be changed while it is empty, which is why
   * `hasKeys` matters.
   */
  fixedAgainst(wanted: Settings, now: Settings, hasKeys: boolean): readonly string[];
  hasExpired(version: ExportedVersion, settings: Settings, nowMs: number): boolean;
  drop(): Promise<void>;
  /**
   * Creates the bucket or table if necessary, and gives it the `wanted` settings before its keys are restored. Settings
   * that must wait until the keys are written are left to `finish`.
   */
  prepare(wanted: Settings): Promise<Described>;
  /** Writes the keys, and returns those that were refused. It may stop after the first refusal. */
  write(keys: AsyncIterable<readonly Stored[]>, to: Described, options: WriteOptions): Promise<readonly Rejected[]>;
  delete(keys: AsyncIterable<readonly Stored[]>, from: Described): Promise<void>;
  /**
   * The last step of a restore, after all keys are written. For a table, it turns the change stream on or off, and
   * waits a while for the indexes to be built. A stream is turned on only now, so that it does not report all restored
   * items as new. For a bucket, this does nothing.
   */
  finish(wanted: Settings, say: (line: string) => void): Promise<void>;
}

const PAGE_KEYS = 2_000;
const PAGE_TIMEOUT_MS = 20_000;
const SIBLINGS_AT_ONCE = 16;

export function persistently<T>(work: () => Promise<T>): Promise<T> {
  return persisting(work, () => {});
}

/**
 * Yields all keys that have a value, with their versions, page by page. The read quorum `r` is ignored in a strongly
 * consistent bucket.
 */
export async function* pagesOf(api: KvorumApi, of: Described, r: "quorum" | "all"): AsyncGenerator<readonly Stored[]> {
  const query = { limit: PAGE_KEYS, timeout: PAGE_TIMEOUT_MS, r: of.isConsistent ? undefined : r };
  const ask = (cursor?: string): ReturnType<KvorumApi["entries"]> => {
    const page = persistently(() => api.entries(of.bucket, { ...query, cursor }));
    // Prevent an unhandled rejection: if the caller stops early, the prefetched page is never awaited.
    page.catch(() => {});
    return page;
  };
  for (let next: ReturnType<typeof ask> | undefined = ask(); next !== undefined;) {
    const { entries, cursor }: Awaited<ReturnType<typeof ask>> = await next;
    next = cursor === null ? undefined : ask(cursor);
    // Skip the keys that clients see as deleted. In an eventually consistent DynamoDB table, an item whose newest
    // version is a delete may still list concurrent values as siblings, but its `merged` is null.
    const live = entries.filter(({ merged, siblings }) => merged !== null && siblings.length > 0);
    const histories = new Map<ListedItem, readonly ExportedVersion[] | undefined>();
    const withSiblings = live.filter(({ siblings }) => siblings.length > 1);
    await eachAtOnce(withSiblings, SIBLINGS_AT_ONCE, async (entry) => {
      histories.set(entry, await persistently(() => api.exportSiblings(of.bucket, entry)));
    });
    yield live.map((entry) => ({ key: entry.key, sort: entry.sort, versions: histories.get(entry) ?? entry.siblings }));
  }
}

export async function hasKeys(api: KvorumApi, { bucket }: Described): Promise<boolean> {
  const ask = (cursor?: string): Promise<KeyPage> => persistently(() => api.keys(bucket, { limit: 1, cursor }));
  let page = await ask();
  // A page may be empty although later pages have keys, so continue until a page has one or the listing ends.
  while (page.keys.length === 0 && page.cursor !== null) page = await ask(page.cursor);
  return page.keys.length > 0;
}
