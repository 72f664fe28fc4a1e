/** Describes a table as Amazon's `TableDescription`. Fields that are undefined are left out of the JSON. */
import { tableArn } from "../arn.js";
import { enabledStream, type Capacity, type GlobalIndex, type Index, type Table } from "../table.js";
import type { KeySchema } from "../values/keys.js";
import { warmOf } from "./capacity.js";
import { describeEncryption, type Providing } from "./provisions.js";
import { keyAttributesOf } from "./schema.js";

export interface Size {
  readonly count: number;
  readonly bytes: number;
}

export interface TableSize extends Size {
  /** The size of each index, by its name. */
  readonly indexes: ReadonlyMap<string, Size>;
}

export interface Moment {
  /**
   * The table status to report. Kvorum completes the creation, update or deletion of a table before it responds, so
   * DescribeTable always says `ACTIVE`. The other statuses appear only in the response to the change itself, because
   * Amazon's response has them.
   */
  readonly status: "CREATING" | "ACTIVE" | "UPDATING" | "DELETING";
  readonly size?: TableSize;
  /**
   * The global indexes that the UpdateTable being responded to has deleted. The table no longer has them, but the
   * response still lists them, as `DELETING`.
   */
  readonly deleted?: readonly GlobalIndex[];
}

export function describeTable(table: Table, home: Providing, { status, size, deleted = [] }: Moment): object {
  const arn = tableArn(home, table.name);
  const ofIndex = (index: Index): object => describeIndex(index, arn, size?.indexes.get(index.name));
  const ofGlobal = (index: GlobalIndex, shown: Moment["status"]): object => ({
    ...ofIndex(index),
    IndexStatus: shown,
    Backfilling: index.status === "CREATING" ? true : undefined,
    ...describeCapacity(index.capacity, status),
  });
  const enabled = enabledStream(table);
  const latest = table.streams.at(-1);
  const globalIndexes = [
    ...table.globalIndexes.map((index) => ofGlobal(index, status === "CREATING" ? status : index.status)),
    ...deleted.map((index) => ofGlobal(index, "DELETING")),
  ];
  return {
    AttributeDefinitions: keyAttributesOf(table).map(({ name, type }) => ({
      AttributeName: name,
      AttributeType: type,
    })),
    TableName: table.name,
    KeySchema: describeKey(table.key),
    TableStatus: status,
    CreationDateTime: table.createdAtMs / 1000,
    ...describeCapacity(table.capacity, status),
    TableSizeBytes: size?.bytes ?? 0,
    ItemCount: size?.count ?? 0,
    TableArn: arn,
    TableId: table.id,
    BillingModeSummary: describeBilling(table),
    LocalSecondaryIndexes: unlessEmpty(table.localIndexes.map(ofIndex)),
    GlobalSecondaryIndexes: unlessEmpty(globalIndexes),
    StreamSpecification: enabled && { StreamEnabled: true, StreamViewType: enabled.viewType },
    LatestStreamLabel: latest?.label,
    LatestStreamArn: latest && `${arn}/stream/${latest.label}`,
    SSEDescription: describeEncryption(table, home),
    TableClassSummary: table.tableClass && {
      TableClass: table.tableClass,
      LastUpdateDateTime: table.classAtMs && table.classAtMs / 1000,
    },
    DeletionProtectionEnabled: table.isProtected,
  };
}

export function describeKey({ hash, range }: KeySchema): object[] {
  return [
    ...hash.map(({ name }) => ({ AttributeName: name, KeyType: "HASH" })),
    ...range.map(({ name }) => ({ AttributeName: name, KeyType: "RANGE" })),
  ];
}

function describeIndex({ name, key, projection }: Index, arn: string, size: Size | undefined): object {
  return {
    IndexName: name,
    KeySchema: describeKey(key),
    Projection: { ProjectionType: projection.type, NonKeyAttributes: unlessEmpty(projection.attributes) },
    IndexSizeBytes: size?.bytes ?? 0,
    ItemCount: size?.count ?? 0,
    IndexArn: `${arn}/index/${name}`,
  };
}

/** The `BillingModeSummary`. Amazon has none for a table that has always been provisioned. */
function describeBilling({ capacity, onDemandAtMs }: Table): object | undefined {
  if (onDemandAtMs === undefined) return undefined;
  return {
    BillingMode: capacity.provisioned ? "PROVISIONED" : "PAY_PER_REQUEST",
    LastUpdateToPayPerRequestDateTime: onDemandAtMs / 1000,
  };
}

function describeCapacity(capacity: Capacity, status: Moment["status"]): object {
  const { provisioned, onDemand } = capacity;
  const warm = status === "CREATING" && capacity.warm === undefined ? undefined : warmOf(capacity);
  return {
    ProvisionedThroughput: {
      NumberOfDecreasesToday: 0,
      ReadCapacityUnits: provisioned?.read ?? 0,
      WriteCapacityUnits: provisioned?.write ?? 0,
    },
    OnDemandThroughput: onDemand && { MaxReadRequestUnits: onDemand.read, MaxWriteRequestUnits: onDemand.write },
    // The warm throughput's `Status` is always `ACTIVE`, because Terraform keeps polling the table until it is.
    WarmThroughput: warm && { ReadUnitsPerSecond: warm.read, WriteUnitsPerSecond: warm.write, Status: "ACTIVE" },
  };
}

function unlessEmpty<T>(all: readonly T[]): readonly T[] | undefined {
  return all.length > 0 ? all : undefined;
}
