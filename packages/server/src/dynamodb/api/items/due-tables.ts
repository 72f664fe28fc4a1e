/**
 * Knows which tables may have expired items on this node, so that the other tables cost no work (I981). It reads a
 * table's earliest expiry from the node's own index, and reads it again only when that time has come, or when the index
 * has gained an entry. Repair and transfers add entries as any write does, so they need no code here.
 */
import { expiredAt, expiryIndexId, expiryMsOf } from "../../model/items/expiry.js";
import type { Context } from "../operation.js";

const UNKNOWN = Number.NEGATIVE_INFINITY;
/**
 * If the clock goes back by more than this, all tables with a TTL attribute are searched for expired items again,
 * because what was found at the later time may be wrong. Smaller steps are ignored, because the cluster's time is
 * corrected by small steps all the time.
 */
const STEP_BACK_MS = 60_000;

export class DueTables {
  readonly #context: Pick<Context, "node" | "catalog">;
  /**
   * For each table's bucket, a time before which none of the table's items on this node expires, so that it need not be
   * searched until then. It is `UNKNOWN` (minus infinity) if it must be looked up again. A table without items that
   * will expire has no entry.
   */
  readonly #earliestMs = new Map<string, number>();
  readonly #watches: readonly (() => void)[];
  #rollbacks: number | undefined;
  #latestMs = 0;

  constructor(context: Pick<Context, "node" | "catalog">) {
    this.#context = context;
    this.#watches = [
      context.node.indexes.own.watch((bucket) => this.#doubt(bucket)),
      context.catalog.watch((table) => table && this.#doubt(table.bucket)),
    ];
  }

  stop(): void {
    for (const end of this.#watches) end();
  }

  /**
   * The buckets of the tables that may have expired items on this node now. {@link isDue} then checks each of them in
   * the index.
   */
  candidates(): string[] {
    const { node, catalog } = this.#context;
    const nowMs = node.functions.earliestMs();
    const { rollbacks } = node.indexes.own;
    // All tables are checked again if the store has rolled back writes, which can bring index entries back unnoticed,
    // or if the clock has jumped back. Expiry times more than five years ago are ignored, so a clock that was far ahead
    // has skipped items.
    if (rollbacks !== this.#rollbacks || nowMs < this.#latestMs - STEP_BACK_MS)
      for (const { bucket } of catalog.all()) this.#doubt(bucket);
    this.#rollbacks = rollbacks;
    this.#latestMs = nowMs;
    const buckets: string[] = [];
    for (const [bucket, atMs] of this.#earliestMs) if (atMs <= nowMs) buckets.push(bucket);
    return buckets;
  }

  /**
   * Whether this node has an expired item of the table, according to its local index of expiry times. This also notes
   * the earliest expiry, so that the table is not checked again before then, unless the index changes.
   */
  async isDue(bucket: string): Promise<boolean> {
    const { node, catalog } = this.#context;
    this.#earliestMs.delete(bucket);
    const attribute = catalog.ofBucket(bucket)?.ttlAttribute;
    if (attribute === undefined) return false;
    const nowMs = node.functions.earliestMs();
    const { equal, start } = expiredAt(attribute, nowMs).range;
    const lowest = await new Promise<readonly string[] | null | undefined>((done) =>
      node.indexes.own.lowest({ bucket, index: expiryIndexId(attribute), equal, start }, done),
    );
    if (lowest === null) return false;
    const atMs = lowest === undefined ? UNKNOWN : expiryMsOf(lowest);
    // The bucket's entry was deleted before the index was read. If it exists again, a write has changed the index
    // meanwhile, and has set it to `UNKNOWN`. The read may have missed that write, so its result is then not stored.
    if (!this.#earliestMs.has(bucket)) this.#earliestMs.set(bucket, atMs);
    return lowest !== undefined && atMs <= nowMs;
  }

  #doubt(bucket: string): void {
    if (this.#context.catalog.ofBucket(bucket)?.ttlAttribute !== undefined) this.#earliestMs.set(bucket, UNKNOWN);
  }
}
