/** The request fields of CreateTable and UpdateTable, with their bounds. */
import { invalid, invalidParameter } from "../errors.js";
import { asString } from "../json.js";
import { indexName, tableCalled } from "../members.js";
import { boolean, integer, list, oneOf, required, structure, text, type Read, type Shape } from "../shapes.js";
import { projectionTypes, streamViewTypes } from "../table.js";

export const keyAttributeName = text({ min: 1, max: 255 });

const AttributeDefinitions = list(
  structure({ AttributeName: required(keyAttributeName), AttributeType: required(oneOf("B", "N", "S")) }),
);
const keyElement = structure({ AttributeName: required(keyAttributeName), KeyType: required(oneOf("HASH", "RANGE")) });
const keyElements = list(keyElement, { min: 1 });
/**
 * The validator for the `KeySchema` of a table or a local index, which has at most two elements. It checks that length
 * itself, because Amazon's message for it shows the elements as Java objects.
 */
const KeySchema = required<Read<typeof keyElements>>({
  read(json, reading) {
    const elements = keyElements.read(json, reading);
    const shown = elements.map(
      (each) => `KeySchemaElement(attributeName=${each?.AttributeName}, keyType=${each?.KeyType})`,
    );
    reading.bound(shown, "length", elements.length, { max: 2 });
    return elements;
  },
});
const Projection = required(
  structure({
    ProjectionType: oneOf(...projectionTypes),
    NonKeyAttributes: list(keyAttributeName, { min: 1, max: 20 }),
  }),
);

const units = required(integer({ min: 1 }));
const CAPACITY = {
  ProvisionedThroughput: structure({ WriteCapacityUnits: units, ReadCapacityUnits: units }),
  OnDemandThroughput: structure({ MaxReadRequestUnits: integer(), MaxWriteRequestUnits: integer() }),
  WarmThroughput: structure({ ReadUnitsPerSecond: integer(), WriteUnitsPerSecond: integer() }),
};
const capacity = structure(CAPACITY);

const IndexName = required(indexName);
const localIndex = structure({ IndexName, KeySchema, Projection });
const globalIndex = structure({
  IndexName,
  KeySchema: required(keyElements),
  Projection,
  ...CAPACITY,
});
const StreamSpecification = structure({ StreamEnabled: required(boolean), StreamViewType: oneOf(...streamViewTypes) });

/**
 * The validator for a request's list of tags. The lengths of keys and values are checked in tags.ts, because Amazon has
 * special messages for them.
 */
export const tagList = list(structure({ Key: required(text()), Value: required(text()) }));

/**
 * A sentence for the errors about unsupported features that Terraform switches on with a separate call, right after it
 * has created a table. If that call fails, Terraform marks the table as tainted, and would replace it in its next run.
 */
export const TAINT_WARNING =
  "If Terraform or OpenTofu has just created this table, it is now tainted, and the next apply deletes it with its items: run untaint first";

/**
 * Creates the validator for a request field that asks for a feature which Kvorum lacks. It is rejected, because
 * ignoring it would pretend that the feature is on. An empty list asks for nothing, and is accepted.
 */
const unserved = (feature: string, advice: string): Shape<undefined> => ({
  read(json) {
    if (!Array.isArray(json) || json.length > 0) throw invalid(`${feature} are not supported: ${advice}`);
  },
});
const USE_ZONES = "the members of one cluster can be in several zones";
const ofGlobalTables = unserved("Global tables", USE_ZONES);
const ofReplicas = unserved("Global tables", `${USE_ZONES}. ${TAINT_WARNING}`);
const ofVectorIndexes = unserved("Vector indexes", "Kvorum has local and global ones");

const TABLE_CLASSES = ["STANDARD", "STANDARD_INFREQUENT_ACCESS"];
/**
 * The validator for the request field `TableClass`. It does not use `oneOf`, because Amazon words this error
 * differently from those of other enums.
 */
const TableClass: Shape<string> = {
  read(json) {
    const name = asString(json);
    if (TABLE_CLASSES.includes(name)) return name;
    throw invalid(
      `Invalid table-class parameter provided. Please try again with a valid table-class value: [${TABLE_CLASSES.join(", ")}].`,
    );
  },
};

const SETTINGS = {
  BillingMode: oneOf("PROVISIONED", "PAY_PER_REQUEST"),
  ...CAPACITY,
  StreamSpecification,
  SSESpecification: structure({
    Enabled: boolean,
    KMSMasterKeyId: text({ max: 2048 }),
    SSEType: oneOf("AES256", "KMS"),
  }),
  TableClass,
  DeletionProtectionEnabled: boolean,
  GlobalTableSettingsReplicationMode: ofGlobalTables,
};

export const CREATE_TABLE = structure({
  AttributeDefinitions: required(AttributeDefinitions),
  TableName: tableCalled,
  ...SETTINGS,
  KeySchema,
  GlobalSecondaryIndexes: list(globalIndex),
  LocalSecondaryIndexes: list(localIndex),
  Tags: tagList,
  ResourcePolicy: unserved("Resource policies", "a token says which tables its holder may use"),
  GlobalTableSourceArn: ofGlobalTables,
  VectorIndexes: ofVectorIndexes,
});

export const UPDATE_TABLE = structure({
  AttributeDefinitions,
  TableName: tableCalled,
  ...SETTINGS,
  GlobalSecondaryIndexUpdates: list(
    structure({ Update: structure({ IndexName, ...CAPACITY }), Create: globalIndex, Delete: structure({ IndexName }) }),
  ),
  ReplicaUpdates: ofReplicas,
  MultiRegionConsistency: ofReplicas,
  GlobalTableWitnessUpdates: ofReplicas,
  DisassociationProtectionEnabled: ofGlobalTables,
  VectorIndexUpdates: ofVectorIndexes,
});

export type CreateTable = Read<typeof CREATE_TABLE>;
export type UpdateTable = Read<typeof UPDATE_TABLE>;
export type Definitions = Read<typeof AttributeDefinitions>;
export type KeyElements = Read<typeof KeySchema>;
export type IndexMembers = Read<typeof localIndex>;
export type GlobalIndexMembers = Read<typeof globalIndex>;
export type CapacityMembers = Read<typeof capacity>;
export type StreamMembers = Read<typeof StreamSpecification>;
export type TagMembers = Read<typeof tagList>;

/**
 * Validates `SSESpecification` as Amazon does. Kvorum encrypts nothing with it, but a definition that works here must
 * also work at Amazon.
 */
export function checkEncryption({ SSESpecification }: CreateTable | UpdateTable): void {
  const { Enabled, SSEType: type, KMSMasterKeyId: key } = SSESpecification ?? {};
  if (Enabled === false && (type ?? key) !== undefined)
    throw invalidParameter(`${type ? "SSEType" : "KMSMasterKeyId"} can not be specified if Enabled is false`);
  if (type === "AES256") throw invalidParameter("SSEType AES256 is not supported");
  if (key !== undefined && type === undefined)
    throw invalidParameter("SSEType KMS is required if KMSMasterKeyId is specified");
}

/**
 * The time and the random value that a change of a table needs. They are passed in, so that the change is a pure
 * function.
 */
export interface Occasion {
  readonly nowMs: number;
  /** A random UUID, from which a new table, or a global index that is added to an existing one, gets its ID. */
  readonly unique: string;
}
