/** Stores many entries at the same time, and reports each that is not stored. */
import { ByteWindow, KvorumError } from "@kvorum/client/internal";
import { limits } from "@kvorum/core/checks";
import { CliError, messageOf, problemLine } from "../exit.js";
import { ConnectionError } from "../http-client.js";
import type { ImportEntry, ImportSource, Rejected, SourceItem } from "./entry.js";
import { eachAtOnce } from "./pool.js";
import { isOtherCluster } from "./same-cluster.js";
import type { BulkStore, Gathering } from "./store.js";

export interface ImportOptions {
  /** Undefined: as many at once as suits the store. */
  readonly concurrency?: number | undefined;
  /**
   * Write without reading the key's context first. This halves the requests, but an existing value stays as a sibling
   * of the new one.
   */
  readonly blind: boolean;
  readonly onProgress?: (done: number, summary: ImportSummary) => void;
}

export interface ImportSummary {
  stored: number;
  /** The size of all stored values together. */
  bytes: number;
  retries: number;
  readonly skipped: Rejected[];
  /** Values above the server's size limit. */
  readonly tooLarge: Rejected[];
  readonly failed: Rejected[];
  /** Why the import stopped before its end. Undefined if every entry was tried. */
  stopped?: string;
}

/**
 * Stores all entries of `source`. An entry that cannot be stored does not end the import: the summary lists it with the
 * reason.
 */
export async function importAll(
  store: BulkStore,
  source: ImportSource,
  options: ImportOptions,
): Promise<ImportSummary> {
  const summary: ImportSummary = { stored: 0, bytes: 0, retries: 0, skipped: [], tooLarge: [], failed: [] };
  const importer = new Importer(store, options, summary);
  const handle = async ({ entry, rejected, progress }: SourceItem): Promise<void> => {
    if (entry !== undefined) await importer.store(entry);
    else (rejected.kind === "skipped" ? summary.skipped : summary.failed).push(rejected);
    options.onProgress?.(progress, summary);
  };
  // Who limits the keys that are written at the same time wants single writes.
  const gathering = options.concurrency === undefined ? store.gather(importer.ended) : undefined;
  try {
    const alone = leftBy(gathering, source, importer);
    await eachAtOnce(alone, options.concurrency ?? store.width, handle, ({ entry }) => entry?.key ?? "");
    await gathering?.end();
    if (importer.gone !== undefined) throw importer.gone;
  } catch (error) {
    await gathering?.end();
    summary.stopped = error instanceof CliError ? problemLine(error.problem) : messageOf(error);
  }
  summary.retries = store.retries;
  return summary;
}

/** Gathers what can be written together, and returns the other items. */
async function* leftBy(
  gathering: Gathering | undefined,
  source: ImportSource,
  importer: Importer,
): AsyncGenerator<SourceItem> {
  const { options, summary } = importer;
  for await (const items of source) {
    let gathered = 0;
    for (const item of items) {
      if (item.entry !== undefined && gathering?.take(item.entry, options.blind) === true) gathered += item.progress;
      else yield item;
    }
    if (gathered > 0) options.onProgress?.(gathered, summary);
    await gathering?.settled();
    if (importer.gone !== undefined) return;
  }
}

class Importer {
  /** The error that showed that the cluster can't be reached. */
  gone: unknown;
  /**
   * The size of the smallest value that the server has refused as too large. Values of at least this size are not sent
   * any more.
   */
  #refusedBytes = Number.POSITIVE_INFINITY;
  /**
   * Limits the bytes that are sent at the same time: otherwise large values would delay each other until they time out.
   */
  readonly #window = new ByteWindow(limits.clientBatchBytesMax);

  constructor(
    readonly to: BulkStore,
    readonly options: ImportOptions,
    readonly summary: ImportSummary,
  ) {}

  /**
   * @throws Error if the cluster cannot be reached: this ends the import, because all further entries would fail as
   * well.
   */
  async store(entry: ImportEntry): Promise<void> {
    if (this.gone !== undefined) throw this.gone;
    const bytes = await this.#window.enter(() => entry.bytes);
    try {
      if (entry.bytes >= this.#refusedBytes) return this.#tooLarge(entry);
      await this.to.write(entry, this.options.blind);
      this.ended(entry, undefined);
    } catch (error) {
      this.ended(entry, error);
      if (isGone(error)) throw error;
    } finally {
      this.#window.leave(bytes);
    }
  }

  readonly ended = (entry: ImportEntry, error: unknown): void => {
    if (error === undefined) {
      this.summary.stored++;
      this.summary.bytes += entry.bytes;
      return;
    }
    if (isTooLarge(error)) return this.#tooLarge(entry);
    const reason = error instanceof CliError ? problemLine(error.problem) : messageOf(error);
    this.summary.failed.push({ where: entry.key, reason, kind: "failed" });
    if (isGone(error)) this.gone ??= error;
  };

  #tooLarge(entry: ImportEntry): void {
    this.#refusedBytes = Math.min(this.#refusedBytes, entry.bytes);
    const reason = `${entry.bytes} bytes are more than the server takes`;
    this.summary.tooLarge.push({ where: entry.key, reason, kind: "failed" });
  }
}

function isTooLarge(error: unknown): boolean {
  if (error instanceof KvorumError) return error.code === "too-large";
  return error instanceof CliError && error.problem.status === 413;
}

/** There was not even a connection, or another cluster answers. */
function isGone(error: unknown): boolean {
  if (error instanceof KvorumError) return error.code === "unreachable" || error.code === "cluster-changed";
  return isOtherCluster(error) || (error instanceof ConnectionError && error.effect === "none");
}
