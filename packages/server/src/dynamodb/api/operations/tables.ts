/** The operations on tables. */
import { randomUUID } from "node:crypto";
import { bucketRights } from "@kvorum/core";
import { DynamoError, invalid } from "../../model/errors.js";
import { indexName as plainName, tableCalled } from "../../model/members.js";
import { boolean, integer, readRequest, required, structure } from "../../model/shapes.js";
import type { GlobalIndex, Table } from "../../model/table.js";
import { named, newTable } from "../../model/tables/create.js";
import { describeTable as description } from "../../model/tables/describe.js";
import { CREATE_TABLE, keyAttributeName, UPDATE_TABLE, type Occasion } from "../../model/tables/members.js";
import { describeRecovery, RECOVERY_DAYS_MAX, requireRecovery } from "../../model/tables/provisions.js";
import { checkUpdate, isUpdating, updatedTable, withTtl } from "../../model/tables/update.js";
import type { Named } from "../../catalog/entry.js";
import { earlierAttemptsMs, operationName } from "../items/invocations.js";
import { confirm, type Context, type Operation } from "../operation.js";

const OF_TABLE = structure({ TableName: tableCalled });
const LIST_TABLES = structure({ Limit: integer({ min: 1, max: 100 }), ExclusiveStartTableName: plainName });
const UPDATE_TTL = structure({
  TableName: tableCalled,
  TimeToLiveSpecification: required(
    structure({ Enabled: required(boolean), AttributeName: required(keyAttributeName) }),
  ),
});
const UPDATE_RECOVERY = structure({
  TableName: tableCalled,
  PointInTimeRecoverySpecification: required(
    structure({
      PointInTimeRecoveryEnabled: required(boolean),
      RecoveryPeriodInDays: integer({ min: 1, max: RECOVERY_DAYS_MAX }),
    }),
  ),
});

/**
 * The limit on tables, which is Amazon's default quota. Each table is also a bucket with settings, and so counts toward
 * the cluster's separate limit on those.
 */
const TABLES_MAX = 2_500;

export const createTable: Operation = async (json, context) => {
  const request = readRequest(CREATE_TABLE, json);
  const { table, tags } = newTable(request, occasionOf(context));
  const name = context.allowed(request.TableName, "configure");
  if (name !== request.TableName) readRequest(OF_TABLE, { TableName: name });
  const { table: created } = await change(context, name, (before) => {
    if (before.table !== undefined) throw new DynamoError("ResourceInUseException", `Table already exists: ${name}`);
    refuseFurtherTable(context);
    return { table: named(table, name), tags };
  });
  return { TableDescription: description(created, context, { status: "CREATING" }) };
};

export function refuseFurtherTable({ catalog }: Context): void {
  if (catalog.size < TABLES_MAX) return;
  throw new DynamoError(
    "LimitExceededException",
    `Subscriber limit exceeded: There is a limit of ${TABLES_MAX} tables`,
  );
}

export const updateTable: Operation = async (json, context) => {
  const request = readRequest(UPDATE_TABLE, json);
  checkUpdate(request);
  const name = context.allowed(request.TableName, "configure");
  const { table, deleted } = await redefine(context, name, (before) =>
    updatedTable(before, request, occasionOf(context)),
  );
  const size = await context.sizes.of(table);
  const status = isUpdating(request) ? "UPDATING" : "ACTIVE";
  return { TableDescription: description(table, context, { status, deleted, size }) };
};

export const deleteTable: Operation = async (json, context) => {
  const name = context.allowed(readRequest(OF_TABLE, json).TableName, ["configure", "write"]);
  const { table: dropped } = await change(context, name, ({ table }) => {
    if (found(table, name).isProtected)
      throw invalid(
        "Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection first.",
      );
    return { table: undefined, tags: [] };
  });
  const table = { ...dropped, localIndexes: [], globalIndexes: [] };
  return { TableDescription: description(table, context, { status: "DELETING" }) };
};

export const describeTable: Operation = async (json, context) => {
  const known = context.catalog.find(visible(context, readRequest(OF_TABLE, json).TableName));
  // An eventually consistent table that this node knows is described without asking a majority. Libraries describe a
  // table before they use it, and such a table must work on every side of a network partition (I470).
  if (known?.isAvailable !== true) await confirm(context);
  const table = described(json, context);
  return { Table: description(table, context, { status: "ACTIVE", size: await context.sizes.of(table) }) };
};

export const listTables: Operation = async (json, { catalog, caller }) => {
  const { Limit: limit = 100, ExclusiveStartTableName: after = "" } = readRequest(LIST_TABLES, json);
  const names = catalog.all().map(({ name }) => name);
  const shown = names.filter((name) => name > after && bucketRights.some((right) => caller.may(right, name)));
  return {
    TableNames: shown.slice(0, limit),
    LastEvaluatedTableName: shown.length > limit ? shown[limit - 1] : undefined,
  };
};

export const updateTimeToLive: Operation = async (json, context) => {
  const { TableName, TimeToLiveSpecification } = readRequest(UPDATE_TTL, json);
  const { AttributeName, Enabled } = TimeToLiveSpecification;
  await redefine(context, context.allowed(TableName, "configure"), (table) => withTtl(table, AttributeName, Enabled));
  return { TimeToLiveSpecification };
};

export const describeTimeToLive: Operation = async (json, context) => {
  const { ttlAttribute: AttributeName } = described(json, context);
  return {
    TimeToLiveDescription: { TimeToLiveStatus: AttributeName === undefined ? "DISABLED" : "ENABLED", AttributeName },
  };
};

export const updateContinuousBackups: Operation = async (json, context) => {
  const { TableName, PointInTimeRecoverySpecification: asked } = readRequest(UPDATE_RECOVERY, json);
  const name = context.allowed(TableName, "configure");
  const { table: changed } = await change(context, name, ({ table: before, tags }) => {
    const table = foundForRecovery(before, name);
    if (asked.PointInTimeRecoveryEnabled) requireRecovery(context);
    const days = asked.RecoveryPeriodInDays ?? table.recoveryDays ?? RECOVERY_DAYS_MAX;
    return { table: { ...table, recoveryDays: asked.PointInTimeRecoveryEnabled ? days : undefined }, tags };
  });
  return { ContinuousBackupsDescription: describeRecovery(changed, context) };
};

export const describeContinuousBackups: Operation = async (json, context) => {
  const name = visible(context, readRequest(OF_TABLE, json).TableName);
  const table = foundForRecovery(context.catalog.find(name), name);
  return { ContinuousBackupsDescription: describeRecovery(table, context) };
};

/** Returns Amazon's default quotas. Kvorum does not throttle by them. */
export const describeLimits: Operation = async () => ({
  AccountMaxReadCapacityUnits: 80_000,
  AccountMaxWriteCapacityUnits: 80_000,
  TableMaxReadCapacityUnits: 40_000,
  TableMaxWriteCapacityUnits: 40_000,
});

/**
 * The operation DescribeEndpoints. It returns the address by which the client has reached this node, which may be that
 * of a load balancer.
 */
export const describeEndpoints: Operation = async (_json, { host }) => ({
  Endpoints: [{ Address: host, CachePeriodInMinutes: 1_440 }],
});

/**
 * Returns the name of a table that the caller may see, which is one on which it has any permission. Otherwise it
 * throws.
 */
export function visible(context: Context, nameOrArn: string): string {
  const name = context.allowed(nameOrArn, []);
  return bucketRights.some((right) => context.caller.may(right, name)) ? name : context.allowed(name, "read");
}

interface Changed {
  readonly table: Table;
  readonly deleted: readonly GlobalIndex[];
}

/**
 * Creates, changes or deletes the table `name`: `edit` gets its current definition and tags, and returns the new ones.
 * If the SDK sends an invocation ID, its retries of the request are recognized by that, so that the change takes effect
 * only once.
 */
export async function change(context: Context, name: string, edit: (before: Named) => Named): Promise<Changed> {
  const { registry, deadlineAtMs, obstacle, requester } = context;
  const call = { name: operationName(context, 0), ageMs: earlierAttemptsMs(context) };
  const { table, deletedIndexes = [] } = await registry.change(
    name,
    { ...call, deadlineAtMs, obstacle, requester },
    edit,
  );
  return { table: found(table, name), deleted: deletedIndexes };
}

function redefine(context: Context, name: string, edit: (table: Table) => Table): Promise<Changed> {
  return change(context, name, ({ table, tags }) => ({ table: edit(found(table, name)), tags }));
}

function described(json: unknown, context: Context): Table {
  const name = visible(context, readRequest(OF_TABLE, json).TableName);
  return found(context.catalog.find(name), name);
}

export function found(table: Table | undefined, name: string): Table {
  if (table !== undefined) return table;
  throw new DynamoError("ResourceNotFoundException", `Requested resource not found: Table: ${name} not found`);
}

function foundForRecovery(table: Table | undefined, name: string): Table {
  if (table !== undefined) return table;
  throw new DynamoError("TableNotFoundException", `Table not found: ${name}`);
}

function occasionOf({ clock }: Context): Occasion {
  return { nowMs: clock.wallMs(), unique: randomUUID() };
}
