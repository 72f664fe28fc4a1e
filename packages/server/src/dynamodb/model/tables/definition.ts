/**
 * What a restore copies of a DynamoDB table, and how it builds a table from that. It copies the definition and the
 * tags, but not what identifies one particular table, such as its name, ID, bucket and time of creation.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { DynamoError, invalid } from "../errors.js";
import { readRequest } from "../shapes.js";
import { enabledStream, projectionTypes, streamViewTypes } from "../table.js";
import type { GlobalIndex, Index, Stream, Table } from "../table.js";
import { named, newTable } from "./create.js";
import { describeKey } from "./describe.js";
import { CREATE_TABLE, type Occasion } from "./members.js";
import { RECOVERY_DAYS_MAX } from "./provisions.js";
import { keyAttributesOf } from "./schema.js";
import { streamsAfter } from "./stream-settings.js";
import type { Tags } from "./tags.js";

const attributes = z.array(z.strictObject({ name: z.string(), type: z.enum(["S", "N", "B"]) })).readonly();
const key = z.strictObject({ hash: attributes, range: attributes });
const projection = z.strictObject({ type: z.enum(projectionTypes), attributes: z.array(z.string()).readonly() });
const units = z.strictObject({ read: z.number().optional(), write: z.number().optional() }).optional();
const capacity = z.strictObject({ provisioned: units, onDemand: units, warm: units });
const index = z.strictObject({ name: z.string(), key, projection });

export const tableDefinition = z.strictObject({
  key,
  isAvailable: z.boolean().meta({ description: "As the tag kvorum:writes says" }),
  localIndexes: z.array(index).readonly(),
  globalIndexes: z.array(index.extend({ capacity })).readonly(),
  ttlAttribute: z.string().min(1).max(255).optional(),
  stream: z.enum(streamViewTypes).optional().meta({ description: "The view type of the enabled stream" }),
  isProtected: z.boolean(),
  encryptionKey: z.string().max(2048).optional(),
  recoveryDays: z.int().min(1).max(RECOVERY_DAYS_MAX).optional(),
  capacity,
  tableClass: z.string().optional(),
  tags: z.record(z.string(), z.string()),
});

export type TableDefinition = z.infer<typeof tableDefinition>;

/**
 * The parts of a table's definition that are fixed when it is created. If one of them differs in a backup, a restore
 * must delete the existing table and create it again, because `tableWith` refuses to change them.
 */
export const FIXED_PARTS = ["key", "isAvailable", "localIndexes"] as const;

/**
 * The part of a table that a restore copies. This does not compile if `Table` gains a field that is neither copied nor
 * explicitly left out here.
 */
export function definitionOf(table: Table, tags: Tags): TableDefinition {
  const { name: _name, id: _id, bucket: _bucket, revision: _revision, streams: _streams, ...rest } = table;
  const { createdAtMs: _created, onDemandAtMs: _onDemand, classAtMs: _class, globalIndexes, ...copied } = rest;
  return {
    ...(copied satisfies Record<Exclude<keyof typeof copied, keyof TableDefinition>, never>),
    globalIndexes: globalIndexes.map(({ id: _index, status: _status, ...each }) => each),
    stream: enabledStream(table)?.viewType,
    tags: Object.fromEntries(tags),
  };
}

/**
 * Builds the table that a restore needs for this definition from a backup: a new one, or the existing table `before`,
 * changed to match it. An existing table keeps its items, and also each global index and the stream if they already
 * match.
 * @throws DynamoError if CreateTable would reject the definition's keys, indexes, class or tags, if its parts
 * contradict each other, or if `before` cannot be changed into it
 */
export function tableWith(
  name: string,
  before: Table | undefined,
  definition: TableDefinition,
  occasion: Occasion,
): { readonly table: Table; readonly tags: Tags } {
  const { table: created, tags } = newTable(creationOf(name, definition), occasion);
  const { stream, tags: _, ...parts } = definition;
  const odd = FIXED_PARTS.find((part) => !isDeepStrictEqual(created[part], parts[part]));
  if (odd !== undefined) throw invalid(`The definition's ${odd} contradicts its other parts`);
  const base = before ?? named(created, name);
  const fixed = FIXED_PARTS.find((part) => !isDeepStrictEqual(base[part], created[part]));
  if (fixed !== undefined)
    throw new DynamoError("ResourceInUseException", `The table ${name} exists, and its ${fixed} can't change`);
  const globalIndexes = created.globalIndexes.map((each, at): GlobalIndex => {
    const standing = base.globalIndexes.find((other) => isSameIndex(each, other));
    const { id, status } = standing ?? { id: `${occasion.unique.slice(-10)}${at}`, status: "CREATING" };
    return { ...each, id, status, capacity: parts.globalIndexes[at]?.capacity ?? {} };
  });
  const unset = { ttlAttribute: undefined, encryptionKey: undefined, recoveryDays: undefined, tableClass: undefined };
  const isOnDemand = parts.capacity.provisioned === undefined;
  const onDemandAtMs = before?.onDemandAtMs ?? (isOnDemand ? occasion.nowMs : undefined);
  const streams = streamsWith(base, stream, occasion.nowMs);
  return { table: { ...base, ...unset, ...parts, globalIndexes, streams, onDemandAtMs }, tags };
}

function isSameIndex(a: Index, b: Index): boolean {
  return isDeepStrictEqual([a.name, a.key, a.projection], [b.name, b.key, b.projection]);
}

function streamsWith(table: Table, viewType: Stream["viewType"] | undefined, nowMs: number): readonly Stream[] {
  const enabled = enabledStream(table);
  if (enabled?.viewType === viewType) return table.streams;
  const streams = enabled === undefined ? table.streams : streamsAfter(table, { StreamEnabled: false }, nowMs);
  if (viewType === undefined) return streams;
  return streamsAfter({ ...table, streams }, { StreamEnabled: true, StreamViewType: viewType }, nowMs);
}

/**
 * Builds a CreateTable request with the keys, indexes, class and tags of a table definition from a backup, so that
 * these are validated as in a client's request. Throughput settings are left out, because UpdateTable can lead to
 * values that CreateTable rejects.
 */
function creationOf(TableName: string, definition: TableDefinition): Parameters<typeof newTable>[0] {
  const indexes = (all: readonly Index[]): object[] | undefined =>
    all.length === 0 ? undefined : all.map(indexMembersOf);
  const request = {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: keyAttributesOf(definition).map(({ name, type }) => ({
      AttributeName: name,
      AttributeType: type,
    })),
    KeySchema: describeKey(definition.key),
    LocalSecondaryIndexes: indexes(definition.localIndexes),
    GlobalSecondaryIndexes: indexes(definition.globalIndexes),
    TableClass: definition.tableClass,
    Tags: Object.entries(definition.tags).map(([Key, Value]) => ({ Key, Value })),
  };
  return readRequest(CREATE_TABLE, request);
}

function indexMembersOf({ name, key: schema, projection: { type, attributes: named } }: Index): object {
  const Projection = { ProjectionType: type, NonKeyAttributes: named.length === 0 ? undefined : named };
  return { IndexName: name, KeySchema: describeKey(schema), Projection };
}
