/**
 * Encryption and point-in-time recovery. Tables ask for them, but only the operator can provide them, with encrypted
 * disks and backups. A table keeps what it has asked for, and is described as having it only if the operator has
 * declared it with `--dynamodb-provided` (I541).
 */
import type { Home } from "../arn.js";
import { invalid } from "../errors.js";
import type { Table } from "../table.js";
import { TAINT_WARNING, type CreateTable, type UpdateTable } from "./members.js";

export const provisions = ["encryption", "recovery"] as const;
export type Provision = (typeof provisions)[number];

export interface Providing extends Home {
  readonly provided: readonly Provision[];
}

export const RECOVERY_DAYS_MAX = 35;
const AMAZONS_KEY = "alias/aws/dynamodb";

export function asksFor(table: Table | undefined, provision: Provision): boolean {
  return (provision === "encryption" ? table?.encryptionKey : table?.recoveryDays) !== undefined;
}

export function encryptionKeyAfter(
  before: string | undefined,
  { SSESpecification: asked }: CreateTable | UpdateTable,
): string | undefined {
  if (asked === undefined) return before;
  return (asked.Enabled ?? asked.SSEType !== undefined) ? asked.KMSMasterKeyId || AMAZONS_KEY : undefined;
}

/**
 * The table's `SSEDescription`, which reports encryption at rest. Kvorum does not encrypt its data folder. So this is
 * undefined unless the table has asked for encryption, and the operator has declared with `--dynamodb-provided` that
 * the disks are encrypted.
 */
export function describeEncryption(
  { encryptionKey: key }: Table,
  { region, account, provided }: Providing,
): object | undefined {
  if (key === undefined || !provided.includes("encryption")) return undefined;
  const resource = key.startsWith("alias/") ? key : `key/${key}`;
  const KMSMasterKeyArn = key.startsWith("arn:") ? key : `arn:aws:kms:${region}:${account}:${resource}`;
  return { Status: "ENABLED", SSEType: "KMS", KMSMasterKeyArn };
}

/**
 * Refuses to switch on a table's point-in-time recovery, unless the operator has declared with `--dynamodb-provided`
 * that backups are scheduled. The error is a ValidationException, and not `ContinuousBackupsUnavailableException`,
 * which Terraform would retry for minutes.
 */
export function requireRecovery({ provided }: Providing): void {
  if (provided.includes("recovery")) return;
  throw invalid(
    `Point-in-time recovery is not provided here: schedule kvorum backup, and start all members with --dynamodb-provided recovery. ${TAINT_WARNING}`,
  );
}

/**
 * Amazon's `ContinuousBackupsDescription`, whose `ContinuousBackupsStatus` is `ENABLED` for every table. It has no
 * earliest or latest restorable time, because the node does not know when backups were taken. Recovery is shown as
 * enabled only if the table has asked for it, and the operator has declared that backups are scheduled (`provided`).
 */
export function describeRecovery(table: Table, { provided }: Providing): object {
  const days = provided.includes("recovery") ? table.recoveryDays : undefined;
  return {
    ContinuousBackupsStatus: "ENABLED",
    PointInTimeRecoveryDescription: {
      PointInTimeRecoveryStatus: days === undefined ? "DISABLED" : "ENABLED",
      RecoveryPeriodInDays: days,
    },
  };
}
