/**
 * Runs DynamoDB's Scan and PutItem for the commands `export` and `import`, which copy a table's items. Their requests
 * come through the REST API, which has already authenticated the caller.
 */
import type { Caller } from "@kvorum/core";
import { parsingBody } from "../model/body.js";
import { DynamoError } from "../model/errors.js";
import { checkKeyIn, keyOf, namesOfKey } from "../model/items/keys.js";
import type { Table } from "../model/table.js";
import { readItem } from "../model/values/read.js";
import type { Item } from "../model/values/value.js";
import type { HttpExchange } from "../../network/http/exchange.js";
import { NodeFailure } from "../../base/node-failure.js";
import { withPauses } from "../../base/pacing.js";
import { contextOf } from "./call.js";
import { type Context, perform, type Served } from "./operation.js";
import { putItem } from "./operations/items.js";
import { scan } from "./operations/pages.js";

interface ScanPage {
  readonly Items: readonly unknown[];
  readonly LastEvaluatedKey?: object;
}

const NO_BODY = new Uint8Array();
const RIGHTS = { Scan: ["read", "list"], PutItem: ["write"] } as const;

export class BulkItems {
  readonly #table: Table;

  /** @throws DynamoError if there is no such table, or the caller lacks the operation's permissions on it */
  constructor(
    readonly served: Served,
    readonly exchange: HttpExchange & { readonly caller: Caller },
    name: string,
    operation: keyof typeof RIGHTS,
  ) {
    this.#table = this.#contextOf(operation).table(name, RIGHTS[operation]);
  }

  async scan(ExclusiveStartKey: unknown): Promise<ScanPage> {
    const request = { TableName: this.#table.name, ConsistentRead: !this.#table.isAvailable, ExclusiveStartKey };
    // If no read quorum can be reached, the Scan of an eventually consistent table normally reads from a single owner.
    // This one fails instead, because that owner may lack acknowledged items, and the export would still look complete.
    const page = await perform(scan, request, Object.assign(this.#contextOf("Scan"), { needsQuorum: true }));
    return (await withPauses(parsingBody(page as Uint8Array))) as ScanPage;
  }

  put(Item: unknown): Promise<unknown> {
    const context = this.#contextOf("PutItem");
    // The write is dropped if its token is no longer valid, or if its client has disconnected. That client may have
    // sent a newer item since, which this one must not replace.
    const obstacle = context.obstacle?.();
    if (obstacle !== undefined) return Promise.reject(new NodeFailure(obstacle));
    return perform(putItem, { TableName: this.#table.name, Item }, context);
  }

  identityOf(item: unknown): string | undefined {
    if (typeof item !== "object" || item === null) return undefined;
    const schema = this.#table.key;
    try {
      // The result only groups the items that have the same primary key, so that an import writes them in order. So
      // only the key is validated here, and `put` validates the whole item later.
      const key = readItem(keyOf(schema, item as Item));
      checkKeyIn(schema, key);
      return JSON.stringify(namesOfKey(schema, key));
    } catch (error) {
      if (error instanceof DynamoError) return undefined;
      throw error;
    }
  }

  /**
   * Creates a new request context for each call of the DynamoDB API. A write's idempotency key is derived from that
   * context, so if two writes of the same item shared one, the second would count as a retry of the first.
   */
  #contextOf(operation: string): Context {
    const sender = { caller: this.exchange.caller, accessKeyId: "", region: "local" };
    return contextOf(this.served, this.exchange, sender, { operation, body: NO_BODY });
  }
}
