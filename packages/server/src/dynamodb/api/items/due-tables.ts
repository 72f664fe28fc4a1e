/**
 * Knows which tables may have expired items on this node, so that the other tables cost no work (I981). It reads a
 * table's earliest expiry from the node's own index. It reads that again when the time has come, when the index has
 * gained an entry, when the table's definition has changed, and after a rollback of the store or a jump back of the
 * clock. Repair and transfers add entries as any write does, so they need no code here.
 */
import { expiredAt, expiryIndexId, expiryMsOf } from "../../model/items/expiry.js";
import type { Context } from "../operation.js";

const UNKNOWN = Number.NEGATIVE_INFINITY;
/**
 * If the clock goes back by more than this, the earliest expiry of every table with a TTL attribute is looked up again.
 * That lookup ignores expiry times more than five years in the past, so while the clock was far ahead, it may have
 * skipped items. Smaller steps are ignored, because they are normal corrections of the cluster's time.
 */
const STEP_BACK_MS = 60_000;

export class DueTables {
  readonly #context: Pick<Context, "node" | "catalog">;
  /**
   * For each table's bucket, a time before which none of the table's items on this node expires, so that it need not be
   * searched until then. It is `UNKNOWN` (minus infinity) if it must be looked up again. A table that was found to have
   * no item with an expiry has no entry.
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
   * The buckets of the tables that may have expired items on this node now. The caller asks {@link isDue} whether each
   * of them really has one, before it starts to search for items to delete.
   */
  candidates(): string[] {
    const { node, catalog } = this.#context;
    const nowMs = node.functions.earliestMs();
    const { rollbacks } = node.indexes.own;
    // The earliest expiry of every table is forgotten in two cases. The store may have rolled back writes on a full
    // disk, which can bring removed index entries back without a notification. Or the clock has jumped back: expiry
    // times more than five years in the past are ignored, so while it was far ahead, items that are due now may have
    // been skipped.
    if (rollbacks !== this.#rollbacks || nowMs < this.#latestMs - STEP_BACK_MS)
      for (const { bucket } of catalog.all()) this.#doubt(bucket);
    this.#rollbacks = rollbacks;
    this.#latestMs = nowMs;
    const buckets: string[] = [];
    for (const [bucket, atMs] of this.#earliestMs) if (atMs <= nowMs) buckets.push(bucket);
    return buckets;
  }

  /**
   * Whether this node has an expired item of the table, according to its local index of expiry times. False while that
   * index is still being built. This also notes the earliest expiry, so that `candidates` leaves the table out until
   * then, unless something happens that may make an item due sooner, such as a write.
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
    // The bucket's entry was deleted before the index was read. If it exists again, it was set to `UNKNOWN` meanwhile,
    // for example because of a write. The read may have missed that change, so its result is then not stored.
    if (!this.#earliestMs.has(bucket)) this.#earliestMs.set(bucket, atMs);
    return lowest !== undefined && atMs <= nowMs;
  }

  #doubt(bucket: string): void {
    if (this.#context.catalog.ofBucket(bucket)?.ttlAttribute !== undefined) this.#earliestMs.set(bucket, UNKNOWN);
  }
}
