/** Messages between members about the reaping of tombstones (decision 23). */
import { reapAnswers, reapSteps, type ReapAnswer, type ReapStep } from "../base/reap-answers.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { reply, request, type Described } from "./descriptor.js";

/** One step of reaping, sent to each other owner of the partition. Owners compare each record by its digest. */
export interface Reap {
  readonly kind: "reap";
  readonly step: ReapStep;
  readonly partition: number;
  /** The epoch of the assignment that the sender knows. */
  readonly epoch: number;
  readonly records: readonly { readonly id: Uint8Array; readonly digest: bigint }[];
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
}

/** The epoch asked about, or the one begun. `waitsFor`: what keeps it from draining, for people; empty if it has drained. */
export interface QuiescenceSaid {
  readonly kind: "quiescence-said";
  readonly boot: number;
  readonly epoch: number;
  readonly isDrained: boolean;
  readonly waitsFor: string;
}

export const reapMessages = {
  reap: request<Reap>({
    number: 70,
    size: "list",
    carries: "no-state",
    check: ({ partition, records }, valid) =>
      valid.partition(partition) ?? valid.each(records, ({ id }) => valid.idIn(partition, id)),
    write(writer, message) {
      writeOneOf(writer, reapSteps, message.step);
      writer.u16(message.partition);
      writer.uvarint(message.epoch);
      writeList(writer, message.records, ({ id, digest }) => {
        writer.blob(id);
        writer.u64(digest);
      });
    },
    read: (reader) => ({
      kind: "reap",
      step: readOneOf(reader, reapSteps),
      partition: reader.u16(),
      epoch: reader.uvarint(),
      records: readList(reader, () => ({ id: reader.blob(), digest: reader.u64() })),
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
    size: "small",
    carries: "no-state",
    write(writer, message) {
      writer.uvarint(message.boot);
      writer.uvarint(message.epoch);
    },
    read: (reader) => ({ kind: "quiescence", boot: reader.uvarint(), epoch: reader.uvarint() }),
  }),
  "quiescence-said": reply<QuiescenceSaid>({
    number: 73,
    size: "small",
    write(writer, message) {
      writer.uvarint(message.boot);
      writer.uvarint(message.epoch);
      writeFlags(writer, message.isDrained);
      writer.string(message.waitsFor);
    },
    read: (reader) => ({
      kind: "quiescence-said",
      boot: reader.uvarint(),
      epoch: reader.uvarint(),
      isDrained: readFlags(reader, 1)(0),
      waitsFor: reader.string(),
    }),
  }),
};

export type ReapRequest = Described<typeof reapMessages, "handler">;
