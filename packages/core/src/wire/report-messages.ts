/**
 * Messages by which a member collects the other members' parts of a cluster-wide report. That is either the risk
 * report, or a report in JSON that is asked for by its name, such as an API's statistics on its clients' requests.
 */
import { faultKinds } from "../base/failure.js";
import { declared, reply, request } from "./descriptor.js";
import { fields, flag, joined, list, oneOf, optional, packed, string, u16, uvarint, type ValueOf } from "./fields.js";

export const tombstoneFields = { bucket: string, key: string, sort: optional(string), since: uvarint, why: string };

/** One member's part of the risk report. Ages are in milliseconds, and `since` is in milliseconds since the epoch. */
export const riskFields = {
  upMs: uvarint,
  filling: list(u16),
  damaged: uvarint,
  hints: uvarint,
  oldestHintAgeMs: uvarint,
  tombstones: uvarint,
  oldestTombstone: optional(fields(tombstoneFields)),
  compared: list(fields({ name: string, agoMs: uvarint })),
  faults: list(fields({ kind: oneOf(faultKinds), count: uvarint, agoMs: uvarint, id: string, isLasting: flag })),
  /**
   * The partitions in which the member may have lost writes that it had voted for in consensus. They are a subset of
   * `filling`, the partitions that it is still copying from other owners.
   */
  emptied: list(u16),
  /**
   * For each bucket, how many keys the member stores that were written as if the bucket were of another kind, such as
   * eventually consistent keys in a strongly consistent bucket.
   */
  strays: list(fields({ bucket: string, keys: uvarint })),
  /** The member's keys that have the most items, in ordered buckets. */
  collections: list(fields({ bucket: string, key: string, items: uvarint })),
};

export const riskProgress = packed({
  /**
   * After a start, a member asks the others to confirm that it does not run on an old copy of its data directory. This
   * is true while too few of them have done so. The member may not vote in consensus until then.
   */
  isUnconfirmed: flag,
  /** Whether the member is building an index. */
  isIndexing: flag,
});

export const reportMessages = declared({
  /**
   * Asks a member what currently puts its data at risk, such as undelivered hints, partitions that it is still copying,
   * and recent faults. The responses of all members make up the cluster's risk report for operators.
   */
  risk: request({ number: 74, size: "small", carries: "no-state", ...fields({}) }),
  "risk-said": reply({
    number: 75,
    size: "list",
    ...joined(fields(riskFields), riskProgress),
    check: ({ filling, emptied, strays }, valid) =>
      valid.each([...filling, ...emptied], (partition) => valid.partition(partition)) ??
      valid.each(strays, ({ bucket }) => valid.bucket(bucket)),
  }),
  /**
   * Asks a member for a report that one of its APIs keeps, for example on its clients' requests. `topic` is the name of
   * that report.
   */
  report: request({ number: 78, size: "small", carries: "no-state", ...fields({ topic: string }) }),
  /**
   * The response to `report`, which asks a member for one of its reports by name, such as statistics on its clients'
   * requests. `json` is empty if the member has no report with that name.
   */
  "report-said": reply({ number: 79, size: "any", ...fields({ json: string }) }),
});

export type RiskSaid = ValueOf<(typeof reportMessages)["risk-said"]>;
