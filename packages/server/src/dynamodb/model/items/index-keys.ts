/**
 * Turns a table's secondary indexes, and the hidden one for its TTL attribute, into the definitions from which the node
 * builds them. Each has a function that computes a stored item's key in that index.
 */
import { mergedOnce, type IndexDefinition, type IndexedValue, type Primitives, type Sibling } from "@kvorum/core";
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

/**
 * The ID under which the node stores an index. For a local index the name is enough, because it is created and deleted
 * with its table, so no other can reuse the name.
 */
export const indexIdOf = (index: Index): string => (isGlobal(index) ? index.id : `local ${index.name}`);

/**
 * The item's key in an index: one text for each key attribute, encoded so that the texts sort like the values.
 * Undefined if the index leaves the item out.
 */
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

/**
 * A cache of the last stored item that was parsed for a table's indexes, with the attributes that their keys need. The
 * node asks each index of a table in turn for its key, and passes the same bytes, so they are parsed only once.
 */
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
  const mergedOf = (primitives: Primitives, versions: readonly Sibling[]): IndexedValue | undefined => {
    if (!mayMove(versions, changing)) return undefined;
    const value = mergedOnce(primitives, "item for an index", { versions }, () => merged(primitives, versions).bytes);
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

/**
 * Whether merging an item's concurrent versions may give it an index key that none of them has, so that the merged item
 * must be indexed too. `names` are the indexed attributes, apart from the table's own key. It may if the versions
 * differ in one of those, or if one is a number: two equal numbers may be concurrent increments, which the merge adds
 * up.
 */
function mayMove(versions: readonly Sibling[], names: readonly string[]): boolean {
  const items = versions.filter(({ deleted }) => !deleted).map(({ value }) => attributesIn(value, names));
  return names.some((name) => {
    const [first, ...others] = items.map((item) => attributeOf(item, name));
    return first?.N !== undefined || others.some((other) => !equalValues(first, other));
  });
}
