/**
 * Deletes the expired items of DynamoDB tables in the background (I472). A node runs this even if it does not serve the
 * DynamoDB API. It searches only its own index of expiry times, and only in tables that have an expired item (I577,
 * I981). An item's first live owner deletes it, and the other owners step in when it is overdue. It does no harm if two
 * nodes delete the same item.
 */
import type { IndexQuery, ItemPage, RequestOptions } from "@kvorum/core";
import { DynamoError } from "../../model/errors.js";
import { expiredAt, expiryIndexId } from "../../model/items/expiry.js";
import { keyOfNames } from "../../model/items/keys.js";
import { planWrite } from "../../model/items/write.js";
import type { Table } from "../../model/table.js";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Context } from "../operation.js";
import { DueTables } from "./due-tables.js";
import { type Calling, held } from "./holding.js";
import { writeItem } from "./single.js";

export interface ExpirerOptions extends Pick<Context, "node" | "primitives" | "clock" | "catalog" | "log"> {
  readonly timeoutMs: number;
}

const LOOK_MS = 1_000;
/**
 * The most expired items that one search of a table returns. They are deleted concurrently, and the table's further
 * ones wait until the other tables have had their turn.
 */
const PAGE_ITEMS = 64;
/**
 * The pause before the next page of expired items, if the last pass over the tables has made no progress with deleting
 * them. Without it, failing deletes, as on full disks, would keep the members busy.
 */
const STUCK_MS = 100;
/**
 * An expired item is normally deleted by the first of its owners that is alive. The other owners delete it too once it
 * has been expired for this long, because the first may lack the item, or may still be building its index of expiry
 * times.
 */
const OVERDUE_MS = 3_000;
const NO_BODY = new Uint8Array();

export class Expirer {
  readonly #options: ExpirerOptions;
  readonly #due: DueTables;
  /**
   * Where each unfinished search for expired items continues in the next pass over the tables. The key is the kind of
   * search (`first` for the items of which this node is the first live owner, or `others`) and the table's bucket.
   */
  #cursors = new Map<string, string>();
  #cancel: (() => void) | undefined;
  /**
   * Whether the last pass over the tables has made progress, so that the next page of expired items can follow without
   * a pause. It has if it deleted an item, or found that one was already gone or no longer expired. Among overdue
   * items, which another owner should have deleted, such a finding suggests that another member is deleting them too,
   * so that page does not count.
   */
  #hasAdvanced = false;
  #isStopped = false;

  constructor(options: ExpirerOptions) {
    this.#options = options;
    this.#due = new DueTables(options);
  }

  start(): void {
    const pauseMs = this.#cursors.size === 0 ? LOOK_MS : this.#hasAdvanced ? 0 : STUCK_MS;
    if (!this.#isStopped) this.#cancel = this.#options.clock.after(pauseMs, () => void this.#look());
  }

  stop(): void {
    this.#isStopped = true;
    this.#due.stop();
    this.#cancel?.();
  }

  async #look(): Promise<void> {
    const { node, catalog } = this.#options;
    this.#hasAdvanced = false;
    const cursors = new Map<string, string>();
    for (const bucket of this.#due.candidates()) {
      if (this.#isStopped || !node.canCoordinate() || !(await this.#due.isDue(bucket))) continue;
      const table = catalog.ofBucket(bucket);
      if (table?.ttlAttribute === undefined) continue;
      for (const own of ["first", "others"] as const) {
        const search = `${own} ${bucket}`;
        try {
          const cursor = await this.#deletePage(table, table.ttlAttribute, own, this.#cursors.get(search));
          if (cursor !== null) cursors.set(search, cursor);
        } catch (error) {
          this.#report(table, error);
        }
        // An expired item is normally deleted by its first live owner, and the search `others` finds those that another
        // owner should have deleted. This node skips that search while it is making progress with a backlog of its own.
        if (own === "first" && this.#hasAdvanced && cursors.has(search)) break;
      }
    }
    this.#cursors = cursors;
    this.start();
  }

  #report({ bucket, name }: Table, error: unknown): void {
    const { catalog, log } = this.#options;
    const level = error instanceof NodeFailure || catalog.ofBucket(bucket) === undefined ? "debug" : "error";
    log(level, "expired items wait for the next attempt", { table: name, why: (error as Error).message });
  }

  async #deletePage(
    table: Table,
    attribute: string,
    own: IndexQuery["own"],
    cursor: string | undefined,
  ): Promise<string | null> {
    const { node, catalog } = this.#options;
    const { range, condition } = expiredAt(attribute, node.functions.earliestMs() - (own === "first" ? 0 : OVERDUE_MS));
    const index = expiryIndexId(attribute);
    // An expired item is normally deleted by its first live owner, which works from the oldest expiry on. The other
    // owners, which step in for overdue items, search from the newest backwards, so that they do not race it through a
    // backlog.
    const reverse = own === "others";
    const query = {
      bucket: table.bucket,
      index,
      ...range,
      own,
      reverse,
      limit: PAGE_ITEMS,
      cursor,
      skipsUnreached: true,
    };
    const search = this.#calling();
    const page = await held<ItemPage>(search, (reply) => node.indexes.query(query, search.options(), reply));
    if (catalog.ofBucket(table.bucket)?.ttlAttribute !== attribute) return null;
    const calling = this.#calling();
    const outcomes = await Promise.allSettled(
      page.items.map((names) => {
        const write = planWrite(table, { action: "expire", key: keyOfNames(table.key, names), condition });
        return writeItem(calling, write).catch(unlessRenewed);
      }),
    );
    // If deletes have failed, the first failure is logged, and the search continues after them. Otherwise a page of
    // items that cannot be deleted would hide all later ones.
    const failed = outcomes.find((outcome) => outcome.status === "rejected");
    if (failed !== undefined) this.#report(table, failed.reason);
    const written = outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));
    // `undefined` means that the delete's condition failed, as when the item is already gone. In the search for items
    // that their first owner should have deleted (`reverse`), that suggests that another member is deleting them too.
    // This one then does not count the page as progress, and so slows down.
    this.#hasAdvanced ||= written.length > 0 && !(reverse && written.includes(undefined));
    return page.cursor;
  }

  #calling(): Calling {
    const { node, primitives, clock, catalog, timeoutMs } = this.#options;
    const options = (): RequestOptions => ({ via: "node", timeoutMs });
    const sender = { accessKeyId: "", invocationId: undefined, attempt: undefined, operation: "", body: NO_BODY };
    return { node, primitives, clock, catalog, deadlineAtMs: clock.monotonicMs() + timeoutMs, options, ...sender };
  }
}

function unlessRenewed(error: unknown): void {
  if (!(error instanceof DynamoError && error.type === "ConditionalCheckFailedException")) throw error;
}
