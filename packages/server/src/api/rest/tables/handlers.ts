/**
 * The REST routes for DynamoDB tables. They tell the bucket and key under which an item is stored, read and write items
 * for `kvorum export` and `kvorum import`, and recreate a table for `kvorum restore`. They share their code with the
 * DynamoDB API's operations, but take an ordinary token, and that API's port need not be open.
 */
import { bucketRights, fail, ok, refusalTexts, type FailureCode, type Outcome, type Right } from "@kvorum/core";
import { DynamoError } from "../../../dynamodb/model/errors.js";
import { namesOfTyped } from "../../../dynamodb/model/items/keys.js";
import type { Table } from "../../../dynamodb/model/table.js";
import { ITEMS_EXTENT } from "../../../dynamodb/model/body.js";
import { paced, withPauses } from "../../../base/pacing.js";
import { readBody } from "../../../network/http/body.js";
import { eachOf } from "../../../conflicts/at-once.js";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Exchange, RestoredTable, TableItems } from "../exchange.js";
import { checkDocument, parsing, USUAL_EXTENT } from "../json-body.js";
import { UnconfirmedRefusal, ProblemError } from "../problem.js";
import { decodeSegment, type Target } from "../target.js";
import { tableDocuments } from "./schemas.js";

const PATH = "/v1/tables/:name/items";
/**
 * The size limit for the JSON with a DynamoDB table's definition. It is enough for the maximum number of tags and
 * indexes, with the longest names.
 */
const DEFINITION_BYTES_MAX = 512 * 1024;

// These routes declare only `needs: "token"`, which admits any valid credential except a grant. Their handlers check
// the permissions on the table. The common check in enter.ts cannot do that, because it accepts only a valid bucket
// name, and a table's name may be longer.
/**
 * Responds with the bucket that stores a DynamoDB table and, if the query names an item, with its key in that bucket. A
 * denial here is not written to the audit log, because it is routine: the command line calls this route for names that
 * a user types, to find out whether they mean a table or a bucket.
 */
export function find(exchange: Exchange, target: Target): void {
  const { query } = target;
  const name = nameOf(target);
  if (!bucketRights.some((right) => exchange.caller.may(right, name)))
    throw new ProblemError("forbidden", refusalTexts.forbidden);
  const table = exchange.api.tables?.catalog.find(name);
  if (table === undefined) throw noTable(name);
  exchange.json(200, { name, bucket: table.bucket, ...storedNames(table, query.get("key"), query.get("sort")) });
}

function storedNames(table: Table, key: string | undefined, sort: string | undefined): object {
  if (key === undefined && sort === undefined) return {};
  if (key === undefined) throw new ProblemError("bad-parameter", "sort needs key");
  try {
    return namesOfTyped(table.key, { key, sort });
  } catch (error) {
    throw asProblem(error);
  }
}

export function listItems(exchange: Exchange, target: Target): void {
  const cursor = target.query.get("cursor");
  const table = tableOf(exchange, target, "Scan");
  const after = cursor ? keyIn(cursor) : undefined;
  answer(exchange, async () => {
    const { Items: items, LastEvaluatedKey: last } = await table.scan(after);
    return { items, cursor: last === undefined ? null : Buffer.from(JSON.stringify(last)).toString("base64url") };
  });
}

export function putItems(exchange: Exchange, target: Target): void {
  const { batchBytesMax, batchOperationsAtOnce } = exchange.api.limits;
  const table = tableOf(exchange, target, "PutItem");
  readBody(exchange, batchBytesMax, (body) => {
    answer(exchange, async () => {
      const { items } = checkDocument(tableDocuments.TableItems, await parsedItems(body));
      return { refused: await putAll(table, items, batchOperationsAtOnce) };
    });
  });
}

/**
 * Parses a body with a DynamoDB table's items or definition. It allows much deeper nesting than DynamoDB does, so that
 * an item that is nested somewhat too deeply is rejected on its own later, and does not fail the whole request.
 */
function parsedItems(body: Uint8Array): Promise<unknown> {
  return withPauses(parsing(body, { ...ITEMS_EXTENT, levels: 2 * USUAL_EXTENT.levels }));
}

export function getDefinition(exchange: Exchange, target: Target): void {
  const table = restoredOf(exchange, target, "read");
  answer(exchange, () => table.describe());
}

export function putDefinition(exchange: Exchange, target: Target): void {
  const table = restoredOf(exchange, target, "configure");
  readBody(exchange, DEFINITION_BYTES_MAX, (body) => {
    answer(exchange, async () => table.define(checkDocument(tableDocuments.TableDefinition, await parsedItems(body))));
  });
}

export function drop(exchange: Exchange, target: Target): void {
  const table = restoredOf(exchange, target, "configure");
  answer(exchange, () => table.drop().then(() => ({ deleted: true })));
}

export function restoreItems(exchange: Exchange, target: Target): void {
  const { batchBytesMax, batchOperationsAtOnce } = exchange.api.limits;
  const table = restoredOf(exchange, target, "write");
  // The result is not needed: this call only rejects an unknown table, or a caller who may not write to it, before the
  // body is read.
  tableOf(exchange, target, "PutItem");
  readBody(exchange, batchBytesMax, (body) => {
    answer(exchange, async () => {
      const { writes, ifAbsent = false } = checkDocument(tableDocuments.TableWrites, await parsedItems(body));
      const put = (write: (typeof writes)[number]): Promise<object> =>
        "versions" in write ? table.put(write.versions, ifAbsent) : table.delete(write.delete);
      return { refused: await putAll({ put, identityOf: () => undefined }, writes, batchOperationsAtOnce) };
    });
  });
}

/**
 * The DynamoDB table that the path names, with the operations that `kvorum restore` runs on it. A caller without the
 * permission `right` is rejected before the body is read. The operation itself may need further permissions.
 */
function restoredOf(exchange: Exchange, target: Target, right: Right): RestoredTable {
  exchange.needs(right, nameOf(target), "/v1/tables/:name");
  const { tables } = exchange.api;
  if (tables === undefined) throw noTable(nameOf(target));
  return tables.restored(exchange, nameOf(target));
}

interface Writer<Item> extends Pick<TableItems, "identityOf"> {
  put(item: Item): Promise<unknown>;
}

interface Refused {
  readonly index: number;
  readonly reason: string;
}

/**
 * Stores the items of a DynamoDB table, and returns those that were rejected as invalid. Any other error fails the
 * whole request. Its `effect` becomes `unknown` if any item may have been stored, so that the client does not conclude
 * that nothing was written.
 */
async function putAll<Item>(table: Writer<Item>, items: readonly Item[], atOnce: number): Promise<Refused[]> {
  const refused: Refused[] = [];
  let mayHaveStored = false;
  const putInOrder = async (indexes: readonly number[]): Promise<void> => {
    for (const index of indexes) {
      try {
        await paced(() => table.put(items[index] as Item));
        mayHaveStored = true;
      } catch (error) {
        mayHaveStored ||= error instanceof NodeFailure && error.problem.effect === "unknown";
        if (problemNameOf(error) !== "bad-parameter") throw error;
        refused.push({ index, reason: (error as DynamoError).message });
      }
    }
  };
  try {
    await eachOf(indexesByKey(table, items), putInOrder, atOnce);
  } catch (error) {
    throw mayHaveStored ? withUnknownEffect(error) : error;
  }
  return refused.sort((a, b) => a.index - b.index);
}

/**
 * Groups the items' indexes by primary key. Items with the same key must be written in order, or an earlier one that is
 * delayed could overwrite a later one.
 */
function indexesByKey(table: Pick<TableItems, "identityOf">, items: readonly unknown[]): number[][] {
  const groups = new Map<string | number, number[]>();
  items.forEach((item, index) => {
    const identity = table.identityOf(item) ?? index;
    const group = groups.get(identity);
    if (group === undefined) groups.set(identity, [index]);
    else group.push(index);
  });
  return [...groups.values()];
}

function withUnknownEffect(error: unknown): unknown {
  if (error instanceof NodeFailure) return new NodeFailure({ ...error.problem, effect: "unknown" });
  const code = problemNameOf(error);
  return code === undefined ? error : new NodeFailure(fail(code, (error as DynamoError).message, "unknown").failure);
}

function tableOf(exchange: Exchange, target: Target, operation: "Scan" | "PutItem"): TableItems {
  const name = nameOf(target);
  try {
    const table = exchange.api.tables?.open(exchange, name, operation);
    if (table !== undefined) return table;
  } catch (error) {
    if (problemNameOf(error) !== "not-found") throw asProblem(error);
  }
  throw noTable(name);
}

function nameOf({ path }: Target): string {
  return decodeSegment(path[PATH.split("/").indexOf(":name")] ?? "", "the table's name");
}

function noTable(name: string): ProblemError {
  return new UnconfirmedRefusal(
    "not-found",
    `there is no table ${name}; create it with CreateTable in the DynamoDB API`,
  );
}

function keyIn(cursor: string): unknown {
  try {
    return JSON.parse(Buffer.from(cursor, "base64url").toString());
  } catch {
    throw new ProblemError("bad-parameter", "the cursor is not one that a page of this table has given");
  }
}

function answer(exchange: Exchange, work: () => Promise<object>): void {
  const failed = (error: unknown): Outcome<never> => {
    if (!(error instanceof NodeFailure)) throw asProblem(error);
    // The advice to lower `r` or `w` is removed from the message, because these routes take no quorum parameters.
    const detail = error.problem.detail.replace(/, or ask for fewer with [rw]$/, "");
    return { ok: false, failure: { ...error.problem, detail } };
  };
  exchange.ask<object>(
    (reply) =>
      void work()
        .then(ok, failed)
        .then(reply, (error: unknown) => exchange.caught(error)),
    (document) => exchange.json(200, document),
  );
}

function problemNameOf(error: unknown): FailureCode | undefined {
  if (!(error instanceof DynamoError)) return undefined;
  if (error.type === "AccessDeniedException") return "forbidden";
  if (error.type === "ResourceNotFoundException") return "not-found";
  if (error.type === "ResourceInUseException") return "kind-fixed";
  const isRefusal = ["ValidationException", "SerializationException", "LimitExceededException"].includes(error.type);
  return isRefusal ? "bad-parameter" : "overloaded";
}

function asProblem(error: unknown): unknown {
  const name = problemNameOf(error);
  return name === undefined ? error : new ProblemError(name, (error as DynamoError).message);
}
