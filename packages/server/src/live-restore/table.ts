/**
 * A DynamoDB table as the source or target of a live restore. It is read as the bucket that stores its items, and
 * written through the REST routes for tables.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { hasExpired } from "../dynamodb/model/items/expiry.js";
import { keyOf } from "../dynamodb/model/items/keys.js";
import { FIXED_PARTS, type TableDefinition } from "../dynamodb/model/tables/definition.js";
import type { Item } from "../dynamodb/model/values/value.js";
import type { ExportedVersion } from "../values/exported-versions.js";
import type { KvorumApi } from "../rest-client/api.js";
import { shownItem, type Rejected } from "../import-export/entry.js";
import { eachAtOnce } from "../import-export/pool.js";
import { batchesOf, TableStore } from "../import-export/tables/table-store.js";
import { failedError } from "../terminal/exit.js";
import { segment } from "../rest-client/paths.js";
import { expect, jsonOf } from "../rest-client/replies.js";
import { persistently } from "./collection.js";
import type { Collection, Described, Settings, Stored, WriteOptions } from "./collection.js";

interface Standing {
  readonly bucket: string;
  readonly definition: TableDefinition;
  /** The names of the global secondary indexes that are still being built, and cannot be queried yet. */
  readonly building: readonly string[];
}

const BATCHES_AT_ONCE = 3;
/**
 * How long the restore of a table waits for its secondary indexes to be built. After that the command ends, and the
 * members continue the build in the background.
 */
const BUILDING_MS = 60_000;
const LOOK_MS = 200;

export class Table implements Collection {
  readonly noun = "table";
  readonly unit = "item";
  readonly #path: string;
  readonly #store: TableStore;

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
  ) {
    this.#path = `/v1/tables/${segment(name)}`;
    this.#store = new TableStore(api, name);
  }

  async describe(): Promise<Described | undefined> {
    const standing = await this.#standing();
    return standing && describedAs(standing);
  }

  fixedAgainst(wanted: Settings, now: Settings): readonly string[] {
    return FIXED_PARTS.filter((part) => !isDeepStrictEqual(wanted[part], now[part]));
  }

  /**
   * Whether an item in the backup has expired by the table's TTL attribute. A version with a change record (`history`)
   * is one of several siblings, and never counts as expired here: the item's expiry depends on their merge, so the live
   * cluster's TTL job decides.
   */
  hasExpired({ value, history }: ExportedVersion, settings: Settings, nowMs: number): boolean {
    const { ttlAttribute } = settings as TableDefinition;
    return ttlAttribute !== undefined && history === undefined && hasExpired(ttlAttribute, itemIn(value), nowMs);
  }

  async drop(): Promise<void> {
    await persistently(async () => expect(await this.api.http.send({ method: "DELETE", path: this.#path }), 200, 404));
  }

  /**
   * Applies the table's definition, except for its change stream (DynamoDB Streams), which `finish` sets. So readers of
   * an existing stream see the restored changes, and a stream that the restore turns on does not report all old items
   * as new.
   */
  async prepare(wanted: Settings): Promise<Described> {
    const now = await this.#standing();
    return describedAs(await this.#define(now, { ...(wanted as TableDefinition), stream: now?.definition.stream }));
  }

  write(pages: AsyncIterable<readonly Stored[]>, _: Described, options: WriteOptions): Promise<readonly Rejected[]> {
    const versionOf = ({ value, history }: ExportedVersion): string =>
      `{"item":${value}${history === undefined ? "" : `,"history":"${history}"`}}`;
    const put = ({ versions }: Stored): string => `{"versions":[${versions.map(versionOf).join()}]}`;
    return this.#send(pages, put, options.existing === "keep", options.onWritten);
  }

  async delete(pages: AsyncIterable<readonly Stored[]>, { settings }: Described): Promise<void> {
    const { key } = settings as TableDefinition;
    const deletion = ({ versions: [first] }: Stored): string =>
      JSON.stringify({ delete: keyOf(key, itemIn(first?.value ?? "{}")) });
    const [refused] = await this.#send(pages, deletion, false, () => {});
    if (refused !== undefined)
      throw failedError("not-restored", "Not restored", `${refused.where} can't be deleted: ${refused.reason}`);
  }

  async finish(wanted: Settings, say: (line: string) => void): Promise<void> {
    let { building } = await this.#define(await this.#standing(), wanted as TableDefinition);
    if (building.length > 0) say(`waiting until the members have built the index ${building.join(", ")}`);
    for (const untilMs = performance.now() + BUILDING_MS; building.length > 0; await sleep(LOOK_MS)) {
      if (performance.now() > untilMs)
        return say("the index build continues in the background; DescribeTable shows when it is done");
      building = (await this.#standing())?.building ?? [];
    }
  }

  async #send(
    pages: AsyncIterable<readonly Stored[]>,
    writeOf: (stored: Stored) => string,
    ifAbsent: boolean,
    onDone: (count: number) => void,
  ): Promise<readonly Rejected[]> {
    const rejected: Rejected[] = [];
    const batches = async function* (): AsyncGenerator<readonly { readonly json: string; readonly stored: Stored }[]> {
      for await (const page of pages) yield* batchesOf(page.map((stored) => ({ json: writeOf(stored), stored })));
    };
    await eachAtOnce(batches(), BATCHES_AT_ONCE, async (batch) => {
      const writes = batch.map(({ json }) => json);
      for (const { index, reason } of await this.#store.restore(writes, ifAbsent))
        rejected.push({ where: shownItem(batch[index]?.stored as Stored), reason, kind: "failed" });
      onDone(batch.length);
    });
    await this.#store.refuseOtherCluster();
    return rejected;
  }

  /**
   * Sets the table's definition, unless it is already as wanted, so that a restore of items alone needs no `configure`
   * permission.
   */
  async #define(now: Standing | undefined, wanted: TableDefinition): Promise<Standing> {
    // The round trip through JSON drops undefined fields, which the node's response lacks too.
    if (now !== undefined && isDeepStrictEqual(now.definition, JSON.parse(JSON.stringify(wanted)))) return now;
    await persistently(() => this.api.submit("PUT", `${this.#path}/definition`, wanted));
    const defined = await this.#standing();
    if (defined !== undefined) return defined;
    throw failedError("not-restored", "Not restored", `the table ${this.name} was deleted during the restore`);
  }

  #standing(): Promise<Standing | undefined> {
    return persistently(async () => {
      const reply = expect(await this.api.http.send({ method: "GET", path: `${this.#path}/definition` }), 200, 404);
      return reply.status === 200 ? (jsonOf(reply) as unknown as Standing) : undefined;
    });
  }
}

function describedAs({ bucket, definition }: Standing): Described {
  return { bucket, isConsistent: !definition.isAvailable, settings: definition };
}

function itemIn(value: string): Item {
  return JSON.parse(value) as Item;
}
