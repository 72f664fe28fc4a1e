/** `ExclusiveStartKey`: the key after which a page begins. An item with that key need not exist. */
import { invalid, rewording } from "../errors.js";
import type { KeyRange } from "../expressions/key-condition.js";
import { attributesOf, checkKey, keyOf } from "../items/keys.js";
import type { Index, Table } from "../table.js";
import type { KeySchema } from "../values/keys.js";
import { attributeOf, type Item } from "../values/value.js";
import { isInRange } from "./bounds.js";

interface Source {
  readonly table: Table;
  readonly index: Index | undefined;
}

export const BAD_START_KEY = "The provided starting key is invalid";

/**
 * A filler for an index's key attribute that an item lacks, so that its `LastEvaluatedKey` is still complete. It fits
 * any key type, because it is valid as a string, as a number and as base64.
 */
const ANY_KEY = "1000";

/**
 * The `LastEvaluatedKey` for an item. In an index it has the table's key attributes as well as the index's, since index
 * keys are not unique.
 *
 * The scan of a local index may end its page at an item that is not in the index. That scan continues by the table's
 * key alone, so a filler stands in for the missing attribute.
 */
export function pageKeyOf({ table, index }: Source, item: Item): Item {
  const ofIndex = (index ? attributesOf(index.key) : []).map(
    ({ name, type }) => [name, attributeOf(item, name) ?? { [type]: ANY_KEY }] as const,
  );
  return { ...Object.fromEntries(ofIndex), ...keyOf(table.key, item) };
}

export function checkStartKey(key: Item, { table, index, range }: Source & { range: KeyRange | undefined }): void {
  const schemas = index === undefined ? [table.key] : [index.key, table.key];
  const names = new Set(schemas.flatMap(attributesOf).map(({ name }) => name));
  const hasItsNames = Object.keys(key).length === names.size && Object.keys(key).every((name) => names.has(name));
  if (!hasItsNames && (index !== undefined || range !== undefined)) throw invalid(BAD_START_KEY);
  rewording(
    (problem) => `${BAD_START_KEY}: ${problem}`,
    () => schemas.forEach((schema) => checkKey(schema, index === undefined ? key : keyOf(schema, key))),
  );
  if (range !== undefined) checkIsInRange(key, (index ?? table).key, range);
}

function checkIsInRange(key: Item, schema: KeySchema, range: KeyRange): void {
  if (!isInRange(key, schema, { hash: range.hash, equal: [] })) {
    throw invalid("The provided starting key is outside query boundaries based on provided conditions");
  }
  if (!isInRange(key, schema, range)) throw invalid("The provided starting key does not match the range key predicate");
}
