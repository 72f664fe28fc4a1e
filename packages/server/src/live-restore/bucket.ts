/**
 * A bucket as the source or target of a restore into a running cluster. Its keys are written by the same code that
 * `import` uses.
 */
import { isDeepStrictEqual } from "node:util";
import { schemaValidator } from "@kvorum/client/internal";
import { defaultBucketSettings } from "@kvorum/core";
import type { ExportedVersion } from "../values/exported-versions.js";
import type { KvorumApi } from "../rest-client/api.js";
import type { ImportEntry, Rejected, SourceItem } from "../import-export/entry.js";
import { importAll, type ImportSummary } from "../import-export/importer.js";
import { eachAtOnce } from "../import-export/pool.js";
import type { BulkBucket, BulkStore } from "../import-export/store.js";
import { withStore } from "../import-export/with-store.js";
import { failedError } from "../terminal/exit.js";
import { persistently } from "./collection.js";
import type { Collection, Described, Settings, Stored, WriteOptions } from "./collection.js";

/**
 * The defaults of the two bucket settings that can be changed only while a bucket is empty, and never back to the
 * default. If a restore must change one in a bucket that has keys, or back to its default, it deletes the bucket and
 * creates it again.
 */
const PLAIN: Settings = { consistency: "available", ordered: false };

export class Bucket implements Collection {
  readonly noun = "bucket";
  readonly unit = "key";

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
  ) {}

  /**
   * Reads the bucket's settings, except for `n`, the number of replicas, which belongs to the cluster. All other fields
   * are passed on whatever their names, so a setting that a later release adds is restored without a change here.
   */
  async describe(): Promise<Described> {
    const { n: _, ...config } = await persistently(() => this.api.bucket(this.name));
    const settings = { ...PLAIN, ...defaultBucketSettings, ...config };
    return { bucket: this.name, isConsistent: config.consistency === "consistent", settings };
  }

  fixedAgainst(wanted: Settings, now: Settings, hasKeys: boolean): readonly string[] {
    return Object.keys(PLAIN).filter((name) => wanted[name] !== now[name] && (hasKeys || now[name] !== PLAIN[name]));
  }

  hasExpired({ expires = Infinity }: ExportedVersion, _: Settings, nowMs: number): boolean {
    return expires <= nowMs;
  }

  drop(): Promise<void> {
    return persistently(() => this.api.deleteBucket(this.name));
  }

  /**
   * Gives the bucket the `wanted` settings. If it has them already, no change is sent, so that a restore of keys alone
   * does not need the `configure` permission.
   */
  async prepare(wanted: Settings): Promise<Described> {
    const { settings: now } = await this.describe();
    const names = Object.keys({ ...now, ...wanted }).filter((name) => !isDeepStrictEqual(now[name], wanted[name]));
    const change = Object.fromEntries(names.map((name) => [name, wanted[name] ?? null]));
    // Only a schema that could not be set today needs the parameter, which nodes of earlier releases refuse.
    const schema = change["schema"] ?? undefined;
    const isOutdated = schema !== undefined && schemaValidator.problemOf(JSON.stringify(schema)) !== undefined;
    if (names.length > 0) await persistently(() => this.api.setBucket(this.name, change, isOutdated));
    return await this.describe();
  }

  async write(
    pages: AsyncIterable<readonly Stored[]>,
    to: Described,
    { existing, onWritten }: WriteOptions,
  ): Promise<readonly Rejected[]> {
    let latest: ImportSummary | undefined;
    const source = async function* (): AsyncGenerator<readonly SourceItem[]> {
      for await (const page of pages) {
        // Send no further page once a write has failed. Temporary errors were retried already, so the remaining writes
        // would probably fail for the same reason.
        if (latest?.failed[0] !== undefined) return;
        yield page.map((stored) => ({ entry: entryOf(stored, to), progress: 1 }));
      }
    };
    const onProgress = (count: number, summary: ImportSummary): void => {
      latest = summary;
      onWritten(count);
    };
    const skipsChecks = to.settings["schema"] || to.settings["merge"] ? (true as const) : undefined;
    const bucket = { ...bulkBucketOf(to), existing: existing === "unexpected" ? undefined : existing, skipsChecks };
    const { stopped, failed, tooLarge } = await withStore(this.api, bucket, (store) =>
      importAll(store, source(), { blind: false, onProgress }),
    );
    if (stopped !== undefined) throw failedError("not-restored", "Not restored", stopped);
    return [...failed, ...tooLarge];
  }

  async delete(pages: AsyncIterable<readonly Stored[]>, from: Described): Promise<void> {
    const keys = async function* (): AsyncGenerator<Stored> {
      for await (const page of pages) yield* page;
    };
    const deleteAll = (store: BulkStore): Promise<void> =>
      eachAtOnce(keys(), store.width, ({ key, sort }) => store.delete({ key, sort }));
    await withStore(this.api, bulkBucketOf(from), deleteAll);
  }

  async finish(): Promise<void> {}
}

function bulkBucketOf({ bucket: name, isConsistent, settings }: Described): BulkBucket {
  return { name, isConsistent, isOrdered: settings["ordered"] === true };
}

function entryOf({ key, sort, versions }: Stored, { settings }: Described): ImportEntry {
  // In a bucket with a default TTL, a value that never expires needs an explicit `expires: null`. Otherwise it would
  // get that TTL.
  const never = settings["ttl"] === null ? undefined : null;
  const [first, ...later] = versions.map(({ value: text, encoding, contentType, expires = never, history }) => {
    const value = Buffer.from(text, encoding);
    return { key, sort, value, bytes: value.length, contentType, expires, history };
  }) as unknown as [ImportEntry, ...ImportEntry[]];
  return later.length === 0 ? first : { ...first, later };
}
