/** A table's indexes as the node needs them: for each, the function from a stored item to its place in the index. */
import type { Hashing, IndexDefinition, Sibling } from "@kvorum/core";
import { isGlobal, type Index, type Table } from "../table.js";
import { keyText, type KeySchema } from "../values/keys.js";
import type { Item, KeyValue } from "../values/value.js";
import { isIndexed } from "./entries.js";
import { expiryIndexId, expiryKeyOf } from "./expiry.js";
import { attributesOf } from "./keys.js";
import { merged } from "./merging.js";
import { decodeItem } from "./stored.js";

/** A local index is made with its table and ends with it, so its name is enough. */
export const indexIdOf = (index: Index): string => (isGlobal(index) ? index.id : `local ${index.name}`);

/** Undefined if the index leaves the item out. */
export function indexKeyOf(schema: KeySchema, item: Item): string[] | undefined {
  return isIndexed(schema, item) ? attributesOf(schema).map(({ name }) => keyText(item[name] as KeyValue)) : undefined;
}

const definitions = new WeakMap<Table, readonly IndexDefinition[]>();

export function indexDefinitionsOf(table: Table | undefined): readonly IndexDefinition[] {
  if (table === undefined) return [];
  if (!definitions.has(table)) {
    const own = [...table.localIndexes, ...table.globalIndexes].map(definitionOf);
    definitions.set(table, table.ttlAttribute === undefined ? own : [...own, expiryDefinitionOf(table.ttlAttribute)]);
  }
  return definitions.get(table) ?? [];
}

const mergedOf = (hashing: Hashing, versions: readonly Sibling[]): Uint8Array | undefined =>
  merged(hashing, versions).bytes;

function definitionOf(index: Index): IndexDefinition {
  return { id: indexIdOf(index), keyOf: (stored) => indexKeyOf(index.key, parsedOnce(stored)), mergedOf };
}

function expiryDefinitionOf(attribute: string): IndexDefinition {
  return { id: expiryIndexId(attribute), keyOf: (stored) => expiryKeyOf(attribute, parsedOnce(stored)), mergedOf };
}

let last: { readonly stored: Uint8Array; readonly item: Item } | undefined;

/** All indexes of a table get the same bytes in a row. */
function parsedOnce(stored: Uint8Array): Item {
  if (last?.stored !== stored) last = { stored, item: decodeItem(stored) };
  return last.item;
}
