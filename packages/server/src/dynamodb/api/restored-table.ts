/**
 * The server's side of `kvorum restore --table`: describes, defines or deletes one DynamoDB table, and writes its
 * items. The requests come through the REST API, which has checked their token.
 */
import { randomUUID } from "node:crypto";
import { WRITE_SIBLINGS, type Caller, type GivenVersion } from "@kvorum/core";
import { UnconfirmedRefusal, DynamoError, invalid, noSuchTable } from "../model/errors.js";
import { namesOfKey } from "../model/items/keys.js";
import { ITEM_TYPE } from "../model/items/stored.js";
import { planWrite, type PlannedWrite } from "../model/items/write.js";
import type { Table } from "../model/table.js";
import { definitionOf, tableWith, type TableDefinition } from "../model/tables/definition.js";
import { readItem } from "../model/values/read.js";
import type { HttpExchange } from "../../network/http/exchange.js";
import { NodeFailure } from "../../base/node-failure.js";
import { contextOf } from "./call.js";
import { held } from "./items/holding.js";
import { itemId } from "./items/ids.js";
import { operationName } from "./items/invocations.js";
import { fetchItem, writeItem } from "./items/single.js";
import { perform, type Context, type Served } from "./operation.js";
import { deleteItem } from "./operations/items.js";
import { change, deleteTable, refuseFurtherTable } from "./operations/tables.js";

interface ItemVersion {
  readonly item: unknown;
  /**
   * The version's clock and change record, as an export encodes them, in base64 (design/formats/history.md). With
   * these, restored siblings merge as their originals did.
   */
  readonly history?: string | undefined;
}

const NO_BODY = new Uint8Array();

/**
 * The operations with which `kvorum restore --table` brings back one DynamoDB table. Each method throws a DynamoError
 * if the caller lacks its permissions on the table.
 */
export class RestoredTable {
  constructor(
    readonly served: Served,
    readonly exchange: HttpExchange & { readonly caller: Caller },
    readonly name: string,
  ) {}

  describe(): Promise<object> {
    return this.#perform("DescribeTable", async (context) => {
      const { table, tags } = await context.registry.read(context.allowed(this.name, "read"), context);
      if (table === undefined) throw new UnconfirmedRefusal(noSuchTable());
      const building = table.globalIndexes.filter(({ status }) => status === "CREATING").map(({ name }) => name);
      return { bucket: table.bucket, definition: definitionOf(table, tags), building };
    });
  }

  define(definition: TableDefinition): Promise<object> {
    return this.#perform("UpdateTable", async (context) => {
      const name = context.allowed(this.name, "configure");
      const { table } = await change(context, name, ({ table: before }) => {
        if (before === undefined) refuseFurtherTable(context);
        return tableWith(name, before, definition, { nowMs: context.clock.wallMs(), unique: randomUUID() });
      });
      return { bucket: table.bucket };
    });
  }

  drop(): Promise<object> {
    return this.#perform("DeleteTable", (context) => deleteTable({ TableName: this.name }, context));
  }

  delete(Key: unknown): Promise<object> {
    return this.#perform("DeleteItem", (context) => deleteItem({ TableName: this.name, Key }, context));
  }

  /**
   * Stores an item. Several versions become siblings, which only an eventually consistent table allows. With
   * `ifAbsent`, an existing item is left as it is. An eventually consistent table allows no conditions, so there a read
   * before the write checks that, and may miss a concurrent write.
   */
  put(versions: readonly ItemVersion[], ifAbsent: boolean): Promise<object> {
    return this.#perform("PutItem", async (context) => {
      const table = context.table(this.name, "write");
      const writes = versions.map(({ item }) => plannedPut(table, item, ifAbsent && !table.isAvailable));
      const [first] = writes as [PlannedWrite];
      if (ifAbsent && table.isAvailable && (await fetchItem(context, table, first.key)) !== undefined) return {};
      if (writes.length > 1) await writeSiblings(context, writes, versions);
      else await writeItem(context, first).catch(unlessPresent);
      return {};
    });
  }

  /**
   * Runs `work` as a DynamoDB operation, with a request context of its own. A write's idempotency key is derived from
   * that context, so two writes that shared one would count as retries of each other.
   */
  async #perform(operation: string, work: (context: Context) => Promise<object>): Promise<object> {
    const sender = { caller: this.exchange.caller, accessKeyId: "", region: "local" };
    const context = contextOf(this.served, this.exchange, sender, { operation, body: NO_BODY });
    // The operation is dropped if its token is no longer valid, or if its client has disconnected. A client that has
    // disconnected may have sent newer writes on another connection, which this one must not replace.
    const obstacle = context.obstacle?.();
    if (obstacle !== undefined) throw new NodeFailure(obstacle);
    return await perform(() => work(context), undefined, context);
  }
}

/**
 * Plans the put of a restored item without checking it against the indexes. The item may be older than an index whose
 * key type it does not fit, and PutItem would reject it.
 */
function plannedPut(table: Table, item: unknown, ifAbsent: boolean): PlannedWrite {
  const operands = table.key.hash.map(({ name }) => ({ path: [name] as const }));
  const condition = ifAbsent ? ({ op: "attribute_not_exists", operands } as const) : undefined;
  const unindexed = { ...table, localIndexes: [], globalIndexes: [] };
  return { ...planWrite(unindexed, { action: "put", item: readItem(item as object), condition }), table };
}

function unlessPresent(error: unknown): void {
  if (!(error instanceof DynamoError && error.type === "ConditionalCheckFailedException")) throw error;
}

async function writeSiblings(
  context: Context,
  writes: readonly PlannedWrite[],
  given: readonly ItemVersion[],
): Promise<void> {
  const [{ table, key }] = writes as [PlannedWrite];
  if (!table.isAvailable) throw invalid("Only an available table has several versions of an item");
  if (new Set(writes.map((write) => JSON.stringify(namesOfKey(table.key, write.key)))).size > 1)
    throw invalid("The versions of an item must have the same key");
  const versions: readonly GivenVersion[] = writes.map(({ given: value }, at) => {
    const history = given[at]?.history;
    return {
      value,
      contentType: ITEM_TYPE,
      history: history === undefined ? undefined : Buffer.from(history, "base64"),
    };
  });
  const { node } = context;
  const argument = { versions, keepsOthers: false };
  const operation = { function: WRITE_SIBLINGS, argument, name: operationName(context, 0) };
  const id = itemId(context, table, key);
  await held(context, (reply) =>
    node.functions.run(node.request(id, context.options("write")), operation, undefined, reply),
  );
}
