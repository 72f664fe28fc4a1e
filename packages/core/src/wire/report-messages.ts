/** Messages by which a member collects the others' parts of a report: on risks, or on what their APIs know. */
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

/** Ages are in milliseconds, `since` in milliseconds since the epoch. */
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
  /** Those of `filling` in which it may lack writes that it has voted for. */
  emptied: since(2, list(u16), []),
  /** How many keys it has that are not of their bucket's kind. */
  strays: since(2, list(fields({ bucket: string, keys: uvarint })), []),
  /** Its keys with the most items. */
  collections: since(2, list(fields({ bucket: string, key: string, items: uvarint })), []),
});

/** The tombstone's sort key follows these, where release 0.1 does not look. In that release, every filling partition counts as emptied. */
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
  /** Whether too few members have confirmed its start, so that it has no vote. */
  isUnconfirmed: flag,
  /** Whether it is building an index. */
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
  /** `json`: empty if the member's APIs make no such report. */
  "report-said": reply({ number: 79, size: "any", ...fields({ json: string }) }),
});

export type RiskSaid = ValueOf<(typeof reportMessages)["risk-said"]>;
