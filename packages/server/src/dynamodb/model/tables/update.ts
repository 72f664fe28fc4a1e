/** Validates an UpdateTable request, and computes the table's definition after it. */
import { DynamoError, invalid, invalidParameter } from "../errors.js";
import { indexNamed, type GlobalIndex, type Table } from "../table.js";
import type { KeySchema } from "../values/keys.js";
import { indexCapacityOf, refuseSameThroughput, tableCapacityOf } from "./capacity.js";
import { checkEncryption, type GlobalIndexMembers, type Occasion, type UpdateTable } from "./members.js";
import { encryptionKeyAfter } from "./provisions.js";
import { checkDefinitions, checkIndexes, GLOBAL_INDEXES_MAX, globalIndexOf } from "./schema.js";
import { keyAttributesOf, repeated } from "./schema.js";
import { checkStreamMembers, streamsAfter } from "./stream-settings.js";

/**
 * Checks an UpdateTable for the errors that do not depend on the table.
 * @throws DynamoError
 */
export function checkUpdate(request: UpdateTable): void {
  const { TableName: _name, AttributeDefinitions: definitions, GlobalSecondaryIndexUpdates, ...others } = request;
  const updates = GlobalSecondaryIndexUpdates ?? [];
  const changes = updates.length + Object.values(others).filter((member) => member !== undefined).length;
  if (changes === 0)
    throw invalid(
      "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates, SSESpecification, ReplicaUpdates, " +
        "MultiAccountReplicaReady, ReplicaTransitRoleArn, MultiRegionConsistency, DeletionProtectionEnabled, " +
        "OnDemandThroughput, WarmThroughput or TableClass is required",
    );
  if (request.BillingMode === "PROVISIONED" && request.ProvisionedThroughput === undefined)
    throw invalidParameter("ProvisionedThroughput must be specified when BillingMode is PROVISIONED");
  const created = updates.find(({ Create }) => Create !== undefined)?.Create;
  if (created !== undefined && definitions === undefined)
    throw invalidParameter(`AttributeDefinitions is not specified for index: ${created.IndexName}`);
  if (request.StreamSpecification !== undefined) checkStreamMembers(request.StreamSpecification, "update");
  const clash = changes > 1 ? clashIn(request) : undefined;
  if (clash !== undefined) throw invalidParameter(clash);
  checkEncryption(request);
  checkDefinitions(definitions ?? []);
  const actions =
    "GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, GlobalSecondaryIndexUpdate.Delete";
  if (updates.some((update) => Object.keys(update).length === 0))
    throw invalidParameter(`One of ${actions} must not be null`);
  if (updates.some((update) => Object.keys(update).length > 1))
    throw invalidParameter("Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object");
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

/**
 * For an UpdateTable with several changes: if Amazon does not allow those changes in one request, its error message.
 * Otherwise undefined.
 */
function clashIn(request: UpdateTable): string | undefined {
  const { StreamSpecification: stream, WarmThroughput: warm, GlobalSecondaryIndexUpdates: updates } = request;
  const index = updates?.find(({ Create, Delete }) => Create ?? Delete);
  const changesUnits = request.ProvisionedThroughput !== undefined && request.BillingMode === undefined;
  const alone = (what: string): string => `${what} must be the only operation in the request`;
  if (request.SSESpecification !== undefined) return alone("Server-Side Encryption modification");
  if (request.TableClass !== undefined) return alone("TableClass modification");
  if (request.DeletionProtectionEnabled !== undefined) return alone("DeletionProtection modification");
  if (index && stream) return "You cannot create or delete index while changing stream status";
  if (index && changesUnits) return "You cannot create or delete index while updating table IOPS";
  if (stream && changesUnits) return "You cannot modify stream status while updating table IOPS";
  if (warm && index)
    return `${index.Create ? "Create" : "Delete"} global secondary index cannot be specified when updating WarmThroughput`;
  return warm && (stream ?? changesUnits) ? alone("WarmThroughput") : undefined;
}

/**
 * Whether the response to this UpdateTable shows the table as `UPDATING` instead of `ACTIVE`. As at Amazon, only
 * changes of the billing mode, provisioned throughput, stream, table class or global indexes do that.
 */
export function isUpdating(request: UpdateTable): boolean {
  const { BillingMode, ProvisionedThroughput, StreamSpecification, TableClass, GlobalSecondaryIndexUpdates } = request;
  return Boolean(
    BillingMode ?? ProvisionedThroughput ?? StreamSpecification ?? TableClass ?? GlobalSecondaryIndexUpdates,
  );
}

/**
 * The table after an UpdateTable.
 * @throws DynamoError if the request does not fit this table
 */
export function updatedTable(table: Table, request: UpdateTable, occasion: Occasion): Table {
  const { BillingMode: mode, StreamSpecification: stream } = request;
  const isProvisioned = mode === undefined ? table.capacity.provisioned !== undefined : mode === "PROVISIONED";
  const capacity = tableCapacityOf(table.capacity, request, isProvisioned);
  refuseSameThroughput("table", table.capacity, request);
  const updated = {
    ...table,
    capacity,
    globalIndexes: indexesAfter(table, request, isProvisioned, occasion),
    streams: stream === undefined ? table.streams : streamsAfter(table, stream, occasion.nowMs),
    isProtected: request.DeletionProtectionEnabled ?? table.isProtected,
    encryptionKey: encryptionKeyAfter(table.encryptionKey, request),
    onDemandAtMs: isProvisioned || table.capacity.provisioned === undefined ? table.onDemandAtMs : occasion.nowMs,
    tableClass: request.TableClass ?? table.tableClass,
    classAtMs: request.TableClass === undefined ? table.classAtMs : occasion.nowMs,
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
    if (table.localIndexes.some((index) => index.name === name))
      throw invalid(`Cannot ${Update ? "update" : "delete"} an index that is not a GlobalSecondaryIndex: ${name}`);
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
      const capacity = indexCapacityOf(index.name, index.capacity, members, isProvisioned, "update");
      refuseSameThroughput(`index ${index.name}`, index.capacity, members);
      return { ...index, capacity };
    });
  const created = updates.find(({ Create }) => Create !== undefined)?.Create;
  if (created === undefined) return kept;
  checkNewIndex(table, created);
  const index = globalIndexOf(created, definitions, isProvisioned, "add");
  checkKeepsTypes(table, index.key);
  return [...kept, { ...index, id: unique.slice(-12), status: "CREATING" }];
}

function checkNewIndex(table: Table, { IndexName: name }: GlobalIndexMembers): void {
  if (indexNamed(table, name) !== undefined) throw invalid("Attempting to create an index which already exists");
  if (table.globalIndexes.length >= GLOBAL_INDEXES_MAX)
    throw limitExceeded(`Number of global secondary indexes exceeds per-table limit of ${GLOBAL_INDEXES_MAX}`);
}

/**
 * Rejects a new index whose key gives another type to an existing key attribute. Only the attribute definitions that
 * the new index uses are checked, because Amazon ignores the others.
 */
function checkKeepsTypes(table: Table, { hash, range }: KeySchema): void {
  const known = new Map(keyAttributesOf(table).map(({ name, type }) => [name, type]));
  if ([...hash, ...range].some(({ name, type }) => (known.get(name) ?? type) !== type))
    throw invalidParameter(
      "Attributes cannot be redefined. Please check that your attribute has the same type as previously defined.",
    );
}

function limitExceeded(what: string): DynamoError {
  return new DynamoError("LimitExceededException", `Subscriber limit exceeded: ${what}`);
}

/**
 * The table after an UpdateTimeToLive, which turns the expiry of items by the time in `attribute` on or off.
 * @throws DynamoError if that changes nothing, or if expiry is on for another attribute
 */
export function withTtl(table: Table, attribute: string, isEnabled: boolean): Table {
  const { ttlAttribute: current } = table;
  if (current !== undefined && current !== attribute)
    throw invalid(`TimeToLive is active on a different AttributeName: current AttributeName is ${current}`);
  if (isEnabled === (current !== undefined))
    throw invalid(`TimeToLive is already ${isEnabled ? "enabled" : "disabled"}`);
  return { ...table, ttlAttribute: isEnabled ? attribute : undefined };
}
