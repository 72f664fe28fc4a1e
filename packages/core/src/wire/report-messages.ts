/** Messages by which a member collects the others' parts of a report: on risks, or on what their doors know. */
import { faultKinds, type Fault } from "../base/failure.js";
import {
  readFlags,
  readList,
  readOneOf,
  withSort,
  writeFlags,
  writeList,
  writeOneOf,
  writeSort,
} from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

/** Asks for a member's part of the risk report. */
export interface AskRisk {
  readonly kind: "risk";
}

/** Ages are in milliseconds, `since` in milliseconds since the epoch. */
export interface RiskSaid {
  readonly kind: "risk-said";
  readonly upMs: number;
  readonly filling: readonly number[];
  /** Those of them in which it may lack writes that it has voted for. */
  readonly emptied: readonly number[];
  readonly damaged: number;
  readonly hints: number;
  readonly oldestHintAgeMs: number;
  readonly tombstones: number;
  readonly oldestTombstone:
    | {
        readonly bucket: string;
        readonly key: string;
        readonly sort?: string | undefined;
        readonly since: number;
        readonly why: string;
      }
    | undefined;
  readonly compared: readonly { readonly name: string; readonly agoMs: number }[];
  readonly faults: readonly Fault[];
  /** How many keys it has that are not of their bucket's kind. */
  readonly strays: readonly { readonly bucket: string; readonly keys: number }[];
  /** Its keys with the most items. */
  readonly collections: readonly { readonly bucket: string; readonly key: string; readonly items: number }[];
  /** Whether too few members have confirmed its start, so that it has no vote. */
  readonly isUnconfirmed: boolean;
  /** Whether it is building an index. */
  readonly isIndexing: boolean;
}

/** Asks for what a member's doors know about a topic, such as their clients' requests. */
export interface AskReport {
  readonly kind: "report";
  readonly topic: string;
}

/** `json`: empty if the member's doors make no such report. */
export interface ReportSaid {
  readonly kind: "report-said";
  readonly json: string;
}

export const reportMessages = {
  risk: request<AskRisk>({
    number: 74,
    size: "small",
    carries: "no-state",
    write: () => {},
    read: () => ({ kind: "risk" }),
  }),
  "risk-said": reply<RiskSaid>({
    number: 75,
    size: "list",
    check: ({ filling, emptied, strays }, valid) =>
      valid.each([...filling, ...emptied], (partition) => valid.partition(partition)) ??
      valid.each(strays, ({ bucket }) => valid.bucket(bucket)),
    write(writer, message) {
      const { oldestTombstone } = message;
      writer.uvarint(message.upMs);
      writeList(writer, message.filling, (partition) => writer.u16(partition));
      writer.uvarint(message.damaged);
      writer.uvarint(message.hints);
      writer.uvarint(message.oldestHintAgeMs);
      writer.uvarint(message.tombstones);
      writeFlags(writer, oldestTombstone !== undefined);
      if (oldestTombstone !== undefined) {
        writer.string(oldestTombstone.bucket);
        writer.string(oldestTombstone.key);
        writer.uvarint(oldestTombstone.since);
        writer.string(oldestTombstone.why);
      }
      writeList(writer, message.compared, ({ name, agoMs }) => {
        writer.string(name);
        writer.uvarint(agoMs);
      });
      writeList(writer, message.faults, ({ kind, count, agoMs, id, isLasting }) => {
        writeOneOf(writer, faultKinds, kind);
        writer.uvarint(count);
        writer.uvarint(agoMs);
        writer.string(id);
        writeFlags(writer, isLasting);
      });
      writeList(writer, message.emptied, (partition) => writer.u16(partition));
      writeList(writer, message.strays, ({ bucket, keys }) => {
        writer.string(bucket);
        writer.uvarint(keys);
      });
      writeList(writer, message.collections, ({ bucket, key, items }) => {
        writer.string(bucket);
        writer.string(key);
        writer.uvarint(items);
      });
      if (oldestTombstone !== undefined) writeSort(writer, oldestTombstone.sort);
      writeFlags(writer, message.isUnconfirmed, message.isIndexing);
    },
    read(reader, protocol) {
      const said = {
        kind: "risk-said" as const,
        upMs: reader.uvarint(),
        filling: readList(reader, () => reader.u16()),
        damaged: reader.uvarint(),
        hints: reader.uvarint(),
        oldestHintAgeMs: reader.uvarint(),
        tombstones: reader.uvarint(),
        oldestTombstone: readFlags(reader, 1)(0)
          ? { bucket: reader.string(), key: reader.string(), since: reader.uvarint(), why: reader.string() }
          : undefined,
        compared: readList(reader, () => ({ name: reader.string(), agoMs: reader.uvarint() })),
        faults: readList(reader, () => ({
          kind: readOneOf(reader, faultKinds),
          count: reader.uvarint(),
          agoMs: reader.uvarint(),
          id: reader.string(),
          isLasting: readFlags(reader, 1)(0),
        })),
      };
      if (protocol === 1)
        return { ...said, emptied: said.filling, strays: [], collections: [], isUnconfirmed: false, isIndexing: false };
      const added = {
        emptied: readList(reader, () => reader.u16()),
        strays: readList(reader, () => ({ bucket: reader.string(), keys: reader.uvarint() })),
        collections: readList(reader, () => ({
          bucket: reader.string(),
          key: reader.string(),
          items: reader.uvarint(),
        })),
        oldestTombstone: said.oldestTombstone && withSort(reader, said.oldestTombstone),
      };
      const flag = readFlags(reader, 2);
      return { ...said, ...added, isUnconfirmed: flag(0), isIndexing: flag(1) };
    },
  }),
  report: request<AskReport>({
    number: 78,
    size: "small",
    carries: "no-state",
    write: (writer, message) => writer.string(message.topic),
    read: (reader) => ({ kind: "report", topic: reader.string() }),
  }),
  "report-said": reply<ReportSaid>({
    number: 79,
    size: "any",
    write: (writer, message) => writer.string(message.json),
    read: (reader) => ({ kind: "report-said", json: reader.string() }),
  }),
};
