/**
 * The sizes of tables and their indexes, for DescribeTable. The members count a table's items, and the rest is
 * estimated from the first page of a scan. Clients poll DescribeTable, so the results are cached for a moment.
 */
import type { BucketCount, Clock, ItemPage, Node, Primitives } from "@kvorum/core";
import { entryOf, isIndexed, indexedPartOf } from "../model/items/entries.js";
import { storedSize } from "../model/items/outline.js";
import type { Table } from "../model/table.js";
import type { Size, TableSize } from "../model/tables/describe.js";
import { itemSize } from "../model/values/size.js";
import { asked, NodeFailure } from "../../base/node-failure.js";
import { storedIn } from "./page-items.js";

const FRESH_MS = 2_000;
/**
 * The timeout for each of the two requests by which DescribeTable estimates a table's size: one counts its items, and
 * one reads a sample. It is short, so that a member that hangs does not delay the response for long. The count is then
 * estimated from the other members.
 */
const ASK_MS = 250;
const SAMPLE = { limit: 200, bytesMax: 512 * 1024, orFewer: true };

interface Kept {
  readonly size: Promise<TableSize>;
  readonly atMs: number;
}

export class TableSizes {
  #counts: Promise<readonly BucketCount[]> = Promise.resolve([]);
  #countedAtMs = -Infinity;
  /**
   * The sizes that were last measured, by table definition. A changed definition is a new object and so misses the
   * cache, which means that a new index is measured at once.
   */
  readonly #kept = new WeakMap<Table, Kept>();

  constructor(
    readonly node: Pick<Node, "listBuckets" | "ranges">,
    readonly clock: Clock,
    readonly primitives: Primitives,
  ) {}

  of(table: Table): Promise<TableSize> {
    const nowMs = this.clock.monotonicMs();
    const kept = this.#kept.get(table);
    if (kept !== undefined && nowMs - kept.atMs < FRESH_MS) return kept.size;
    const size = this.#measure(table, nowMs, kept);
    this.#kept.set(table, { size, atMs: nowMs });
    return size;
  }

  async #measure(table: Table, nowMs: number, last: Kept | undefined): Promise<TableSize> {
    const count = (await this.#counted(nowMs)).find(({ name }) => name === table.bucket)?.total ?? 0;
    if (count === 0) return sizeOf(table, [], 0);
    const query = { bucket: table.bucket, ...SAMPLE };
    const options = { via: "node", timeoutMs: ASK_MS } as const;
    const page = await asked<ItemPage>((reply) => this.node.ranges.scan(query, options, reply)).catch(unanswered);
    const sample = page && (await storedIn(this.primitives, page.items).catch(unanswered));
    // If no sample of items could be read, the sizes from the last measurement, or else zeros, are reported with the
    // new item count. An empty page with a cursor means that the scan stopped before it had found an item, and is no
    // sample either.
    if (page === undefined || sample === undefined || (page.items.length === 0 && page.cursor !== null))
      return { ...(await (last?.size ?? sizeOf(table, [], 0))), count };
    return sizeOf(table, sample, page.cursor === null ? sample.length : count);
  }

  /**
   * The item counts of all buckets. One request to the members counts all tables, so its result is cached for all of
   * them.
   */
  #counted(nowMs: number): Promise<readonly BucketCount[]> {
    if (nowMs - this.#countedAtMs >= FRESH_MS) {
      const last = this.#counts;
      this.#countedAtMs = nowMs;
      this.#counts = new Promise((resolve) =>
        this.node.listBuckets(ASK_MS, (outcome) => resolve(outcome.ok ? outcome.value : last)),
      );
    }
    return this.#counts;
  }
}

function unanswered(error: unknown): undefined {
  if (!(error instanceof NodeFailure)) throw error;
}

/** Estimates the sizes of a table and its indexes, assuming that its `count` items are like the sample. */
function sizeOf(table: Table, sample: readonly Uint8Array[], count: number): TableSize {
  const scaled = (amount: number): number => Math.round((amount * count) / (sample.length || 1));
  const measured = (sizes: readonly number[]): Size => ({
    count: scaled(sizes.length),
    bytes: scaled(sizes.reduce((bytes, size) => bytes + size, 0)),
  });
  const all = [...table.localIndexes, ...table.globalIndexes];
  const items = sample.map((stored) => ({ size: storedSize(stored), part: indexedPartOf(table.key, all, stored) }));
  const indexes = all.map((index) => {
    const sizes = items
      .filter(({ part }) => isIndexed(index.key, part))
      .map(({ size, part }) => (index.projection.type === "ALL" ? size : itemSize(entryOf(table.key, index, part))));
    return [index.name, measured(sizes)] as const;
  });
  return { ...measured(items.map(({ size }) => size)), count, indexes: new Map(indexes) };
}
