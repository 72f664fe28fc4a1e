/** A table's indexes as the node needs them: for each, the function from a stored item to its place in the index. */
import type { Hashing, IndexDefinition, IndexedValue, Sibling } from "@kvorum/core";
import { remembered } from "../remembered.js";
import { isGlobal, type Index, type Table } from "../table.js";
import { equalValues } from "../values/compare.js";
import { keyText, type KeySchema } from "../values/keys.js";
import { attributeOf, type Item, type KeyValue } from "../values/value.js";
import { isIndexed } from "./entries.js";
import { expiryIndexId, expiryKeyOf } from "./expiry.js";
import { namesOfKeys } from "./keys.js";
import { merged } from "./merging.js";
import { attributeReader, attributesIn } from "./outline.js";
import { ITEM_TYPE } from "./stored.js";

/** A local index is made with its table and ends with it, so its name is enough. */
export const indexIdOf = (index: Index): string => (isGlobal(index) ? index.id : `local ${index.name}`);

/** Undefined if the index leaves the item out. */
export function indexKeyOf(schema: KeySchema, item: Item): string[] | undefined {
  if (!isIndexed(schema, item)) return undefined;
  const parts: string[] = [];
  for (const { name } of schema.hash) parts.push(keyText(item[name] as KeyValue));
  for (const { name } of schema.range) parts.push(keyText(item[name] as KeyValue));
  return parts;
}

export const indexDefinitionsOf = (table: Table | undefined): readonly IndexDefinition[] =>
  table === undefined ? [] : definitionsOf(table);

const listOf = <Key>(indexKey: Key | undefined): Key[] => (indexKey === undefined ? [] : [indexKey]);

/** All indexes of a table get the same bytes in a row. */
let last: { readonly table: Table; readonly stored: Uint8Array; readonly item: Item } | undefined;

const definitionsOf = remembered((table: Table): IndexDefinition[] => {
  const { ttlAttribute } = table;
  const indexes = [...table.localIndexes, ...table.globalIndexes];
  const names = [...new Set(namesOfKeys(indexes).concat(ttlAttribute ?? []))];
  const read = attributeReader(names);
  const keysIn = (stored: Uint8Array): Item => {
    if (last?.stored !== stored || last.table !== table) last = { table, stored, item: read(stored) };
    return last.item;
  };
  const changing = names.filter((name) => !namesOfKeys([table]).includes(name));
  const mergedOf = (hashing: Hashing, versions: readonly Sibling[]): IndexedValue | undefined => {
    const value = mayMove(versions, changing) ? merged(hashing, versions).bytes : undefined;
    return value && { value, contentType: ITEM_TYPE };
  };
  const own = indexes.map((index): IndexDefinition => ({
    id: indexIdOf(index),
    isHidden: isGlobal(index) && index.status === "CREATING",
    keysOf: ({ value }) => listOf(indexKeyOf(index.key, keysIn(value))),
    mergedOf,
  }));
  if (ttlAttribute === undefined) return own;
  return [
    ...own,
    {
      id: expiryIndexId(ttlAttribute),
      isHidden: true,
      keysOf: ({ value }) => listOf(expiryKeyOf(ttlAttribute, keysIn(value))),
      mergedOf,
    },
  ];
});

/** Whether the merge can have a place in an index that no version has. Equal numbers can add up to another. */
function mayMove(versions: readonly Sibling[], names: readonly string[]): boolean {
  const items = versions.filter(({ deleted }) => !deleted).map(({ value }) => attributesIn(value, names));
  return names.some((name) => {
    const [first, ...others] = items.map((item) => attributeOf(item, name));
    return first?.N !== undefined || others.some((other) => !equalValues(first, other));
  });
}
