/** What an UpdateTable makes of a table. */
import { DynamoError, invalid, invalidParameter } from "../errors.js";
import { indexNamed, type GlobalIndex, type Table } from "../table.js";
import { indexCapacityOf, refuseSameThroughput, tableCapacityOf } from "./capacity.js";
import type { Definitions, GlobalIndexMembers, Occasion, UpdateTable } from "./members.js";
import { checkDefinitions, checkIndexes, GLOBAL_INDEXES_MAX, globalIndexOf } from "./schema.js";
import { keyAttributesOf, repeated } from "./schema.js";
import { checkStreamMembers, streamsAfter } from "./stream-settings.js";

/** What is wrong with the request for any table. @throws DynamoError */
export function checkUpdate(request: UpdateTable): void {
  const { TableName: _name, AttributeDefinitions: definitions, GlobalSecondaryIndexUpdates, ...others } = request;
  const updates = GlobalSecondaryIndexUpdates ?? [];
  if (updates.length === 0 && Object.values(others).every((member) => member === undefined))
    throw invalid(
      "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates or SSESpecification or ReplicaUpdates is required",
    );
  if (request.BillingMode === "PROVISIONED" && request.ProvisionedThroughput === undefined)
    throw invalidParameter("ProvisionedThroughput must be specified when BillingMode is PROVISIONED");
  if (request.StreamSpecification?.StreamEnabled === true) checkStreamMembers(request.StreamSpecification);
  checkDefinitions(definitions ?? []);
  const actions =
    "GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, GlobalSecondaryIndexUpdate.Delete";
  if (updates.some((update) => Object.keys(update).length === 0))
    throw invalidParameter(`One of ${actions} must not be null`);
  if (updates.some((update) => Object.keys(update).length > 1))
    throw invalidParameter(`Only one of ${actions} may be specified`);
  const idle = updates.find(({ Update }) => Update !== undefined && Object.keys(Update).length === 1)?.Update;
  if (idle !== undefined)
    throw invalidParameter(
      `One of ProvisionedThroughput, OnDemandThroughput or WarmThroughput must be specified for index: ${idle.IndexName}`,
    );
  const twice = repeated(updates.flatMap((update) => Object.values(update).map(({ IndexName }) => IndexName)));
  if (twice !== undefined)
    throw invalidParameter(
      `Only one global secondary index update per index is allowed simultaneously. Index: ${twice}`,
    );
}

/** @throws DynamoError */
export function updatedTable(table: Table, request: UpdateTable, occasion: Occasion): Table {
  const { BillingMode: mode, StreamSpecification: stream } = request;
  const isProvisioned = mode === undefined ? table.capacity.provisioned !== undefined : mode === "PROVISIONED";
  const capacity = tableCapacityOf(table.capacity, request, isProvisioned);
  refuseSameThroughput("table", table.capacity, request);
  const updated = {
    ...table,
    capacity,
    globalIndexes: indexesAfter(table, request, isProvisioned, occasion),
    streams:
      stream === undefined
        ? table.streams
        : streamsAfter(table, stream.StreamEnabled ? stream : { StreamEnabled: false }, occasion.nowMs),
    isProtected: request.DeletionProtectionEnabled ?? table.isProtected,
    onDemandAtMs: isProvisioned || table.capacity.provisioned === undefined ? table.onDemandAtMs : occasion.nowMs,
    tableClass: request.TableClass ?? table.tableClass,
  };
  checkIndexes(updated);
  return updated;
}

function indexesAfter(table: Table, request: UpdateTable, isProvisioned: boolean, { unique }: Occasion): GlobalIndex[] {
  const { GlobalSecondaryIndexUpdates: updates = [], AttributeDefinitions: definitions = [] } = request;
  if (updates.filter(({ Update }) => Update === undefined).length > 1)
    throw limitExceeded("Only 1 online index can be created or deleted simultaneously per table");
  for (const { Update, Delete } of updates) {
    const name = (Update ?? Delete)?.IndexName;
    if (name !== undefined && !table.globalIndexes.some((index) => index.name === name))
      throw new DynamoError(
        "ResourceNotFoundException",
        `Requested resource not found: Index ${name} for table ${table.name}`,
      );
  }
  const kept = table.globalIndexes
    .filter(({ name }) => !updates.some(({ Delete }) => Delete?.IndexName === name))
    .map((index) => {
      const members = updates.find(({ Update }) => Update?.IndexName === index.name)?.Update ?? {};
      const capacity = indexCapacityOf(index.name, index.capacity, members, isProvisioned);
      refuseSameThroughput(`index ${index.name}`, index.capacity, members);
      return { ...index, capacity };
    });
  const created = updates.find(({ Create }) => Create !== undefined)?.Create;
  if (created === undefined) return kept;
  checkNewIndex(table, created);
  return [
    ...kept,
    {
      ...globalIndexOf(created, withKnownTypes(table, definitions), isProvisioned),
      id: unique.slice(-12),
      status: "CREATING",
    },
  ];
}

function checkNewIndex(table: Table, { IndexName: name }: GlobalIndexMembers): void {
  if (indexNamed(table, name) !== undefined) throw invalid("Attempting to create an index which already exists");
  if (table.globalIndexes.length >= GLOBAL_INDEXES_MAX)
    throw limitExceeded(`Number of global secondary indexes exceeds per-table limit of ${GLOBAL_INDEXES_MAX}`);
}

/** Amazon ignores another type for an attribute that a key uses already. */
function withKnownTypes(table: Table, definitions: Definitions): Definitions {
  const known = new Map(keyAttributesOf(table).map(({ name, type }) => [name, type]));
  return definitions.map((each) => ({ ...each, AttributeType: known.get(each.AttributeName) ?? each.AttributeType }));
}

function limitExceeded(what: string): DynamoError {
  return new DynamoError("LimitExceededException", `Subscriber limit exceeded: ${what}`);
}

/** @throws DynamoError */
export function withTtl(table: Table, attribute: string, isEnabled: boolean): Table {
  const { ttlAttribute: current } = table;
  if (current !== undefined && current !== attribute)
    throw invalid(`TimeToLive is active on a different AttributeName: current AttributeName is ${current}`);
  if (isEnabled === (current !== undefined))
    throw invalid(`TimeToLive is already ${isEnabled ? "enabled" : "disabled"}`);
  return { ...table, ttlAttribute: isEnabled ? attribute : undefined };
}
