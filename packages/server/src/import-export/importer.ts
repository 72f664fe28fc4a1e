/** The engine of `kvorum import`: stores many entries concurrently, and reports those that failed. */
import { KvorumError, WriteWindow } from "@kvorum/client/internal";
import { limits } from "@kvorum/core/checks";
import { CliError, messageOf, problemLine } from "../terminal/exit.js";
import { ConnectionError } from "../rest-client/connection-error.js";
import {
  itemOf,
  shownItem,
  versionsOf,
  type ImportEntry,
  type ImportSource,
  type Rejected,
  type SourceItem,
} from "./entry.js";
import type { ImportedBucket } from "./imported-bucket.js";
import { KeyCount } from "./key-count.js";
import { eachAtOnce } from "./pool.js";
import { isOtherCluster } from "./same-cluster.js";
import type { BulkStore, Gathering } from "./store.js";

export interface ImportOptions {
  /**
   * How many keys are written concurrently, each in a request of its own. If it is undefined, the store's default
   * (`BulkStore.width`) applies, and the store may also write new keys in batches.
   */
  readonly concurrency?: number | undefined;
  /**
   * Whether to write without reading the key's causal context first (`--blind`). That saves requests, but in a bucket
   * that keeps siblings, an existing value stays as a sibling of the new one.
   */
  readonly blind: boolean;
  /**
   * The object that applies the input's settings to the target bucket, and knows whether that can store siblings and
   * sort keys. A restore leaves it out, because it has already given the bucket the backup's settings.
   */
  readonly bucket?: ImportedBucket;
  readonly onProgress?: (done: number, summary: ImportSummary) => void;
}

export interface ImportSummary {
  /**
   * The number of distinct keys stored. Until the import has ended, a key that occurs twice in the input still counts
   * twice.
   */
  stored: number;
  /** The number of stored entries whose key an earlier entry of this import had stored too. It is set at the end. */
  repeated: number;
  /** The number of values that were left out because they have expired. */
  expired: number;
  /** The size of all stored values together, in bytes. */
  bytes: number;
  retries: number;
  readonly skipped: Rejected[];
  /** The entries that were not stored because their values exceed the server's size limit. */
  readonly tooLarge: Rejected[];
  readonly failed: Rejected[];
  /** Why the import stopped before its end. Undefined if every entry was tried. */
  stopped?: string;
}

/**
 * Stores the entries of `source`, except for values that have expired. A single entry that cannot be stored does not
 * end the import: the summary lists it with the reason. An error that affects all further entries, such as an
 * unreachable cluster or an unreadable input, ends it, and is returned in the summary's `stopped`.
 */
export async function importAll(
  store: BulkStore,
  source: ImportSource,
  options: ImportOptions,
): Promise<ImportSummary> {
  const summary: ImportSummary = {
    stored: 0,
    repeated: 0,
    expired: 0,
    bytes: 0,
    retries: 0,
    skipped: [],
    tooLarge: [],
    failed: [],
  };
  const importer = new Importer(store, options, summary);
  const handle = async ({ entry, rejected, progress }: SourceItem): Promise<void> => {
    if (entry !== undefined) await importer.store(entry);
    else if (rejected !== undefined) (rejected.kind === "skipped" ? summary.skipped : summary.failed).push(rejected);
    options.onProgress?.(progress, summary);
  };
  // A user who sets `--concurrency` wants that many writes at a time, each with one key, so the entries are then not
  // batched.
  const gathering = options.concurrency === undefined ? store.gather(importer.ended) : undefined;
  try {
    const alone = leftBy(gathering, source, importer);
    await eachAtOnce(alone, options.concurrency ?? store.width, handle, ({ entry }) =>
      entry ? identityOf(entry) : "",
    );
    await gathering?.end();
    if (importer.gone !== undefined) throw importer.gone;
  } catch (error) {
    await gathering?.end();
    summary.stopped = error instanceof CliError ? problemLine(error.problem) : messageOf(error);
  }
  summary.retries = store.retries;
  summary.repeated = summary.stored - importer.keys.end();
  summary.stored -= summary.repeated;
  return summary;
}

/**
 * Passes the entries that can be written in batches to `gathering`, which collects those batches. Yields all other
 * items, which the caller handles one by one. Bucket settings in the input are applied here, before the entries that
 * follow them.
 */
async function* leftBy(
  gathering: Gathering | undefined,
  source: ImportSource,
  importer: Importer,
): AsyncGenerator<SourceItem> {
  const { options, summary } = importer;
  let hasUnsorted = false;
  for await (const items of source) {
    hasUnsorted ||= items.some(({ entry }) => entry !== undefined && entry.sort === undefined);
    let gathered = 0;
    for (const item of items) {
      const { entry, settings } = item;
      if (settings !== undefined) await options.bucket?.configure(settings);
      const problem = entry?.sort === undefined ? undefined : options.bucket?.sortProblem(hasUnsorted);
      if (problem !== undefined) {
        yield { ...itemOf(problem, item.line ?? 0), progress: item.progress };
        continue;
      }
      // An entry is not batched while an earlier entry of the same key is being written outside of any batch (`alone`).
      // The batch could overtake that write, and the key would end with the earlier value.
      if (
        entry !== undefined &&
        !importer.alone.has(identityOf(entry)) &&
        gathering?.take(entry, options.blind) === true
      ) {
        gathered += item.progress;
        continue;
      }
      if (entry !== undefined) importer.alone.set(identityOf(entry), entry);
      yield item;
    }
    if (gathered > 0) options.onProgress?.(gathered, summary);
    await gathering?.settled();
    if (importer.gone !== undefined) return;
  }
}

class Importer {
  /**
   * The first error that showed that the cluster is unreachable, or that a different cluster now responds at its
   * address. Once it is set, `store` refuses further entries, and no further chunk of the input is read.
   */
  gone: unknown;
  readonly keys = new KeyCount();
  /**
   * The latest entry of each key that is being written outside of any batch. Further entries of such a key are not
   * batched, so that they cannot overtake that write.
   */
  readonly alone = new Map<string, ImportEntry>();
  /**
   * The size of the smallest entry, with all its siblings, that the server has refused as too large. A later entry
   * whose first value has at least this many bytes is reported as too large without being sent.
   */
  #refusedBytes = Number.POSITIVE_INFINITY;
  /**
   * Limits the bytes that are sent at the same time: otherwise large values would delay each other until they time out.
   */
  readonly #window = new WriteWindow(limits.clientBatchBytesMax);

  constructor(
    readonly to: BulkStore,
    readonly options: ImportOptions,
    readonly summary: ImportSummary,
  ) {}

  /**
   * Stores one entry, and records in the summary if that fails.
   * @throws Error if the cluster cannot be reached, or was replaced by another. That ends the import, because all
   * further entries would fail as well.
   */
  async store(entry: ImportEntry): Promise<void> {
    if (this.gone !== undefined) throw this.gone;
    try {
      await this.#window.write(sizeOf(entry), () => this.#write(entry));
    } catch (error) {
      if (isGone(error)) throw error;
    }
  }

  async #write(entry: ImportEntry): Promise<void> {
    try {
      const live = this.#withoutExpired(entry);
      if (live === undefined) return;
      if (live.bytes >= this.#refusedBytes) return this.#tooLarge(live);
      const problem = live.later && (await this.options.bucket?.siblingsProblem());
      if (problem !== undefined) throw new Error(`has siblings, of which this bucket would keep one: ${problem}`);
      await this.to.write(live, this.options.blind);
      this.ended(live, undefined);
    } catch (error) {
      this.ended(entry, error);
      // Rethrow, so that `store` can end the import if the cluster is gone, and so that `#window` sees a failure. The
      // window sends fewer bytes at a time after a slow success, but must not after a failure: during an outage, each
      // set of concurrent writes takes one timeout, so with smaller sets the import would take much longer to fail.
      throw error;
    } finally {
      if (this.alone.get(identityOf(entry)) === entry) this.alone.delete(identityOf(entry));
    }
  }

  /**
   * Removes the expired versions from an entry, and returns undefined if none is left. Writing an expired value would
   * replace, and so delete, the key's live value.
   */
  #withoutExpired(entry: ImportEntry): ImportEntry | undefined {
    if (entry.later === undefined && typeof entry.expires !== "number") return entry;
    const versions = versionsOf(entry);
    const live = versions.filter(({ expires }) => (expires ?? Infinity) > Date.now());
    this.summary.expired += versions.length - live.length;
    const [first, ...later] = live;
    return first && { ...first, later: later.length === 0 ? undefined : later };
  }

  readonly ended = (entry: ImportEntry, error: unknown): void => {
    if (error === undefined) {
      this.summary.stored++;
      this.keys.add(identityOf(entry));
      this.summary.bytes += sizeOf(entry);
      return;
    }
    if (isTooLarge(error)) return this.#tooLarge(entry);
    const reason = error instanceof CliError ? problemLine(error.problem) : messageOf(error);
    this.summary.failed.push({
      where: shownItem(entry),
      reason,
      kind: "failed",
      ...(isNotUnique(error) && { isNotUnique: true }),
    });
    if (isGone(error)) this.gone ??= error;
  };

  #tooLarge(entry: ImportEntry): void {
    // Later values of at least `#refusedBytes` are not sent at all. That limit is lowered only to the size of all the
    // entry's siblings together, because the server may have refused their sum, and still accept any one of them.
    const bytes = sizeOf(entry);
    this.#refusedBytes = Math.min(this.#refusedBytes, bytes);
    const reason = `${bytes} bytes exceed the server's limit`;
    this.summary.tooLarge.push({ where: shownItem(entry), reason, kind: "failed" });
  }
}

function sizeOf({ bytes, later }: ImportEntry): number {
  return later?.reduce((sum, version) => sum + version.bytes, bytes) ?? bytes;
}

/**
 * A string that is equal for entries with the same key and sort key. The separator is a lone surrogate, which no valid
 * key contains.
 */
function identityOf({ key, sort = "" }: ImportEntry): string {
  return sort === "" ? key : `${key}\ud800${sort}`;
}

function isNotUnique(error: unknown): boolean {
  if (error instanceof KvorumError) return error.code === "not-unique";
  return error instanceof CliError && error.problem.type === "urn:kvorum:not-unique";
}

function isTooLarge(error: unknown): boolean {
  if (error instanceof KvorumError) return error.code === "too-large";
  return error instanceof CliError && error.problem.status === 413;
}

/**
 * Whether an error means that all further writes would fail too: no connection could be made, or a different cluster
 * now responds.
 */
function isGone(error: unknown): boolean {
  if (error instanceof KvorumError) return error.code === "unreachable" || error.code === "cluster-changed";
  return isOtherCluster(error) || (error instanceof ConnectionError && error.effect === "none");
}
