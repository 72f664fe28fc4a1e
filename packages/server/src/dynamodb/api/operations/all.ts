/** The operations that the API serves. All others get `UnknownOperationException`. */
import { confirmed, type Operation } from "../operation.js";
import { batchGetItem, batchWriteItem } from "./batches.js";
import { deleteItem, getItem, putItem, updateItem } from "./items.js";
import { query, scan } from "./pages.js";
import { describeStream, getRecords, getShardIterator, listStreams } from "./streams.js";
import { batchExecuteStatement, executeStatement, executeTransaction } from "./statements.js";
import * as tables from "./tables.js";
import * as tags from "./tags.js";
import { transactGetItems, transactWriteItems } from "./transactions.js";

/** The operations of DynamoDB itself, whose `X-Amz-Target` begins with `DynamoDB_20120810`. */
export const operations: Readonly<Record<string, Operation>> = {
  CreateTable: tables.createTable,
  DescribeTable: tables.describeTable,
  ListTables: confirmed(tables.listTables),
  UpdateTable: tables.updateTable,
  DeleteTable: tables.deleteTable,
  UpdateTimeToLive: tables.updateTimeToLive,
  DescribeTimeToLive: confirmed(tables.describeTimeToLive),
  DescribeContinuousBackups: confirmed(tables.describeContinuousBackups),
  UpdateContinuousBackups: tables.updateContinuousBackups,
  DescribeLimits: tables.describeLimits,
  DescribeEndpoints: tables.describeEndpoints,
  TagResource: tags.tagResource,
  UntagResource: tags.untagResource,
  ListTagsOfResource: tags.listTagsOfResource,
  GetItem: getItem,
  PutItem: putItem,
  UpdateItem: updateItem,
  DeleteItem: deleteItem,
  Query: query,
  Scan: scan,
  BatchGetItem: batchGetItem,
  BatchWriteItem: batchWriteItem,
  TransactGetItems: transactGetItems,
  TransactWriteItems: transactWriteItems,
  ExecuteStatement: executeStatement,
  BatchExecuteStatement: batchExecuteStatement,
  ExecuteTransaction: executeTransaction,
};

/** The operations of DynamoDB Streams, whose `X-Amz-Target` begins with `DynamoDBStreams_20120810`. */
export const streamOperations: Readonly<Record<string, Operation>> = {
  ListStreams: confirmed(listStreams),
  DescribeStream: describeStream,
  GetShardIterator: getShardIterator,
  GetRecords: getRecords,
};
