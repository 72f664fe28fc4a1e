/**
 * The primary key of an item: rejects one that does not fit its table's schema, and turns a valid one into the key and
 * sort key under which the item is stored.
 */
import { invalid, itemMismatch, SchemaMismatch } from "../errors.js";
import type { Path } from "../expressions/tree.js";
import type { Table } from "../table.js";
import { checkKeyValue, type KeyAttribute, type KeySchema, keyText, keyValueOf } from "../values/keys.js";
import { readValue } from "../values/read.js";
import { attributeOf, type AttributeValue, type Item, setAttribute, typeOf } from "../values/value.js";

export const keyMismatch = (): SchemaMismatch =>
  new SchemaMismatch("The provided key element does not match the schema");

export const attributesOf = ({ hash, range }: KeySchema): readonly KeyAttribute[] => [...hash, ...range];

export const namesOfKeys = (owners: readonly { readonly key: KeySchema }[]): string[] =>
  owners.flatMap(({ key }) => attributesOf(key).map(({ name }) => name));

/** Throws unless `key` has exactly the schema's attributes, with values that a key may have. */
export function checkKey(schema: KeySchema, key: Item): void {
  const attributes = attributesOf(schema);
  const fits = ({ name, type }: KeyAttribute): boolean => attributeOf(key, name)?.[type] !== undefined;
  if (Object.keys(key).length !== attributes.length || !attributes.every(fits)) throw keyMismatch();
  checkValues(schema, key);
}

/**
 * Throws unless a whole item has all of the schema's key attributes, with valid values. Unlike {@link checkKey}, it
 * allows other attributes, and has the error messages that Amazon uses for items.
 */
export function checkKeyIn(schema: KeySchema, item: Item): void {
  for (const { name, type } of attributesOf(schema)) {
    const value = attributeOf(item, name);
    if (value === undefined) throw itemMismatch(`Missing the key ${name} in the item`);
    if (value[type] === undefined)
      throw itemMismatch(`Type mismatch for key ${name} expected: ${type} actual: ${typeOf(value)}`);
  }
  checkValues(schema, item);
}

function checkValues({ hash, range }: KeySchema, item: Item): void {
  for (const { name } of hash) checkKeyValue(name, item[name] as AttributeValue, "hash");
  for (const { name } of range) checkKeyValue(name, item[name] as AttributeValue, "range");
}

/**
 * Throws if one of an expression's paths, such as `a.b` or `a[0]`, leads into a key attribute of the table or of one of
 * its indexes. Key attributes are scalars, and so have no parts.
 */
export function checkKeysAreScalars(table: Table, paths: readonly Path[] = []): void {
  for (const [name, step] of paths) {
    if (step === undefined) continue;
    const hasIt = ({ key }: Pick<Table, "key">): boolean => attributesOf(key).some((each) => each.name === name);
    const owner = [table, ...table.localIndexes, ...table.globalIndexes].find(hasIt);
    if (owner === undefined) continue;
    const role = owner === table ? "Key" : "IndexKey";
    throw invalid(
      `Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: ${role}: ${name}`,
    );
  }
}

/** Copies the key attributes that `schema` names from the item. Those that the item lacks are left out. */
export function keyOf(schema: KeySchema, item: Item): Item {
  const key: Record<string, AttributeValue> = {};
  for (const { name } of attributesOf(schema)) {
    const value = attributeOf(item, name);
    if (value !== undefined) setAttribute(key, name, value);
  }
  return key;
}

/**
 * The key and the sort key under which an item is stored in its table's bucket: the values of its key attributes, as
 * sortable texts. `sort` is empty if the table has no sort key. `item` must have the schema's key attributes with valid
 * values, as {@link checkKey} or {@link checkKeyIn} ensures.
 */
export function namesOfKey({ hash, range }: KeySchema, item: Item): { readonly key: string; readonly sort: string } {
  const textOf = ([attribute]: readonly KeyAttribute[]): string =>
    attribute === undefined ? "" : keyText(item[attribute.name] as AttributeValue);
  return { key: textOf(hash), sort: textOf(range) };
}

/**
 * Turns an item's key values, given as plain texts in a REST request (numbers in any notation, and bytes in base64),
 * into the key and sort key under which it is stored. If the table has a sort key and none is given, it stays
 * undefined.
 */
export function namesOfTyped(
  { hash, range }: KeySchema,
  typed: { readonly key: string; readonly sort: string | undefined },
): { readonly key: string; readonly sort: string | undefined } {
  const textOf = ({ name, type }: KeyAttribute, text: string, role: keyof KeySchema): string => {
    const value = readValue({ [type]: text });
    checkKeyValue(name, value, role);
    return keyText(value);
  };
  const key = textOf(hash[0] as KeyAttribute, typed.key, "hash");
  const [sorted] = range;
  if (sorted !== undefined)
    return { key, sort: typed.sort === undefined ? undefined : textOf(sorted, typed.sort, "range") };
  if (typed.sort !== undefined) throw invalid("The table has no sort key");
  return { key, sort: "" };
}

/**
 * Turns the key and sort key under which an item is stored back into its key attributes. This is the reverse of
 * {@link namesOfKey}.
 */
export function keyOfNames(
  schema: KeySchema,
  { key, sort = "" }: { readonly key: string; readonly sort?: string | undefined },
): Item {
  const texts = [key, sort];
  return Object.fromEntries(
    attributesOf(schema).map(({ name, type }, at) => [name, keyValueOf(texts[at] ?? "", type)]),
  );
}
