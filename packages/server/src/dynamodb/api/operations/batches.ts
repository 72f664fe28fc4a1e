/**
 * BatchGetItem and BatchWriteItem. All items of a batch are validated first, and one that is invalid rejects the whole
 * request. Then each is read or written by itself, so some may succeed while others are reported as unprocessed.
 */
import { DynamoError, invalid } from "../../model/errors.js";
import type { Projection } from "../../model/expressions/tree.js";
import { checkCombination, readExpressions } from "../../model/expressions/read.js";
import { consumedByTable, isMetered, readUnits, unitsOf, type Usage } from "../../model/items/capacity.js";
import { checkKey, checkKeysAreScalars, keyOf } from "../../model/items/keys.js";
import { storedSize } from "../../model/items/outline.js";
import { checkItemSize, planWrite, type PlannedWrite, type WriteRequest } from "../../model/items/write.js";
import { BATCH_BYTES_MAX, BATCH_KEYS_MAX, BATCH_WRITES_MAX, ITEM_BYTES_MAX } from "../../model/limits.js";
import * as members from "../../model/members.js";
import { boolean, list, map, type Read, readRequest, required, structure } from "../../model/shapes.js";
import type { Table } from "../../model/table.js";
import { readItem, Allowance } from "../../model/values/read.js";
import type { RawJson } from "../../../values/json-pieces.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { collectionMetricsByTable, printed, shownItem } from "../items/answers.js";
import { checkDistinct } from "../items/ids.js";
import { earlierAttemptsMs } from "../items/invocations.js";
import { fetchInTurn, readingOf } from "../items/several.js";
import { writeItem } from "../items/single.js";
import type { Context, Operation } from "../operation.js";
import { mapInSteps, inStep } from "../steps.js";

const BY_TABLE = { min: 1, isTerse: true, keys: members.tableName };
const KEYS = structure({
  Keys: required(list(members.attributeMap, { min: 1, max: BATCH_KEYS_MAX, isTerse: true })),
  ConsistentRead: boolean,
  ...members.PROJECTION_MEMBERS,
});
const GET = structure({
  RequestItems: required(map(KEYS, BY_TABLE)),
  ReturnConsumedCapacity: members.returnConsumedCapacity,
});

const WRITE_REQUEST = structure({
  DeleteRequest: structure({ Key: required(members.attributeMap) }),
  PutRequest: structure({ Item: required(members.attributeMap) }),
});
const WRITE = structure({
  ReturnConsumedCapacity: members.returnConsumedCapacity,
  ReturnItemCollectionMetrics: members.returnItemCollectionMetrics,
  RequestItems: required(map(list(WRITE_REQUEST), { ...BY_TABLE, lengths: { min: 1, max: BATCH_WRITES_MAX } })),
});

const tooMany = (operation: string): DynamoError => invalid(`Too many items requested for the ${operation} call`);

export const batchGetItem: Operation = async (json, context) => {
  const { RequestItems, ReturnConsumedCapacity } = readRequest(GET, json);
  const requests = Object.entries(RequestItems);
  if (requests.reduce((count, [, { Keys }]) => count + Keys.length, 0) > BATCH_KEYS_MAX) throw tooMany("BatchGetItem");
  const asked = await mapInSteps(context, requests, ([name, request]) => {
    const allowance = new Allowance(ITEM_BYTES_MAX);
    const keys = request.Keys.map((key) => readItem(key, allowance));
    return { name, request, keys, projection: readExpressions(request, "projection").projection };
  });
  // The tables' parameters are also validated as if they were one table's, because Amazon rejects a batch in which one
  // table uses `ProjectionExpression` and another the legacy `AttributesToGet`.
  checkCombination(Object.assign({}, ...Object.values(RequestItems)) as Read<typeof KEYS>, "projection");
  const reads = asked.flatMap((ofTable) => {
    const table = context.table(ofTable.name, "read");
    for (const key of ofTable.keys) checkKey(table.key, key);
    checkKeysAreScalars(table, ofTable.projection);
    return ofTable.keys.map((key) => ({ ofTable, table, key }));
  });
  checkDistinct(context, reads);

  const tables = reads.map(({ table }) => table);
  const reading = readingOf(context, tables, BATCH_BYTES_MAX);
  const outcomes = await someOf(
    reads.map((read) => fetchInTurn(context, reading, read, (stored) => shownOf(stored, read.ofTable.projection))),
  );
  const found = new Map(asked.map(({ name }): [string, RawJson[]] => [name, []]));
  const unprocessed = new Map<string, Read<typeof KEYS>>();
  const usages: [string, Usage][] = [];
  let bytes = 0;
  for (const [at, { ofTable, key }] of reads.entries()) {
    const { name, request } = ofTable;
    const outcome = outcomes[at];
    const shown = outcome?.status === "fulfilled" ? outcome.value : undefined;
    bytes += shown?.size ?? 0;
    if (shown === undefined || bytes > BATCH_BYTES_MAX) {
      unprocessed.set(name, { ...request, Keys: [...(unprocessed.get(name)?.Keys ?? []), key] });
      continue;
    }
    if (shown.json !== undefined) found.get(name)?.push(shown.json);
    usages.push([name, unitsOf(readUnits(shown.wholeSize, request.ConsistentRead === true))]);
  }
  return printed({
    Responses: Object.fromEntries(found),
    UnprocessedKeys: Object.fromEntries(unprocessed),
    ConsumedCapacity: consumedByTable(ReturnConsumedCapacity, usages),
  });
};

/**
 * One item's part of the response to a BatchGetItem. `bytes` is the length of its JSON. `size` is its size by Amazon's
 * rules after the projection, which counts toward the response's size limit. `wholeSize` is that size before the
 * projection, from which the consumed capacity is computed.
 */
interface Shown {
  readonly json: RawJson | undefined;
  readonly bytes: number;
  readonly size: number;
  readonly wholeSize: number;
}

function shownOf(stored: Uint8Array | undefined, projection: Projection | undefined): Shown {
  const json = shownItem(stored, projection);
  const wholeSize = storedSize(stored);
  return { json, bytes: json?.bytes.length ?? 0, size: projection ? storedSize(json?.bytes) : wholeSize, wholeSize };
}

export const batchWriteItem: Operation = async (json, context) => {
  const { RequestItems, ReturnConsumedCapacity: metering, ReturnItemCollectionMetrics } = readRequest(WRITE, json);
  const requests = Object.entries(RequestItems).flatMap(([name, all]) => all.map((request) => ({ name, request })));
  if (requests.length > BATCH_WRITES_MAX) throw tooMany("BatchWriteItem");
  const asked = await mapInSteps(context, requests, (each) => ({
    ...each,
    change: changeOf(context, each.request, isMetered(metering)),
  }));
  const writes = await mapInSteps(context, asked, (each) => ({
    ...each,
    write: planned(context.table(each.name, "write"), each.change),
  }));
  checkDistinct(
    context,
    writes.map(({ write }) => write),
  );

  const outcomes = await someOf(writes.map(({ write }) => inStep(context, () => writeItem(context, write))));
  const unprocessed = new Map<string, object[]>();
  const usages: [string, Usage | undefined][] = [];
  for (const [at, { name, request }] of writes.entries()) {
    const outcome = outcomes[at] as (typeof outcomes)[number];
    if (outcome.status === "fulfilled") usages.push([name, outcome.value.usage]);
    // A write that may have taken effect fails the whole batch. If it were reported as unprocessed, the application
    // would send it again as a new call, and it could apply twice. After an error, the SDK retries this same call,
    // which is deduplicated.
    else if (mayHaveRun(context, outcome.reason)) throw outcome.reason;
    else unprocessed.getOrInsert(name, []).push(request);
  }
  return {
    UnprocessedItems: Object.fromEntries(unprocessed),
    ConsumedCapacity: consumedByTable(metering, usages),
    ItemCollectionMetrics: ReturnItemCollectionMetrics === "SIZE" ? collectionMetricsByTable(writes) : undefined,
  };
};

function changeOf(
  { body }: Context,
  { PutRequest, DeleteRequest }: Read<typeof WRITE_REQUEST>,
  isMetered: boolean,
): WriteRequest {
  if (DeleteRequest !== undefined && PutRequest === undefined)
    return { action: "delete", key: readItem(DeleteRequest.Key), isMetered };
  if (PutRequest === undefined || DeleteRequest !== undefined) {
    throw invalid(
      "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes",
    );
  }
  const item = readItem(PutRequest.Item);
  checkItemSize(item, body);
  return { action: "put", item, isMetered };
}

/**
 * Validates and encodes one write of a BatchWriteItem. A put's key attributes are first checked on their own, because
 * in a batch Amazon reports wrong ones with the message that GetItem has for a wrong key, and not with PutItem's.
 */
function planned(table: Table, change: WriteRequest): PlannedWrite {
  if (change.action === "put") checkKey(table.key, keyOf(table.key, change.item));
  return planWrite(table, change);
}

function mayHaveRun(context: Context, error: unknown): boolean {
  if (isTableGone(error)) return false;
  return (error as NodeFailure).problem.effect === "unknown" || earlierAttemptsMs(context) !== undefined;
}

/**
 * Whether a read or write has failed because its table was deleted while the batch ran. Its item is then reported as
 * unprocessed, unless nothing in the batch has succeeded. Failing the batch with this error would imply that the writes
 * to other tables had not happened.
 */
function isTableGone(error: unknown): boolean {
  return error instanceof DynamoError && error.type === "ResourceNotFoundException";
}

/**
 * Waits for all reads or writes of a batch, and returns their outcomes. Two kinds of failure are returned, so that the
 * caller can report their items as unprocessed: a `NodeFailure`, such as a missed quorum, and a deleted table. This
 * throws after any other error, and if no call has succeeded.
 */
async function someOf<T>(calls: readonly Promise<T>[]): Promise<PromiseSettledResult<T>[]> {
  const outcomes = await Promise.allSettled(calls);
  const failed = outcomes.filter((outcome) => outcome.status === "rejected");
  const fatal = failed.find(({ reason }) => !(reason instanceof NodeFailure) && !isTableGone(reason));
  if (fatal !== undefined) throw fatal.reason;
  if (failed.length < calls.length) return outcomes;
  // The thrown error stands for all items. So one with an unknown effect is preferred: it must not say that nothing was
  // written if something may have been.
  const reasons = failed.map(({ reason }) => reason as Error);
  const failures = reasons.filter((reason) => reason instanceof NodeFailure);
  throw failures.find(({ problem }) => problem.effect === "unknown") ?? (reasons[0] as Error);
}
