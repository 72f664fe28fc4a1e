/** Messages between members about the reaping of tombstones (decisions 23 and 66). */
import { MalformedError, type Reader } from "../base/bytes.js";
import { reapAnswers, reapSteps, type ReapAnswer, type ReapStep } from "../base/reap-answers.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { BASE_PROTOCOL, reply, request, type Described } from "./descriptor.js";

/** One step of reaping, sent to each other owner of the partition. Owners compare each record by its digest. */
export interface Reap {
  readonly kind: "reap";
  readonly step: ReapStep;
  readonly partition: number;
  /** The epoch of the assignment that the sender knows. */
  readonly epoch: number;
  readonly records: readonly { readonly id: Uint8Array; readonly digest: bigint }[];
  /**
   * For each record: it stays, and the step concerns only its values that had expired by this time. This needs a frame of
   * protocol 5. A member of protocol 4 ignores the field, and one of protocol 3 would close the connection.
   */
  readonly expiredByMs?: readonly number[] | undefined;
}

/**
 * An answer for each record, in their order. Empty if the partition's owners differ from those that the sender knows,
 * or are changing.
 */
export interface Reaped {
  readonly kind: "reaped";
  readonly answers: readonly ReapAnswer[];
}

/** The quiescence check: asks whether one of the member's in-flight epochs has drained. (0, 0) begins a new epoch. */
export interface AskQuiescence {
  readonly kind: "quiescence";
  readonly boot: number;
  readonly epoch: number;
  /** Undefined while members of protocol 1 are in the cluster: the question is then about all partitions at once. */
  readonly about: QuiescenceScope | undefined;
}

export interface QuiescenceScope {
  /** Identifies the set of members that have left the cluster; 0 if none has. */
  readonly departures: number;
  /** Each with the epoch of the assignment that the sender knows. */
  readonly partitions: readonly { readonly partition: number; readonly epoch: number }[];
}

/** The epoch asked about, or the one begun. `waitsFor`: what keeps it from draining, for people; empty if it has drained. */
export interface QuiescenceSaid {
  readonly kind: "quiescence-said";
  readonly boot: number;
  readonly epoch: number;
  readonly isDrained: boolean;
  readonly waitsFor: string;
  /** See `PartitionReply` in replication/quiescence-check.ts. Only in the answer to a question `about` some. */
  readonly partitions: readonly PartitionSaid[] | undefined;
}

interface PartitionSaid {
  readonly partition: number;
  readonly isHeld: boolean;
  readonly isProven: boolean;
  readonly noted: readonly string[];
}

function readExpiries(reader: Reader): number[] {
  const expiries = readList(reader, () => reader.uvarint());
  if (expiries.length === 0) throw new MalformedError("an empty list of expiries");
  return expiries;
}

export const reapMessages = {
  reap: request<Reap>({
    number: 70,
    protocol: ({ expiredByMs }) => (expiredByMs === undefined ? BASE_PROTOCOL : 5),
    // A full batch of the longest ids of items has over 6 MB.
    size: "any",
    carries: "no-state",
    check: ({ partition, records, expiredByMs = records }, valid) =>
      expiredByMs.length === records.length
        ? (valid.partition(partition) ?? valid.each(records, ({ id }) => valid.idIn(partition, id)))
        : "not one expiry for each record",
    write(writer, message) {
      writeOneOf(writer, reapSteps, message.step);
      writer.u16(message.partition);
      writer.uvarint(message.epoch);
      writeList(writer, message.records, ({ id, digest }) => {
        writer.blob(id);
        writer.u64(digest);
      });
      if (message.expiredByMs !== undefined) writeList(writer, message.expiredByMs, (atMs) => writer.uvarint(atMs));
    },
    read: (reader) => ({
      kind: "reap",
      step: readOneOf(reader, reapSteps),
      partition: reader.u16(),
      epoch: reader.uvarint(),
      records: readList(reader, () => ({ id: reader.blob(), digest: reader.u64() })),
      expiredByMs: reader.remaining > 0 ? readExpiries(reader) : undefined,
    }),
  }),
  reaped: reply<Reaped>({
    number: 71,
    size: "list",
    write: (writer, message) => writeList(writer, message.answers, (word) => writeOneOf(writer, reapAnswers, word)),
    read: (reader) => ({ kind: "reaped", answers: readList(reader, () => readOneOf(reader, reapAnswers)) }),
  }),
  quiescence: request<AskQuiescence>({
    number: 72,
    size: "list",
    carries: "no-state",
    check: ({ about }, valid) => valid.each(about?.partitions ?? [], ({ partition }) => valid.partition(partition)),
    write(writer, { boot, epoch, about }) {
      writer.uvarint(boot);
      writer.uvarint(epoch);
      writeFlags(writer, about !== undefined);
      if (about === undefined) return;
      writer.uvarint(about.departures);
      writeList(writer, about.partitions, (each) => {
        writer.u16(each.partition);
        writer.uvarint(each.epoch);
      });
    },
    read: (reader, protocol) => ({
      kind: "quiescence",
      boot: reader.uvarint(),
      epoch: reader.uvarint(),
      about: protocol > 1 && readFlags(reader, 1)(0) ? readScope(reader) : undefined,
    }),
  }),
  "quiescence-said": reply<QuiescenceSaid>({
    number: 73,
    size: "any",
    write(writer, message) {
      writer.uvarint(message.boot);
      writer.uvarint(message.epoch);
      writeFlags(writer, message.isDrained);
      writer.string(message.waitsFor);
      writeFlags(writer, message.partitions !== undefined);
      if (message.partitions === undefined) return;
      writeList(writer, message.partitions, ({ partition, isHeld, isProven, noted }) => {
        writer.u16(partition);
        writeFlags(writer, isHeld, isProven);
        writeList(writer, noted, (name) => writer.string(name));
      });
    },
    read: (reader, protocol) => ({
      kind: "quiescence-said",
      boot: reader.uvarint(),
      epoch: reader.uvarint(),
      isDrained: readFlags(reader, 1)(0),
      waitsFor: reader.string(),
      partitions: protocol > 1 && readFlags(reader, 1)(0) ? readList(reader, () => readPartition(reader)) : undefined,
    }),
  }),
};

function readScope(reader: Reader): QuiescenceScope {
  const departures = reader.uvarint();
  return { departures, partitions: readList(reader, () => ({ partition: reader.u16(), epoch: reader.uvarint() })) };
}

function readPartition(reader: Reader): PartitionSaid {
  const partition = reader.u16();
  const flag = readFlags(reader, 2);
  return { partition, isHeld: flag(0), isProven: flag(1), noted: readList(reader, () => reader.string()) };
}

export type ReapRequest = Described<typeof reapMessages, "handler">;
