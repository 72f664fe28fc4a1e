/** What the core must be told of tables when a node is composed. */
import type { StartOptions } from "@kvorum/core";
import { indexDefinitionsOf } from "../dynamodb/items/index-keys.js";
import { tableFunctions } from "../dynamodb/items/write-function.js";
import { recorderOf } from "../dynamodb/streams/records.js";
import type { Catalogue } from "./catalogue.js";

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
