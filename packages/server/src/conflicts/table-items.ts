/**
 * The support for DynamoDB items in the resolution of conflicts: it decodes an item's stored key for display, and
 * checks that a chosen value is a valid item.
 */
import type { Sibling } from "@kvorum/core";
import { DynamoError } from "../dynamodb/model/errors.js";
import { checkIndexKeys } from "../dynamodb/model/items/entries.js";
import { attributesOf, checkKeyIn, keyOfNames, namesOfKey } from "../dynamodb/model/items/keys.js";
import { canonicalItemBytes } from "../dynamodb/model/items/merging.js";
import { decodeItem, ITEM_TYPE } from "../dynamodb/model/items/stored.js";
import { ITEM_BYTES_MAX } from "../dynamodb/model/limits.js";
import type { Table } from "../dynamodb/model/table.js";
import { equalValues } from "../dynamodb/model/values/compare.js";
import { itemSize } from "../dynamodb/model/values/size.js";
import { attributeOf, type Item } from "../dynamodb/model/values/value.js";
import { type KeyWrite, type Name } from "./node-keys.js";
import { NodeFailure } from "../base/node-failure.js";

export interface TableName {
  readonly name: string;
  /**
   * The value of the item's partition key as an SDK writes it, and in `sort` that of its sort key. People need these,
   * because the names under which numeric and binary keys are stored are not readable.
   */
  readonly key: string;
  readonly sort?: string | undefined;
}

/**
 * Turns the encoded key and sort key under which an item of a DynamoDB table is stored into what people know it by: the
 * table's name and the values of its key attributes. Undefined if `table` is, or if the encoded names do not fit the
 * table's key types.
 */
export function tableNameOf(table: Table | undefined, { key, sort = "" }: Omit<Name, "bucket">): TableName | undefined {
  if (table === undefined) return undefined;
  try {
    const values = keyOfNames(table.key, { key, sort });
    const [hash = "", range] = attributesOf(table.key).map(({ name, type }) => values[name]?.[type]);
    return { name: table.name, key: hash, sort: range };
  } catch (error) {
    if (error instanceof DynamoError) return undefined;
    throw error;
  }
}

/**
 * Checks that the value which resolves a conflict in a DynamoDB table is a valid item with an unchanged key, and
 * returns the write in the form that the table stores (I407). A delete is always accepted. `shown` are the versions
 * being resolved. An attribute value that one of them already has need not fit the key type of an index, because it may
 * have been written before that index was created.
 * @throws NodeFailure if the value is no valid item of this table, or has another key
 */
export function asItemWrite(table: Table, name: Name, write: KeyWrite, shown: readonly Sibling[]): KeyWrite {
  if (write.value === undefined) return { ...write, isOfTable: true };
  const refusal = (why: string): NodeFailure =>
    new NodeFailure({
      code: "bad-parameter",
      detail: `this is not an item of the table ${table.name}: ${why}`,
      effect: "none",
    });
  let value: Uint8Array;
  try {
    value = canonicalItemBytes(write.value);
    checkKeyIn(table.key, decodeItem(value));
    checkIndexKeys([...table.localIndexes, ...table.globalIndexes], newIn(decodeItem(value), shown), "put");
  } catch (error) {
    throw refusal(reasonOf(error));
  }
  const item = decodeItem(value);
  const { key, sort } = namesOfKey(table.key, item);
  if (key !== name.key || sort !== name.sort) throw refusal("its key attributes can't be changed");
  if (itemSize(item) > ITEM_BYTES_MAX) throw refusal(`an item has at most ${ITEM_BYTES_MAX} bytes`);
  // A `ttlSeconds` of 0 keeps the bucket's TTL from applying, because a table's item expires only by the table's TTL
  // attribute.
  return { value, contentType: ITEM_TYPE, context: write.context, ttlSeconds: 0, isOfTable: true };
}

/**
 * Says why this JSON is not a valid DynamoDB item, by the rules that hold in every table. Undefined if it is valid. The
 * item's key and size are not checked. An attribute that is an empty set passes, because it is dropped when the
 * resolution of a conflict is written.
 */
export function attributesProblem(json: string): string | undefined {
  try {
    canonicalItemBytes(Buffer.from(json));
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}

function reasonOf(error: unknown): string {
  // The message of a SerializationException imitates Amazon's, which speaks of its parser's tokens and does not help a
  // person. An example is shown instead.
  const isOfContent = error instanceof DynamoError && error.type !== "SerializationException";
  return isOfContent ? error.message : 'items are JSON such as {"name":{"S":"Ada"},"age":{"N":"36"}}';
}

/**
 * The attributes of `item`, which resolves a conflict, whose values none of the conflicting `versions` has. Only these
 * are checked against the key types of the table's indexes, because an existing value may be older than an index whose
 * key type it does not fit.
 */
function newIn(item: Item, versions: readonly Sibling[]): Item {
  const known = versions.filter(({ deleted }) => !deleted).map(({ value }) => decodeItem(value));
  const isNew = (name: string): boolean => !known.some((each) => equalValues(attributeOf(each, name), item[name]));
  return Object.fromEntries(Object.entries(item).filter(([name]) => isNew(name)));
}
