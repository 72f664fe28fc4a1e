/**
 * Turns the parameters of a Query, a Scan or a PartiQL SELECT into a `Selection`: the table or index to read, the key
 * range, the filter and the projection. Parameters that do not fit the table's definition are rejected.
 */
import { invalid, invalidParameter, noSuchIndex, UnconfirmedRefusal } from "../errors.js";
import { keyRangeOf, type KeyRange } from "../expressions/key-condition.js";
import { pathsOf, type Condition, type KeyCondition, type Path, type Projection } from "../expressions/tree.js";
import { attributesOf, checkKeysAreScalars } from "../items/keys.js";
import { indexNamed, isGlobal, type Index, type Table } from "../table.js";
import type { KeySchema } from "../values/keys.js";
import type { Item } from "../values/value.js";
import { checkStartKey } from "./start-key.js";

export interface Asked {
  readonly indexName?: string | undefined;
  /**
   * The key condition of a Query. A Scan has none, and neither does a SELECT, which works out its key ranges itself.
   */
  readonly keyCondition?: KeyCondition | undefined;
  readonly filter?: Condition | undefined;
  /**
   * Whether the filter came in the legacy parameter `QueryFilter`, and not as a `FilterExpression`. This changes only
   * the name that an error message uses for it.
   */
  readonly isOlder?: boolean | undefined;
  readonly projection?: Projection | undefined;
  /**
   * Whether the request wants whole items (`Select: ALL_ATTRIBUTES`), and not only the attributes that an index
   * projects.
   */
  readonly isWhole?: boolean | undefined;
  readonly isConsistent: boolean;
  readonly isReverse?: boolean | undefined;
  readonly segment?: { readonly index: number; readonly total: number } | undefined;
  /** The most items to read, whether they pass the filter or not. */
  readonly limit?: number | undefined;
  /**
   * The size in bytes at which the page ends, if it is not the usual 1 MB. A PartiQL SELECT may read several key ranges
   * for one response, and passes what the earlier ones have left of that megabyte.
   */
  readonly bytesMax?: number | undefined;
  readonly startKey?: Item | undefined;
}

export interface Selection extends Asked {
  readonly table: Table;
  readonly index: Index | undefined;
  readonly range: KeyRange | undefined;
  /**
   * Whether a local index is asked for attributes that it does not project, so that items must be fetched from the
   * table. Amazon charges a read of each item for that.
   */
  readonly isFetched: boolean;
}

/**
 * Validates the parameters of a Query, a Scan or a SELECT against the table's definition, and finds the index and the
 * key range to read.
 * @throws DynamoError for example if the index does not exist, or if a Query's filter names a key attribute
 */
export function selectionOf(table: Table, asked: Asked): Selection {
  const { keyCondition, startKey, filter, projection = [] } = asked;
  const index = readableIndex(table, asked);
  const schema = (index ?? table).key;
  const range = keyCondition && keyRangeOf(keyCondition, schema);
  if (startKey !== undefined) checkStartKey(startKey, { table, index, range });
  const tested = filter === undefined ? [] : pathsOf(filter);
  checkKeysAreScalars(table, [...projection, ...tested]);
  const testedKey = range && namesIn(schema).find((key) => tested.some(([name]) => name === key));
  if (testedKey !== undefined) {
    const member = asked.isOlder === true ? "QueryFilter" : "Filter Expression";
    throw invalid(`${member} can only contain non-primary key attributes: Primary key attribute: ${testedKey}`);
  }
  if (index !== undefined && range !== undefined) checkHolds(table, index, tested);
  return { ...asked, table, index, range, isFetched: index !== undefined && needsTable(table, index, asked) };
}

function readableIndex(table: Table, { indexName, isConsistent }: Asked): Index | undefined {
  if (indexName === undefined) return undefined;
  const index = indexNamed(table, indexName);
  if (index === undefined) throw new UnconfirmedRefusal(noSuchIndex(indexName));
  if (!isGlobal(index)) return index;
  if (isConsistent) throw invalid("Consistent reads are not supported on global secondary indexes");
  if (index.status === "CREATING")
    throw new UnconfirmedRefusal(invalid(`Cannot read from backfilling global secondary index: ${indexName}`));
  return index;
}

/**
 * Throws if `tested`, the paths in a Query's filter or in the WHERE of a SELECT that is like a Query, name an attribute
 * that the index does not project. A Scan has no such check. Its filter sees those attributes as missing, unless it
 * scans a local index and also asks to get unprojected attributes back, for which whole items are read.
 */
export function checkHolds(table: Table, index: Index, tested: readonly Path[]): void {
  const missing = missingIn(table, index, tested).join(", ");
  if (missing === "") return;
  throw invalidParameter(`Secondary index ${index.name} does not project one or more filter attributes: [${missing}]`);
}

/** The attributes among these paths that the index does not hold. */
function missingIn(table: Table, index: Index, paths: readonly Path[]): string[] {
  if (index.projection.type === "ALL") return [];
  const held = new Set([...namesIn(table.key), ...namesIn(index.key), ...index.projection.attributes]);
  return [...new Set(paths.map(([name]) => name))].filter((name) => !held.has(name));
}

function needsTable(table: Table, index: Index, { isWhole, projection = [] }: Asked): boolean {
  if (index.projection.type === "ALL") return false;
  const missing = missingIn(table, index, projection);
  if (!isGlobal(index)) return isWhole === true || missing.length > 0;
  if (isWhole === true) {
    throw invalidParameter(
      `Select type ALL_ATTRIBUTES is not supported for global secondary index ${index.name} because its projection type is not ALL`,
    );
  }
  if (missing.length === 0) return false;
  throw invalidParameter(`Global secondary index ${index.name} does not project [${missing.join(", ")}]`);
}

const namesIn = (schema: KeySchema): string[] => attributesOf(schema).map(({ name }) => name);
