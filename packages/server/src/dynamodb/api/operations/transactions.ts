/** TransactWriteItems and TransactGetItems. */
import { invalid } from "../../model/errors.js";
import { readExpressions } from "../../model/expressions/read.js";
import { consumedByTable, isMetered, readUnits, unitsOf } from "../../model/items/capacity.js";
import { checkKey, checkKeysAreScalars } from "../../model/items/keys.js";
import { storedSize } from "../../model/items/outline.js";
import { checkItemSize, planWrite, type WriteRequest } from "../../model/items/write.js";
import { TRANSACTION_ACTIONS_MAX } from "../../model/limits.js";
import * as members from "../../model/members.js";
import { list, type Read, readRequest, required, structure, text } from "../../model/shapes.js";
import { readItem } from "../../model/values/read.js";
import { collectionMetricsByTable, rightsToWrite, shownItem, printed } from "../items/answers.js";
import { fetchTogether, planEach, writeTogether } from "../items/together.js";
import type { Context, Operation } from "../operation.js";
import { mapInSteps } from "../steps.js";

const ACTIONS = { min: 1, max: TRANSACTION_ACTIONS_MAX };
const TableName = required(members.tableName);
const Key = required(members.attributeMap);
const SHARED = {
  TableName,
  ConditionExpression: text(),
  ...members.PLACEHOLDER_MEMBERS,
  ReturnValuesOnConditionCheckFailure: members.returnValuesOnConditionCheckFailure,
};

const ACTION = structure({
  ConditionCheck: structure({ Key, ...SHARED, ConditionExpression: required(text()) }),
  Put: structure({ Item: required(members.attributeMap), ...SHARED }),
  Delete: structure({ Key, ...SHARED }),
  Update: structure({ Key, UpdateExpression: required(text()), ...SHARED }),
});
const WRITE = structure({
  ClientRequestToken: text({ min: 1, max: 36 }),
  TransactItems: required(list(ACTION, ACTIONS)),
  ReturnConsumedCapacity: members.returnConsumedCapacity,
  ReturnItemCollectionMetrics: members.returnItemCollectionMetrics,
});

const { ProjectionExpression, ExpressionAttributeNames } = members.PROJECTION_MEMBERS;
const Get = required(structure({ Key, TableName, ProjectionExpression, ExpressionAttributeNames }));
const GET = structure({
  TransactItems: required(list(structure({ Get }), ACTIONS)),
  ReturnConsumedCapacity: members.returnConsumedCapacity,
});

export const transactWriteItems: Operation = async (json, context) => {
  const request = readRequest(WRITE, json);
  const metering = request.ReturnConsumedCapacity;
  const actions = await mapInSteps(context, request.TransactItems, (action) =>
    actionOf(context, action, isMetered(metering)),
  );
  const steps = actions.map(({ name, change }) => {
    const rights = change.action === "check" ? "read" : rightsToWrite(change);
    return { name, table: context.table(name, rights), change };
  });
  const planned = await planEach(context, steps, "first", ({ name, table, change }) => ({
    name,
    write: planWrite(table, change),
  }));
  const writes = planned.map(({ write }) => write);
  const { usages, isReplayed } = await writeTogether(context, writes, request.ClientRequestToken);
  const byTable = actions.map(({ name }, at) => [name, usages[at]] as const);
  return {
    ConsumedCapacity: consumedByTable(metering, byTable, isReplayed ? "ReadCapacityUnits" : "WriteCapacityUnits"),
    ItemCollectionMetrics:
      request.ReturnItemCollectionMetrics === "SIZE" ? collectionMetricsByTable(planned) : undefined,
  };
};

function actionOf(
  { body }: Context,
  action: Read<typeof ACTION>,
  isMetered: boolean,
): { name: string; change: WriteRequest } {
  const { ConditionCheck, Put, Delete, Update } = action;
  const request = Put ?? Update ?? Delete ?? ConditionCheck;
  if (request === undefined)
    throw invalid("Invalid Request: TransactWriteRequest should contain Delete or Put or Update request");
  if (Object.keys(action).length > 1)
    throw invalid("TransactItems can only contain one of Check, Put, Update or Delete");
  const given = readItem("Item" in request ? request.Item : request.Key);
  const { condition, update } = readExpressions(request, Update === undefined ? "condition" : "update");
  if (Put !== undefined) checkItemSize(given, body);
  const options = {
    condition,
    update,
    isMetered,
    showsFailed: request.ReturnValuesOnConditionCheckFailure === "ALL_OLD",
  };
  const name = request.TableName;
  if (Put !== undefined) return { name, change: { action: "put", item: given, ...options } };
  return { name, change: { action: Update ? "update" : Delete ? "delete" : "check", key: given, ...options } };
}

export const transactGetItems: Operation = async (json, context) => {
  const { TransactItems, ReturnConsumedCapacity: metering } = readRequest(GET, json);
  const asked = await mapInSteps(context, TransactItems, ({ Get: get }) => ({
    name: get.TableName,
    key: readItem(get.Key),
    projection: readExpressions(get, "projection").projection,
  }));
  const reads = asked.map((each) => ({ ...each, table: context.table(each.name, "read") }));
  await planEach(context, reads, "first", ({ table, key, projection }) => {
    checkKey(table.key, key);
    checkKeysAreScalars(table, projection);
  });
  const items = await fetchTogether(context, reads);
  const usages = isMetered(metering)
    ? await mapInSteps(
        context,
        asked,
        ({ name }, at) => [name, unitsOf(2 * readUnits(storedSize(items[at]), true))] as const,
      )
    : [];
  return printed({
    // As at Amazon, if the projection leaves nothing of an item, its response has no `Item`. GetItem returns an empty
    // one in that case.
    Responses: await mapInSteps(context, asked, ({ projection }, at) => {
      const Item = shownItem(items[at], projection);
      return Item?.bytes.length === "{}".length ? {} : { Item };
    }),
    ConsumedCapacity: consumedByTable(metering, usages, "ReadCapacityUnits"),
  });
};
