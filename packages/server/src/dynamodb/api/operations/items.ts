/** GetItem, PutItem, UpdateItem and DeleteItem. */
import { invalid } from "../../model/errors.js";
import { readExpressions } from "../../model/expressions/read.js";
import { consumedCapacity, isMetered, readUnits, unitsOf } from "../../model/items/capacity.js";
import { checkKey, checkKeysAreScalars } from "../../model/items/keys.js";
import { storedSize } from "../../model/items/outline.js";
import { checkItemSize, planWrite, type WriteRequest } from "../../model/items/write.js";
import * as members from "../../model/members.js";
import { boolean, readRequest, required, structure, type Structure } from "../../model/shapes.js";
import { readItem } from "../../model/values/read.js";
import { collectionMetrics, rightsToWrite, shownItem, printed } from "../items/answers.js";
import { fetchItem, writeItem } from "../items/single.js";
import type { Context, Operation } from "../operation.js";
import { isLarge, pause } from "../steps.js";

const TABLE = { ReturnConsumedCapacity: members.returnConsumedCapacity, TableName: required(members.tableName) };
const Key = required(members.attributeMap);
const RETURNS = {
  ReturnValues: members.returnValues,
  ReturnItemCollectionMetrics: members.returnItemCollectionMetrics,
  ReturnValuesOnConditionCheckFailure: members.returnValuesOnConditionCheckFailure,
};

const GET = structure({ ...TABLE, Key, ConsistentRead: boolean, ...members.PROJECTION_MEMBERS });
const PUT = structure({ ...TABLE, Item: required(members.attributeMap), ...members.CONDITION_MEMBERS, ...RETURNS });
const UPDATE = structure({ ...TABLE, ...RETURNS, Key, ...members.UPDATE_MEMBERS });
const DELETE = structure({ ...TABLE, ...RETURNS, Key, ...members.CONDITION_MEMBERS });

const ITEM_START = Buffer.from('{"Item":');
const ITEM_END = Buffer.from("}");
const NO_MEMBERS = Buffer.from("{}");

/**
 * The operation GetItem. Every read of a strongly consistent table is linearizable, and an eventually consistent table
 * is read in the same way with or without `ConsistentRead`. So that flag changes only the capacity units that are
 * reported.
 */
export const getItem: Operation = async (json, context) => {
  const request = readRequest(GET, json);
  const key = readItem(request.Key);
  const { projection } = readExpressions(request, "projection");
  const table = context.table(request.TableName, "read");
  checkKey(table.key, key);
  checkKeysAreScalars(table, projection);
  const stored = await fetchItem(context, table, key);
  const metering = request.ReturnConsumedCapacity;
  if (stored !== undefined && projection === undefined && !isMetered(metering)) {
    return Buffer.concat([ITEM_START, stored, ITEM_END]);
  }
  const usage = isMetered(metering)
    ? unitsOf(readUnits(storedSize(stored), request.ConsistentRead === true))
    : undefined;
  return printed({
    Item: shownItem(stored, projection),
    ConsumedCapacity: usage && consumedCapacity(metering, request.TableName, usage),
  });
};

export const putItem: Operation = async (json, context) => {
  const request = readRequest(PUT, json);
  const item = readItem(request.Item);
  checkReturnsOld(request);
  checkItemSize(item, context.body);
  return write(context, request, { action: "put", item, condition: readExpressions(request, "condition").condition });
};

export const updateItem: Operation = async (json, context) => {
  const request = readRequest(UPDATE, json);
  const key = readItem(request.Key);
  if (isLarge(context)) await pause(context);
  const { condition, update } = readExpressions(request, "update");
  return write(context, request, { action: "update", key, condition, update });
};

export const deleteItem: Operation = async (json, context) => {
  const request = readRequest(DELETE, json);
  const key = readItem(request.Key);
  checkReturnsOld(request);
  return write(context, request, { action: "delete", key, condition: readExpressions(request, "condition").condition });
};

type Shared = Structure<typeof TABLE & typeof RETURNS>;

function checkReturnsOld({ ReturnValues = "NONE" }: Shared): void {
  if (ReturnValues !== "NONE" && ReturnValues !== "ALL_OLD") throw invalid("ReturnValues can only be ALL_OLD or NONE");
}

async function write(context: Context, request: Shared, change: WriteRequest): Promise<object> {
  const { TableName, ReturnConsumedCapacity: metering, ReturnValues: returns } = request;
  const showsFailed = request.ReturnValuesOnConditionCheckFailure === "ALL_OLD" || undefined;
  const options = { returns, showsFailed, isMetered: isMetered(metering) || undefined };
  if (isLarge(context)) await pause(context);
  const planned = planWrite(context.table(TableName, rightsToWrite(options)), Object.assign(change, options));
  if (isLarge(context)) await pause(context);
  const { attributes, usage } = await writeItem(context, planned);
  const metrics = request.ReturnItemCollectionMetrics === "SIZE" ? collectionMetrics(planned) : undefined;
  if ((attributes ?? usage ?? metrics) === undefined) return NO_MEMBERS;
  return printed({
    Attributes: shownItem(attributes),
    ConsumedCapacity: usage && consumedCapacity(metering, TableName, usage),
    ItemCollectionMetrics: metrics,
  });
}
