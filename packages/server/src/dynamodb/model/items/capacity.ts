/** The units of capacity that Amazon would charge. Nothing is throttled here, but applications read these figures. */
import { remembered } from "../remembered.js";
import { type Index, isGlobal } from "../table.js";
import { equalItems } from "../values/compare.js";
import type { KeySchema } from "../values/keys.js";
import { itemSize } from "../values/size.js";
import type { Item } from "../values/value.js";
import { entryOf, isIndexed } from "./entries.js";
import { keyOf } from "./keys.js";

/**
 * The value of a request's `ReturnConsumedCapacity`, which asks for the capacity units that the request has used: only
 * their total, or also those of the table and of each index.
 */
export type Metering = "INDEXES" | "TOTAL" | "NONE" | undefined;

/** The capacity units that a request has consumed in one table: those of the table itself, and those of each index. */
export interface Usage {
  readonly table: number;
  readonly indexes: readonly { readonly name: string; readonly isGlobal: boolean; readonly units: number }[];
}

const READ_UNIT_BYTES = 4096;
const WRITE_UNIT_BYTES = 1024;

export const isMetered = (metering: Metering): boolean => metering === "TOTAL" || metering === "INDEXES";

export function readUnits(bytes: number, isConsistent: boolean): number {
  return Math.max(1, Math.ceil(bytes / READ_UNIT_BYTES)) / (isConsistent ? 1 : 2);
}

/** A usage of this many capacity units, charged to `index`, or without one to the table itself. */
export function unitsOf(units: number, index?: Index): Usage {
  if (index === undefined) return { table: units, indexes: [] };
  return { table: 0, indexes: [{ name: index.name, isGlobal: isGlobal(index), units }] };
}

export function sumOf(usages: readonly Usage[]): Usage {
  const indexes = new Map<string, Usage["indexes"][number]>();
  for (const index of usages.flatMap((usage) => usage.indexes))
    indexes.set(index.name, { ...index, units: index.units + (indexes.get(index.name)?.units ?? 0) });
  return { table: usages.reduce((sum, { table }) => sum + table, 0), indexes: [...indexes.values()] };
}

/** The capacity that a write consumes, in the table and its indexes, if it replaces `before` by `after`. */
export function writeUsage(
  tableKey: KeySchema,
  indexes: readonly Index[],
  before: Item | undefined,
  after: Item | undefined,
): Usage {
  const changed = indexes.length === 0 || equalItems(before, after) ? [] : indexes;
  const ofIndexes = changed.flatMap((index) => {
    const [old, next] = [before, after].map((item) =>
      item !== undefined && isIndexed(index.key, item) ? entryOf(tableKey, index, item) : undefined,
    );
    if ((old !== before || next !== after) && equalItems(old, next)) return [];
    const hasMoved = old && next && !equalItems(keyOf(index.key, old), keyOf(index.key, next));
    return unitsOf(hasMoved === true ? writeUnits(old) + writeUnits(next) : writeUnits(old, next), index);
  });
  return sumOf([unitsOf(writeUnits(before, after)), ...ofIndexes]);
}

/**
 * An item's size by Amazon's rules. It is cached, because the capacity of a write is computed for each of a table's
 * indexes, and each may hold the whole item.
 */
const sizeOf = remembered(itemSize);

/**
 * The write capacity units for a write that involves these items, such as the old and the new one. Amazon charges for
 * the largest of them: one unit for each KB begun, and at least one.
 */
function writeUnits(...items: readonly (Item | undefined)[]): number {
  return Math.max(1, ...items.map((item) => Math.ceil(sizeOf(item ?? {}) / WRITE_UNIT_BYTES)));
}

/**
 * The response's field `ConsumedCapacity`, if it was asked for. Only transactions pass `kind`, the name of a further
 * field that repeats the units as read or write units.
 */
export function consumedCapacity(
  metering: Metering,
  tableName: string,
  { table, indexes }: Usage,
  kind?: "ReadCapacityUnits" | "WriteCapacityUnits",
): object | undefined {
  if (!isMetered(metering)) return undefined;
  const shown = (units: number): object => ({ CapacityUnits: units, ...(kind && { [kind]: units }) });
  const total = { TableName: tableName, ...shown(indexes.reduce((sum, { units }) => sum + units, table)) };
  if (metering === "TOTAL") return total;
  const byName = (some: Usage["indexes"]): object | undefined =>
    some.length === 0 ? undefined : Object.fromEntries(some.map(({ name, units }) => [name, shown(units)]));
  return {
    ...total,
    Table: shown(table),
    GlobalSecondaryIndexes: byName(indexes.filter((index) => index.isGlobal)),
    LocalSecondaryIndexes: byName(indexes.filter((index) => !index.isGlobal)),
  };
}

/**
 * The response's `ConsumedCapacity` for a batch or a transaction: one entry for each table, with the sum of its
 * `usages`. Undefined if the request has not asked for it.
 */
export function consumedByTable(
  metering: Metering,
  usages: readonly (readonly [tableName: string, usage: Usage | undefined])[],
  kind?: "ReadCapacityUnits" | "WriteCapacityUnits",
): object[] | undefined {
  if (!isMetered(metering)) return undefined;
  return [...new Set(usages.map(([name]) => name))].flatMap((table) => {
    const own = usages.flatMap(([name, usage]) => (name === table ? (usage ?? []) : []));
    return consumedCapacity(metering, table, sumOf(own), kind) ?? [];
  });
}
