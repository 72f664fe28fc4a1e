/** What the core must be told of tables when a node is composed. */
import type { KeyFunction, StartOptions } from "@kvorum/core";
import { indexDefinitionsOf } from "../model/items/index-keys.js";
import { MERGE_ITEM, STORE_MERGE } from "../model/items/merge-function.js";
import { WRITE_ITEM } from "../model/items/write-function.js";
import { recorderOf } from "../model/streams/records.js";
import type { Catalogue } from "./catalog.js";
import { CHANGE_TABLE } from "./entry.js";

/** What every member must be able to run, whether it opens the door or not. */
const tableFunctions: readonly KeyFunction[] = [WRITE_ITEM, MERGE_ITEM, STORE_MERGE, CHANGE_TABLE];

export function tableHooks(
  catalogue: Pick<Catalogue, "ofBucket" | "find">,
): Pick<StartOptions, "functions" | "indexesOf" | "recorderOf" | "tables"> {
  return {
    functions: tableFunctions,
    indexesOf: (bucket) => indexDefinitionsOf(catalogue.ofBucket(bucket)),
    recorderOf: (bucket) => recorderOf(catalogue.ofBucket(bucket)),
    tables: {
      tableOf: (bucket) => catalogue.ofBucket(bucket)?.name,
      bucketOf: (table) => catalogue.find(table)?.bucket,
    },
  };
}
