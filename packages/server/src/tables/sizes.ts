/**
 * How large the tables and their indexes are. The members count a table's items, and the rest is estimated from the
 * first page of a scan. Clients poll DescribeTable, so both are kept for a moment.
 */
import type { BucketCount, Clock, Hashing, ItemPage, Node } from "@kvorum/core";
import { entryOf, isIndexed } from "../dynamodb/items/entries.js";
import { itemBytesIn } from "../dynamodb/items/merging.js";
import { decodeItem } from "../dynamodb/items/stored.js";
import type { Table } from "../dynamodb/table.js";
import type { Size, TableSize } from "../dynamodb/tables/describe.js";
import { itemSize } from "../dynamodb/values/size.js";
import type { Item } from "../dynamodb/values/value.js";
import { asked, NodeFailure } from "../node-failure.js";

const FRESH_MS = 2_000;
/** A member that hangs must not delay a description. The count is then estimated from the others. */
const ASK_MS = 250;
const SAMPLE = { limit: 200, bytesMax: 512 * 1024, orFewer: true };

interface Kept {
  readonly size: Promise<TableSize>;
  readonly atMs: number;
}

export class TableSizes {
  #counts: Promise<readonly BucketCount[]> = Promise.resolve([]);
  #countedAtMs = -Infinity;
  /** A changed table is another object, so a new index is measured at once. */
  readonly #kept = new WeakMap<Table, Kept>();

  constructor(
    readonly node: Pick<Node, "listBuckets" | "ranges">,
    readonly clock: Clock,
    readonly hashing: Hashing,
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
    const [query, options] = [{ bucket: table.bucket, ...SAMPLE }, { door: "node", timeoutMs: ASK_MS } as const];
    const page = await asked<ItemPage>((reply) => this.node.ranges.scan(query, options, reply)).catch(unanswered);
    // A page that ran out of time may be empty, and tells nothing then.
    if (page === undefined || (page.items.length === 0 && page.cursor !== null))
      return { ...(await (last?.size ?? sizeOf(table, [], 0))), count };
    const sample = page.items
      .map((item) => item.value ?? itemBytesIn(this.hashing, item.got))
      .flatMap((stored) => (stored === undefined ? [] : [decodeItem(stored)]));
    return sizeOf(table, sample, page.cursor === null ? sample.length : count);
  }

  /** One question counts all tables. */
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

/** Of a table with `count` items that are like the sample. */
function sizeOf(table: Table, sample: readonly Item[], count: number): TableSize {
  const scaled = (amount: number): number => Math.round((amount * count) / (sample.length || 1));
  const measured = (items: readonly Item[]): Size => ({
    count: scaled(items.length),
    bytes: scaled(items.reduce((bytes, item) => bytes + itemSize(item), 0)),
  });
  const indexes = [...table.localIndexes, ...table.globalIndexes].map((index) => {
    const entries = sample.filter((item) => isIndexed(index.key, item)).map((item) => entryOf(table.key, index, item));
    return [index.name, measured(entries)] as const;
  });
  return { ...measured(sample), count, indexes: new Map(indexes) };
}
