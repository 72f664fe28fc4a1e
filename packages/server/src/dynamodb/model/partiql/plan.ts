/**
 * Validates a parsed PartiQL statement against its table, and turns it into the same reads or write that operations
 * such as Query, PutItem and UpdateItem use.
 */
import { invalid, UnconfirmedRefusal } from "../errors.js";
import type { KeyRange } from "../expressions/key-condition.js";
import { type Condition, type Path, pathsOf, valueAt } from "../expressions/tree.js";
import { attributesOf, keyMismatch } from "../items/keys.js";
import { type PlannedWrite, planWrite, type WriteRules } from "../items/write.js";
import { checkHolds, type Selection, selectionOf } from "../pages/selection.js";
import { type Index, indexNamed, isGlobal, type Table } from "../table.js";
import { attributeOf, type AttributeValue, type Item, setAttribute } from "../values/value.js";
import { readsOf } from "./reads.js";
import { columnOf, type Select, type Statement, type Write } from "./statement.js";
import { checkType, isPlainQuery, itemNamedBy, keyOfWrite } from "./where.js";

const allOf = (conditions: readonly Condition[]): Condition => ({ op: "AND", conditions });

/**
 * Rejects a PartiQL write whose key is incomplete, a write or a SELECT of one item whose key has the wrong type, and a
 * SELECT from an index that is missing or has a multi-attribute key. It uses the error messages that Amazon has for
 * PartiQL. It is called for a single write, and for each statement of a batch. In a transaction, a key of the wrong
 * type is found later, and cancels it with the message that PutItem or GetItem would give.
 */
export function checkStatement(table: Table, statement: Statement): void {
  if (statement.kind === "insert") return checkKeyTypes(table, statement.item);
  if (statement.kind !== "select") return checkKeyTypes(table, keyOfWrite(statement.where, table.key));
  const named = indexOf(table, statement) === undefined ? itemNamedBy(statement.where, table.key) : undefined;
  if (named !== undefined) checkKeyTypes(table, named.key);
}

function checkKeyTypes(table: Table, item: Item): void {
  const attributes = attributesOf(table.key);
  const missing = attributes.find(({ name }) => attributeOf(item, name) === undefined);
  if (missing !== undefined) throw invalid(`Key attribute should be present in the item: Key ${missing.name}`);
  // The attributes are checked in reverse, because Amazon reports a wrong sort key first.
  for (const attribute of attributes.toReversed()) checkType(attribute, item[attribute.name] as AttributeValue);
}

function indexOf(table: Table, { index: name }: Select): Index | undefined {
  if (name === undefined) return undefined;
  const index = indexNamed(table, name);
  if (index === undefined) throw new UnconfirmedRefusal(invalid("The table does not have the specified index"));
  if (index.key.hash.length === 1 && index.key.range.length <= 1) return index;
  throw invalid(
    "PartiQL statements cannot be executed on tables with multi-attribute HASH keys or multi-attribute RANGE keys.",
  );
}

/**
 * Turns a statement into the write of an item. INSERT never replaces an item, and UPDATE never creates one. Except in
 * an INSERT, the WHERE must give the item's whole key. A DELETE of a missing item succeeds, even with other conditions
 * in its WHERE. An eventually consistent table allows no conditions, so there this throws for all but a DELETE by key
 * alone.
 */
export function planStatement(
  table: Table,
  statement: Write,
  wishes: Pick<WriteRules, "showsFailed" | "isMetered">,
): PlannedWrite {
  const operands = table.key.hash.map(({ name }) => ({ path: [name] as const }));
  const isMissing: Condition = { op: "attribute_not_exists", operands };
  if (statement.kind === "insert") {
    return planWrite(table, { action: "put", item: statement.item, condition: isMissing, ...wishes });
  }
  const named = itemNamedBy(statement.where, table.key);
  if (named === undefined) throw keyMismatch();
  const { key, rest } = named;
  const shared = { key, returns: statement.returning, ...wishes };
  if (statement.kind === "delete") {
    const condition: Condition = { op: "OR", conditions: [isMissing, allOf(rest)] };
    return planWrite(table, { action: "delete", condition: rest.length > 0 ? condition : undefined, ...shared });
  }
  // In spite of its name, EXISTS does not require the item to exist: a condition such as `a IS MISSING` holds without
  // one.
  if (statement.kind === "exists")
    return planWrite(table, { action: "check", condition: allOf(rest), ...shared, showsFailed: false });
  const condition = allOf([{ op: "attribute_exists", operands }, ...rest]);
  return planWrite(table, { action: "update", update: statement.update, condition, ...shared });
}

/** Throws unless the WHERE of an EXISTS names one item by its key, and has a further condition on it. */
export function checkExists(table: Table, { where }: Pick<Select, "where">): void {
  if ((itemNamedBy(where, table.key)?.rest.length ?? 0) === 0)
    throw invalid("EXISTS() must contain a single item read with additional condition");
}

export interface PlannedSelect {
  /**
   * The table, index, filter and other settings that the reads of all key ranges share. Its own `range` is not set:
   * each read takes one from `ranges`.
   */
  readonly selection: Selection;
  /** The key ranges to read, in order. A scan has the single element `undefined`. */
  readonly ranges: readonly (KeyRange | undefined)[];
}

export function planSelect(table: Table, select: Select, isConsistent: boolean): PlannedSelect {
  const { index: indexName, where, order, paths } = select;
  const index = indexOf(table, select);
  if (isConsistent && index !== undefined && isGlobal(index)) {
    throw invalid("Strongly consistent read is not supported on Global Secondary Indexes");
  }
  const reads = readsOf(where, order, (index ?? table).key);
  if (index && reads && where && isPlainQuery(where, index.key)) checkHolds(table, index, pathsOf(where));
  const projection = paths && [...new Set(paths.map(([name]) => name))].map((name): Path => [name]);
  const selection = selectionOf(table, { indexName, projection, isConsistent, isReverse: reads?.isForward === false });
  // The whole WHERE becomes the filter, because the ranges may hold more items than it selects. It is added after
  // `selectionOf`, so that the checks for the filter of a Query or a Scan do not apply to it.
  return { selection: { ...selection, filter: where }, ranges: reads?.ranges ?? [undefined] };
}

/**
 * The key of the one item that a SELECT in a batch or a transaction reads. Throws unless the WHERE consists of the
 * table's key alone. It does not validate the types and sizes of the key's values.
 */
export function keyOfSelect(table: Table, { index, where }: Select, api: string): Item {
  const named = index === undefined ? itemNamedBy(where, table.key) : undefined;
  if (named?.rest.length === 0) return named.key;
  throw invalid(`Select statements within ${api} must specify the primary key in the where clause.`);
}

export function rowOf({ paths }: Select, item: Item): Item {
  if (paths === undefined) return item;
  const row: Record<string, AttributeValue> = {};
  for (const path of paths) {
    const value = valueAt(item, path);
    if (value !== undefined) setAttribute(row, columnOf(path), value);
  }
  return row;
}
