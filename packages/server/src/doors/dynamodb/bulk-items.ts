/** Scan and PutItem for `import` and `export`. Their requests come through the REST door, which has checked the token. */
import type { Caller } from "@kvorum/core";
import { textOf } from "../../dynamodb/items/stored.js";
import type { HttpExchange } from "../../http/exchange.js";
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
  readonly #name: string;
  readonly #isAvailable: boolean;

  /** @throws DynamoError if there is no such table, or the caller lacks the operation's rights on it */
  constructor(
    readonly served: Served,
    readonly exchange: HttpExchange & { readonly caller: Caller },
    name: string,
    operation: keyof typeof RIGHTS,
  ) {
    ({ name: this.#name, isAvailable: this.#isAvailable } = this.#contextOf(operation).table(name, RIGHTS[operation]));
  }

  async scan(ExclusiveStartKey: unknown): Promise<ScanPage> {
    const request = { TableName: this.#name, ConsistentRead: !this.#isAvailable, ExclusiveStartKey };
    const page = await perform(scan, request, this.#contextOf("Scan"));
    return (page instanceof Uint8Array ? JSON.parse(textOf(page)) : page) as ScanPage;
  }

  put(Item: unknown): Promise<unknown> {
    return perform(putItem, { TableName: this.#name, Item }, this.#contextOf("PutItem"));
  }

  /** Each write needs a context of its own, which names it. */
  #contextOf(operation: string): Context {
    const sender = { caller: this.exchange.caller, accessKeyId: "", region: "local" };
    return contextOf(this.served, this.exchange, sender, { operation, body: NO_BODY });
  }
}
