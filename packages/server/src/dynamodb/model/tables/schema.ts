/** Reads the key schemas and indexes of a request, with Amazon's checks and messages. */
import { echo, invalid, invalidParameter } from "../errors.js";
import type { GlobalIndex, Index, Projection, Table } from "../table.js";
import type { KeyAttribute, KeySchema } from "../values/keys.js";
import { indexCapacityOf, type IndexStep } from "./capacity.js";
import type { Definitions, GlobalIndexMembers, IndexMembers, KeyElements } from "./members.js";

const LOCAL_INDEXES_MAX = 5;
export const GLOBAL_INDEXES_MAX = 20;
/** How many hash attributes a global index's key may have, and also how many range attributes. */
const KEY_PARTS_MAX = 4;
/** How many non-key attributes the indexes of a table may project in total. */
const PROJECTED_MAX = 100;

const listed = (named: readonly { readonly AttributeName: string }[]): string =>
  `[${named.map(({ AttributeName }) => AttributeName).join(", ")}]`;

/** The first name in the list that repeats an earlier one. Undefined if all are different. */
export function repeated(names: readonly string[]): string | undefined {
  const seen = new Set<string>();
  return names.find((name) => seen.size === seen.add(name).size);
}

export function checkDefinitions(definitions: Definitions): void {
  const twice = repeated(definitions.map(({ AttributeName }) => AttributeName));
  if (twice !== undefined) throw invalidParameter(`Duplicate AttributeName in AttributeDefinitions: ${twice}`);
}

/** Validates a key schema. `partsMax` is how many hash attributes it may have, and also how many range attributes. */
export function keySchemaOf(elements: KeyElements, definitions: Definitions, partsMax = 1): KeySchema {
  const tooMany = `Invalid KeySchema: A key has at most ${partsMax} HASH and ${partsMax} RANGE attributes`;
  if (elements.length > 2 * partsMax) throw invalid(tooMany);
  const attributes = elements.map(({ AttributeName: name }): KeyAttribute => {
    const type = definitions.find(({ AttributeName }) => AttributeName === name)?.AttributeType;
    if (type !== undefined) return { name, type };
    const both = `Keys: ${listed(elements)}, AttributeDefinitions: ${listed(definitions)}`;
    throw invalidParameter(`Some index key attributes are not defined in AttributeDefinitions. ${echo(both)}`);
  });
  if (repeated(attributes.map(({ name }) => name)) !== undefined)
    throw invalid("Both the Hash Key and the Range Key element in the KeySchema have the same name");
  if (elements[0]?.KeyType !== "HASH")
    throw invalid("Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
  const hashes = elements.filter(({ KeyType }) => KeyType === "HASH").length;
  if (partsMax === 1 && hashes > 1)
    throw invalid("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
  if (elements.slice(hashes).some(({ KeyType }) => KeyType === "HASH"))
    throw invalid("Invalid KeySchema: All HASH key types must precede RANGE key types");
  if (Math.max(hashes, elements.length - hashes) > partsMax) throw invalid(tooMany);
  return { hash: attributes.slice(0, hashes), range: attributes.slice(hashes) };
}

export function localIndexesOf(all: readonly IndexMembers[], definitions: Definitions, table: KeySchema): Index[] {
  if (all.length === 0) throw invalidParameter("List of LocalSecondaryIndexes is empty");
  if (table.range.length === 0)
    throw invalidParameter(
      "Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex",
    );
  if (all.length > LOCAL_INDEXES_MAX)
    throw invalidParameter(`Number of LocalSecondaryIndexes exceeds per-table limit of ${LOCAL_INDEXES_MAX}`);
  return all.map((members) => {
    const { IndexName: name } = members;
    const key = keySchemaOf(members.KeySchema, definitions);
    if (key.range.length === 0) throw invalidParameter(`Index KeySchema does not have a range key for index: ${name}`);
    const own = key.hash[0]?.name;
    const wanted = table.hash[0]?.name;
    if (own !== wanted)
      throw invalidParameter(
        `Index KeySchema does not have the same leading hash key as table KeySchema for index: ${name}. ` +
          `index hash key: ${own}, table hash key: ${wanted}`,
      );
    return { name, key, projection: projectionOf(members) };
  });
}

export function globalIndexOf(
  members: GlobalIndexMembers,
  definitions: Definitions,
  isProvisioned: boolean,
  step: IndexStep,
): Omit<GlobalIndex, "id" | "status"> {
  const { IndexName: name } = members;
  const key = keySchemaOf(members.KeySchema, definitions, KEY_PARTS_MAX);
  return {
    name,
    key,
    projection: projectionOf(members),
    capacity: indexCapacityOf(name, undefined, members, isProvisioned, step),
  };
}

function projectionOf({ Projection: { ProjectionType: type, NonKeyAttributes: named } }: IndexMembers): Projection {
  if (type === undefined) throw invalidParameter("Unknown ProjectionType: null");
  if ((type === "INCLUDE") !== (named !== undefined))
    throw invalidParameter(`ProjectionType is ${type}, but NonKeyAttributes is ${named ? "" : "not "}specified`);
  const twice = repeated(named ?? []);
  if (twice !== undefined) throw invalidParameter(`Duplicate attributes in NonKeyAttributes: ${twice}`);
  return { type, attributes: named ?? [] };
}

/** Checks the rules that span all indexes of a table: unique names, and the total of projected attributes. */
export function checkIndexes({ localIndexes, globalIndexes }: Table): void {
  const all = [...localIndexes, ...globalIndexes];
  const twice = repeated(all.map(({ name }) => name));
  if (twice !== undefined) throw invalidParameter(`Duplicate index name: ${twice}`);
  const projected = all.flatMap(({ projection }) => projection.attributes).length;
  if (projected > PROJECTED_MAX)
    throw invalidParameter(
      `Number of projected attributes in all indexes exceeds limit of ${PROJECTED_MAX}, number of projected attributes: ${projected}`,
    );
}

/** The attributes that are part of the table's key or of an index's key, each once, sorted by name. */
export function keyAttributesOf(
  table: Pick<Table, "key" | "localIndexes"> & { readonly globalIndexes: readonly Index[] },
): KeyAttribute[] {
  const { key, localIndexes, globalIndexes } = table;
  const keys = [key, ...[...localIndexes, ...globalIndexes].map((index) => index.key)];
  const byName = new Map(keys.flatMap(({ hash, range }) => [...hash, ...range]).map((each) => [each.name, each]));
  return [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
