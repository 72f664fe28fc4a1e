/** The table that a CreateTable asks for. */
import { tableBucket } from "@kvorum/core";
import { echo, invalid, invalidParameter } from "../errors.js";
import type { GlobalIndex, Table } from "../table.js";
import { tableCapacityOf } from "./capacity.js";
import { checkEncryption, type CreateTable, type Occasion } from "./members.js";
import { encryptionKeyAfter } from "./provisions.js";
import { checkDefinitions, checkIndexes, GLOBAL_INDEXES_MAX, globalIndexOf } from "./schema.js";
import { keyAttributesOf, keySchemaOf, localIndexesOf } from "./schema.js";
import { checkStreamMembers, streamsAfter } from "./stream-settings.js";
import { saysAvailable, tagsOf, type Tags } from "./tags.js";

/**
 * Validates the request, and builds its table without a name and a bucket, which {@link named} adds.
 * @throws DynamoError
 */
export function newTable(request: CreateTable, { nowMs, unique }: Occasion): { table: Table; tags: Tags } {
  const { AttributeDefinitions: definitions, LocalSecondaryIndexes: local, StreamSpecification: stream } = request;
  const isProvisioned = request.BillingMode !== "PAY_PER_REQUEST";
  const capacity = tableCapacityOf(undefined, request, isProvisioned);
  if (request.KeySchema.length > definitions.length)
    throw invalid("Invalid KeySchema: Some index key attribute have no definition");
  const key = keySchemaOf(request.KeySchema, definitions);
  checkDefinitions(definitions);
  const tags = tagsOf(request.Tags ?? []);
  const table: Table = {
    name: "",
    bucket: "",
    id: unique,
    createdAtMs: nowMs,
    revision: 0,
    key,
    capacity,
    streams: [],
    isAvailable: saysAvailable(tags),
    localIndexes: local === undefined ? [] : localIndexesOf(local, definitions, key),
    globalIndexes: globalIndexesOf(request, isProvisioned),
    isProtected: request.DeletionProtectionEnabled === true,
    encryptionKey: encryptionKeyAfter(undefined, request),
    onDemandAtMs: isProvisioned ? undefined : nowMs,
    tableClass: request.TableClass,
  };
  checkIndexes(table);
  checkAllUsed(table, request);
  checkEncryption(request);
  if (stream !== undefined) checkStreamMembers(stream, "create");
  return { table: stream?.StreamEnabled ? { ...table, streams: streamsAfter(table, stream, nowMs) } : table, tags };
}

export function named(table: Table, name: string): Table {
  return { ...table, name, bucket: tableBucket(name, table.id.slice(-12)) };
}

function globalIndexesOf(request: CreateTable, isProvisioned: boolean): GlobalIndex[] {
  const { GlobalSecondaryIndexes: all, AttributeDefinitions: definitions } = request;
  if (all === undefined) return [];
  if (all.length === 0) throw invalidParameter("List of GlobalSecondaryIndexes is empty");
  if (all.length > GLOBAL_INDEXES_MAX)
    throw invalidParameter(`GlobalSecondaryIndex count exceeds the per-table limit of ${GLOBAL_INDEXES_MAX}`);
  return all.map((each, at) => ({
    ...globalIndexOf(each, definitions, isProvisioned, "create"),
    id: `g${at}`,
    status: "ACTIVE",
  }));
}

function checkAllUsed(table: Table, { AttributeDefinitions: definitions }: CreateTable): void {
  const used = keyAttributesOf(table).map(({ name }) => name);
  if (used.length === definitions.length) return;
  if (table.localIndexes.length + table.globalIndexes.length === 0)
    throw invalidParameter(
      "Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions",
    );
  const defined = definitions.map(({ AttributeName }) => AttributeName);
  throw invalidParameter(
    echo(
      `Some AttributeDefinitions are not used. AttributeDefinitions: [${defined.join(", ")}], keys used: [${used.join(", ")}]`,
    ),
  );
}
