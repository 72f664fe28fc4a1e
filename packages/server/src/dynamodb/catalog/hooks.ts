/**
 * What the core needs from the DynamoDB API when a node is built: the functions that write items and tables, each
 * bucket's indexes and stream, and which bucket holds which table.
 */
import type { KeyFunction, StartOptions } from "@kvorum/core";
import { indexDefinitionsOf } from "../model/items/index-keys.js";
import { MERGE_ITEM, STORE_MERGE } from "../model/items/merge-function.js";
import { WRITE_ITEM } from "../model/items/write-function.js";
import { recorderOf } from "../model/streams/records.js";
import type { Catalog } from "./catalog.js";
import { CHANGE_TABLE } from "./entry.js";

/**
 * The functions that write items, store an item's merge, and change a table's definition. They run at an owner of the
 * key, so every member must have them, even one that does not serve the DynamoDB API.
 */
const tableFunctions: readonly KeyFunction[] = [WRITE_ITEM, MERGE_ITEM, STORE_MERGE, CHANGE_TABLE];

export function tableHooks(
  catalog: Pick<Catalog, "ofBucket" | "find">,
): Pick<StartOptions, "functions" | "indexesOf" | "recorderOf" | "tables"> {
  return {
    functions: tableFunctions,
    indexesOf: (bucket) => indexDefinitionsOf(catalog.ofBucket(bucket)),
    recorderOf: (bucket) => recorderOf(catalog.ofBucket(bucket)),
    tables: {
      tableOf: (bucket) => catalog.ofBucket(bucket)?.name,
      bucketOf: (table) => catalog.find(table)?.bucket,
    },
  };
}
