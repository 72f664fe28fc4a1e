/**
 * Messages by which a member collects the other members' parts of a cluster-wide report: the risk report, or a report
 * of their APIs.
 */
import { faultKinds } from "../base/failure.js";
import { withSort, writeSort } from "./codec-parts.js";
import { declared, reply, request } from "./descriptor.js";
import {
  fields,
  flag,
  joined,
  list,
  oneOf,
  optional,
  packed,
  since,
  string,
  u16,
  unsent,
  uvarint,
  type ValueOf,
} from "./fields.js";

/** One member's part of the risk report. Ages are in milliseconds, and `since` is in milliseconds since the epoch. */
const risks = fields({
  upMs: uvarint,
  filling: list(u16),
  damaged: uvarint,
  hints: uvarint,
  oldestHintAgeMs: uvarint,
  tombstones: uvarint,
  oldestTombstone: optional(
    fields({ bucket: string, key: string, sort: unsent<string>(), since: uvarint, why: string }),
  ),
  compared: list(fields({ name: string, agoMs: uvarint })),
  faults: list(fields({ kind: oneOf(faultKinds), count: uvarint, agoMs: uvarint, id: string, isLasting: flag })),
  /**
   * `filling` lists the partitions that the member is still copying from other owners. These are the ones among them in
   * which it may have lost writes that it had voted for.
   */
  emptied: since(2, list(u16), []),
  /**
   * For each bucket, how many keys the member stores that do not match the bucket's kind, such as eventually consistent
   * keys in a strongly consistent bucket.
   */
  strays: since(2, list(fields({ bucket: string, keys: uvarint })), []),
  /** The member's keys that have the most items, in ordered buckets. */
  collections: since(2, list(fields({ bucket: string, key: string, items: uvarint })), []),
});

/**
 * Encodes `risks`, followed by the sort key of the oldest tombstone. The sort key comes last because release 0.1 does
 * not know it. That release does not send `emptied` either, so all partitions in its `filling` are assumed to have lost
 * votes.
 */
const risksWithSort: typeof risks = {
  write(writer, said) {
    risks.write(writer, said);
    if (said.oldestTombstone !== undefined) writeSort(writer, said.oldestTombstone.sort);
  },
  read(reader, protocol) {
    const said = risks.read(reader, protocol);
    if (protocol === 1) return { ...said, emptied: said.filling };
    return { ...said, oldestTombstone: said.oldestTombstone && withSort(reader, said.oldestTombstone) };
  },
};

const progress = packed({
  /**
   * Whether too few other members have confirmed that this member did not start from an old copy of its data. Until
   * they have, it may not vote.
   */
  isUnconfirmed: flag,
  /** Whether the member is building an index. */
  isIndexing: flag,
});

export const reportMessages = declared({
  /** Asks for a member's part of the risk report. */
  risk: request({ number: 74, size: "small", carries: "no-state", ...fields({}) }),
  "risk-said": reply({
    number: 75,
    size: "list",
    ...joined(risksWithSort, since(2, progress, { isUnconfirmed: false, isIndexing: false })),
    check: ({ filling, emptied, strays }, valid) =>
      valid.each([...filling, ...emptied], (partition) => valid.partition(partition)) ??
      valid.each(strays, ({ bucket }) => valid.bucket(bucket)),
  }),
  /** Asks for what a member's APIs know about a topic, such as their clients' requests. */
  report: request({ number: 78, size: "small", carries: "no-state", ...fields({ topic: string }) }),
  /** The response to `report`. `json` is empty if the member's APIs have no report on that topic. */
  "report-said": reply({ number: 79, size: "any", ...fields({ json: string }) }),
});

export type RiskSaid = ValueOf<(typeof reportMessages)["risk-said"]>;
