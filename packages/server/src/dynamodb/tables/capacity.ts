/** The throughput of tables and indexes. It is checked and repeated as Amazon does, and limits nothing. */
import { invalid, invalidParameter } from "../errors.js";
import type { Capacity, Units } from "../table.js";
import type { CapacityMembers } from "./members.js";

const UNITS_MAX = 1_000_000_000_000;
/** Removes a limit of `OnDemandThroughput`. */
const NO_LIMIT = -1;

export function tableCapacityOf(before: Capacity, members: CapacityMembers, isProvisioned: boolean): Capacity {
  if (!isProvisioned && members.ProvisionedThroughput !== undefined)
    throw invalidParameter(
      "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST",
    );
  const capacity = changed(before, members, isProvisioned);
  if (isProvisioned && capacity.provisioned === undefined)
    throw invalidParameter(
      "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED",
    );
  return capacity;
}

export function indexCapacityOf(
  name: string,
  before: Capacity,
  members: CapacityMembers,
  isProvisioned: boolean,
): Capacity {
  if (!isProvisioned && members.ProvisionedThroughput !== undefined)
    throw invalidParameter(
      `ProvisionedThroughput should not be specified for index: ${name} when BillingMode is PAY_PER_REQUEST`,
    );
  const capacity = changed(before, members, isProvisioned);
  if (isProvisioned && capacity.provisioned === undefined)
    throw invalidParameter(`ProvisionedThroughput must be specified for index: ${name}`);
  return capacity;
}

/** `subject`: "table", or "index" and its name. */
export function refuseSameThroughput(subject: string, { provisioned }: Capacity, members: CapacityMembers): void {
  const { ReadCapacityUnits: read, WriteCapacityUnits: write } = members.ProvisionedThroughput ?? {};
  if (provisioned === undefined || provisioned.read !== read || provisioned.write !== write) return;
  const same = (units: string, value: number | undefined): string =>
    `Current ${units} provisioned for the ${subject}: ${value}. Requested ${units}: ${value}.`;
  throw invalid(
    `The provisioned throughput for the ${subject} will not change. The requested value equals the current value. ` +
      `${same("ReadCapacityUnits", read)} ${same("WriteCapacityUnits", write)} ` +
      "Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.",
  );
}

function changed(before: Capacity, members: CapacityMembers, isProvisioned: boolean): Capacity {
  const { ProvisionedThroughput: provisioned, OnDemandThroughput: onDemand, WarmThroughput: warm } = members;
  for (const [name, value] of Object.entries(provisioned ?? {}))
    if (value > UNITS_MAX) throw invalid(`Given value ${value} for ${name} is out of bounds`);
  for (const [name, value] of Object.entries(onDemand ?? {})) {
    if (isProvisioned)
      throw invalidParameter(
        `${name} for OnDemandThroughput cannot be specified when table BillingMode is PROVISIONED.`,
      );
    if (value < 1 && value !== NO_LIMIT)
      throw invalidParameter(`Requested ${name} for OnDemandThroughput for table is outside of valid range`);
  }
  const capacity = { warm: merged(before.warm, warm?.ReadUnitsPerSecond, warm?.WriteUnitsPerSecond) };
  if (!isProvisioned)
    return {
      ...capacity,
      onDemand: merged(before.onDemand, onDemand?.MaxReadRequestUnits, onDemand?.MaxWriteRequestUnits),
    };
  return {
    ...capacity,
    provisioned: merged(before.provisioned, provisioned?.ReadCapacityUnits, provisioned?.WriteCapacityUnits),
  };
}

function merged(before: Units | undefined, read = before?.read, write = before?.write): Units | undefined {
  const units = { read: read === NO_LIMIT ? undefined : read, write: write === NO_LIMIT ? undefined : write };
  return units.read === undefined && units.write === undefined ? undefined : units;
}
