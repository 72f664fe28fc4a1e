/** What a restore needs of a bucket or a table, in the backup's cluster or in the live one. */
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
  /** The bucket that has its keys. */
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
   * What happens to a value that the target has. `unexpected`: the target is new and no client knows its name, so keys
   * need not be read before they are written.
   */
  readonly existing: "replace" | "keep" | "unexpected";
  readonly onWritten: (count: number) => void;
}

export interface Collection {
  readonly api: KvorumApi;
  readonly name: string;
  readonly noun: "bucket" | "table";
  readonly unit: "key" | "item";
  /** Undefined if there is no such table. A bucket that was never used has the default settings. */
  describe(): Promise<Described | undefined>;
  /** The settings that it can get only by being deleted and created again. */
  fixedAgainst(wanted: Settings, now: Settings, hasKeys: boolean): readonly string[];
  hasExpired(version: ExportedVersion, settings: Settings, nowMs: number): boolean;
  drop(): Promise<void>;
  /** Creates it if need be, and gives it the settings under which its keys are restored. */
  prepare(wanted: Settings): Promise<Described>;
  /** Returns the keys that were refused. It may stop at the first one. */
  write(keys: AsyncIterable<readonly Stored[]>, to: Described, options: WriteOptions): Promise<readonly Rejected[]>;
  delete(keys: AsyncIterable<readonly Stored[]>, from: Described): Promise<void>;
  /** Applies what `prepare` has left for the end. */
  finish(wanted: Settings, say: (line: string) => void): Promise<void>;
}

const PAGE_KEYS = 2_000;
const PAGE_TIMEOUT_MS = 20_000;
const SIBLINGS_AT_ONCE = 16;

export function persistently<T>(work: () => Promise<T>): Promise<T> {
  return persisting(work, () => {});
}

/** All keys that have a value, page by page. `r` applies unless the keys are consistent. */
export async function* pagesOf(api: KvorumApi, of: Described, r: "quorum" | "all"): AsyncGenerator<readonly Stored[]> {
  const query = { limit: PAGE_KEYS, timeout: PAGE_TIMEOUT_MS, r: of.isConsistent ? undefined : r };
  const ask = (cursor?: string): ReturnType<KvorumApi["entries"]> => {
    const page = persistently(() => api.entries(of.bucket, { ...query, cursor }));
    // If the caller stops, this page is never awaited.
    page.catch(() => {});
    return page;
  };
  for (let next: ReturnType<typeof ask> | undefined = ask(); next !== undefined;) {
    const { entries, cursor }: Awaited<ReturnType<typeof ask>> = await next;
    next = cursor === null ? undefined : ask(cursor);
    // In an available table, an item whose newest version is a delete has values, but clients don't see them.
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
  // An empty page proves nothing unless it is the last.
  while (page.keys.length === 0 && page.cursor !== null) page = await ask(page.cursor);
  return page.keys.length > 0;
}
