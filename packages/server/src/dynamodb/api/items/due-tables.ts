/**
 * Knows which tables may have expired items on this node, so that the other tables cost no work (I981). It reads a
 * table's earliest expiry from the node's own index, and reads it again only when that time has come, or when the index
 * has gained an entry. Repair and transfers add entries as any write does, so they need no code here.
 */
import { expiredAt, expiryIndexId, expiryMsOf } from "../../model/items/expiry.js";
import type { Context } from "../operation.js";

const UNKNOWN = Number.NEGATIVE_INFINITY;
/**
 * If the time goes back by more than this, all tables are checked again. Smaller steps are ignored, because the
 * cluster's time is corrected by small steps all the time.
 */
const STEP_BACK_MS = 60_000;

export class DueTables {
  readonly #context: Pick<Context, "node" | "catalog">;
  /**
   * For each table's bucket, a time before which none of its items expires. A table without items that will expire has
   * no entry.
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

  /** The buckets for which {@link isDue} may be true. */
  candidates(): string[] {
    const { node, catalog } = this.#context;
    const nowMs = node.functions.earliestMs();
    const { rollbacks } = node.indexes.own;
    // All tables are checked again if the index was rolled back, or the clock has jumped back. A clock that was years
    // ahead has skipped items whose expiry time seemed too old to count.
    if (rollbacks !== this.#rollbacks || nowMs < this.#latestMs - STEP_BACK_MS)
      for (const { bucket } of catalog.all()) this.#doubt(bucket);
    this.#rollbacks = rollbacks;
    this.#latestMs = nowMs;
    const buckets: string[] = [];
    for (const [bucket, atMs] of this.#earliestMs) if (atMs <= nowMs) buckets.push(bucket);
    return buckets;
  }

  /** Whether this node's own expiry index for the table has an entry whose time has come. */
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
    // A write during the read has set the time to `UNKNOWN` again, and the read may have missed that write. So its
    // result is stored only if there was none.
    if (!this.#earliestMs.has(bucket)) this.#earliestMs.set(bucket, atMs);
    return lowest !== undefined && atMs <= nowMs;
  }

  #doubt(bucket: string): void {
    if (this.#context.catalog.ofBucket(bucket)?.ttlAttribute !== undefined) this.#earliestMs.set(bucket, UNKNOWN);
  }
}
