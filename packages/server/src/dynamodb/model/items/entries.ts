/**
 * Works out whether an item belongs in a secondary index, and which of its attributes the index holds. It also rejects
 * a write that gives an index's key attribute an invalid value.
 */
import { invalid, itemMismatch } from "../errors.js";
import { project } from "../expressions/project.js";
import type { Index } from "../table.js";
import { checkKeyValue, emptyKeyText, isKeyValue, KEY_BYTES_MAX, type KeySchema } from "../values/keys.js";
import { valueSize } from "../values/size.js";
import { attributeOf, type Item, type KeyValue, typeOf } from "../values/value.js";
import { attributesOf, namesOfKeys } from "./keys.js";
import { attributesIn } from "./outline.js";

const ROLES = ["hash", "range"] as const;

type Source = "put" | "update" | "result";

/**
 * Whether the item belongs in an index: it has all key attributes of that index, with valid values. An item that is
 * older than the index may have an invalid one, which PutItem would now reject, and is then left out.
 */
export function isIndexed(indexKey: KeySchema, item: Item): boolean {
  return ROLES.every((role) =>
    indexKey[role].every(({ name, type }) => {
      const value = attributeOf(item, name);
      return value?.[type] !== undefined && isKeyValue(value, role);
    }),
  );
}

/**
 * Parses those attributes of a stored item that are needed to tell whether it belongs in each of `indexes`
 * ({@link isIndexed}), and to build its entries there ({@link entryOf}): the keys of the table and the indexes, and the
 * attributes that these project by name. That is not enough for the entry of an index that projects ALL.
 */
export function indexedPartOf(tableKey: KeySchema, indexes: readonly Index[], stored: Uint8Array): Item {
  const projected = indexes.flatMap(({ projection }) => projection.attributes);
  return attributesIn(stored, [...namesOfKeys([{ key: tableKey }, ...indexes]), ...projected]);
}

/**
 * The item's entry in a secondary index: the key attributes of the table and the index, and the attributes that the
 * index projects.
 */
export function entryOf(tableKey: KeySchema, { key, projection }: Index, item: Item): Item {
  if (projection.type === "ALL") return item;
  const keyNames = [...attributesOf(tableKey), ...attributesOf(key)].map(({ name }) => name);
  const paths = [...new Set([...keyNames, ...projection.attributes])].map((name) => [name] as const);
  return project(paths, item);
}

/**
 * Throws unless each attribute in `written` that belongs to the key of one of the `indexes` has that key's type, and a
 * valid key value.
 *
 * @param by Chooses the error's wording: "put" for a whole item, "update" for the values in an update expression, and
 * "result" for the item that the update has produced.
 */
export function checkIndexKeys(indexes: readonly Index[], written: Item, by: Source): void {
  for (const index of indexes) {
    for (const role of ROLES) {
      for (const { name, type } of index.key[role]) {
        const value = attributeOf(written, name);
        if (value === undefined) continue;
        if (value[type] === undefined) {
          if (by === "result")
            throw invalid("The update expression attempted to update the secondary index key to unsupported type");
          const types = `Expected: ${type} Actual: ${typeOf(value)}`;
          throw itemMismatch(`Type mismatch for Index Key ${name} ${types} IndexName: ${index.name}`);
        }
        const bytes = valueSize(value);
        if (bytes === 0) throw invalid(emptyText(index.name, name, value, by));
        if (bytes > KEY_BYTES_MAX[role]) {
          const sizes = `Actual Size: ${bytes} bytes Max Size: ${KEY_BYTES_MAX[role]} bytes`;
          throw itemMismatch(`Size limit exceeded for Index Key ${name} ${sizes} IndexName: ${index.name}`);
        }
        checkKeyValue(name, value, role);
      }
    }
  }
}

function emptyText(index: string, name: string, value: KeyValue, by: Source): string {
  const empty = emptyKeyText(value);
  const why =
    by === "put"
      ? `A value specified for a secondary index key is not supported. ${empty} IndexName: ${index}, IndexKey: ${name}`
      : `The update expression attempted to update a secondary index key to a value that is not supported. ${empty}`;
  return `One or more parameter values are not valid. ${why}`;
}
