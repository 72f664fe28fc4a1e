/**
 * The throughput settings of tables and indexes. They are validated and reported back as Amazon does, but limit
 * nothing.
 */
import { invalid, invalidParameter } from "../errors.js";
import type { Capacity, Units } from "../table.js";
import type { CapacityMembers } from "./members.js";

const UNITS_MAX = 1_000_000_000_000;
/** The value with which a request removes a limit of `OnDemandThroughput`. */
const NO_LIMIT = -1;
/**
 * Amazon's default for the warm throughput (the rate that it promises to serve at once) of a table or an index with
 * on-demand billing, in capacity units per second. At least this is reported for such a table or index.
 */
const WARM = { read: 12_000, write: 4_000 };

/**
 * Whether an index is created with its table, added to it later, or updated. Amazon words its errors differently for
 * each.
 */
export type IndexStep = "create" | "add" | "update";

const NEEDLESS_UNITS = {
  create: (name: string) =>
    `ProvisionedThroughput should not be specified for index: ${name} when BillingMode is PAY_PER_REQUEST`,
  add: (name: string) =>
    `Neither ReadCapacityUnits nor WriteCapacityUnits can be specified for index: ${name} when BillingMode is PAY_PER_REQUEST`,
  update: (name: string) =>
    `The only Updates for index: ${name} when TableThroughputMode is PAY_PER_REQUEST can be to OnDemandThroughput, WarmThroughput`,
};
const MISSING_UNITS = {
  create: "ProvisionedThroughput is not specified",
  add: "Both ReadCapacityUnits and WriteCapacityUnits must be specified",
  update: "ProvisionedThroughput must be specified",
};

/**
 * A table's throughput settings after a CreateTable or an UpdateTable with the fields `members`. `before` is undefined
 * for a new table. Throws if the requested settings are invalid, or do not fit the billing mode.
 */
export function tableCapacityOf(
  before: Capacity | undefined,
  members: CapacityMembers,
  isProvisioned: boolean,
): Capacity {
  if (!isProvisioned && members.ProvisionedThroughput !== undefined)
    throw invalidParameter(
      "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST",
    );
  const capacity = changed(before ?? {}, members, isProvisioned);
  if (isProvisioned && capacity.provisioned === undefined)
    throw invalidParameter(
      "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED",
    );
  refuseColder("table", before, capacity, members);
  return capacity;
}

export function indexCapacityOf(
  name: string,
  before: Capacity | undefined,
  members: CapacityMembers,
  isProvisioned: boolean,
  step: IndexStep,
): Capacity {
  if (!isProvisioned && members.ProvisionedThroughput !== undefined) throw invalidParameter(NEEDLESS_UNITS[step](name));
  const capacity = changed(before ?? {}, members, isProvisioned);
  if (isProvisioned && capacity.provisioned === undefined)
    throw invalidParameter(`${MISSING_UNITS[step]} for index: ${name}`);
  refuseColder(`index ${name}`, before, capacity, members);
  return capacity;
}

/**
 * The `WarmThroughput` to report for a table or an index, which at Amazon is the rate that it can serve at once. It is
 * what was requested, but at least the provisioned capacity, or with on-demand billing at least Amazon's default.
 */
export function warmOf({ provisioned, warm }: Capacity): { readonly read: number; readonly write: number } {
  const { read = 0, write = 0 } = provisioned ?? WARM;
  return { read: Math.max(read, warm?.read ?? 0), write: Math.max(write, warm?.write ?? 0) };
}

function refuseColder(
  subject: string,
  before: Capacity | undefined,
  { provisioned }: Capacity,
  members: CapacityMembers,
): void {
  const least = warmOf({ provisioned, warm: before?.warm });
  for (const [kind, units] of [
    ["Read", least.read],
    ["Write", least.write],
  ] as const) {
    if ((members.WarmThroughput?.[`${kind}UnitsPerSecond`] ?? units) >= units) continue;
    const initial = provisioned ? `${kind}CapacityUnits of ProvisionedThroughput` : "initial throughput for OnDemand";
    const floor = before === undefined ? initial : "current WarmThroughput, decreasing WarmThroughput is not supported";
    throw invalidParameter(`Requested ${kind}UnitsPerSecond for WarmThroughput for ${subject} is lower than ${floor}`);
  }
}

/**
 * Rejects an update that sets the provisioned throughput to what it already is, as Amazon does. `subject` names what is
 * updated, for the error message: "table", or "index" and its name.
 */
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
