/** Messages between members about the assignments of partitions (decisions 18, 19), which ring/assignment-codec.ts encodes. */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { readFlags, readList, writeFlags, writeList } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

/** The assignment by which the sender chose the replicas of a request. */
export interface ByAssignment {
  readonly epoch: number;
  readonly phase: 1 | 2 | 3;
}

/** Sends assignments to a member and asks which it has stored and confirmed. `ring`: the version of the sender's membership log. */
export interface Owners {
  readonly kind: "owners";
  readonly ring: string;
  readonly records: Uint8Array;
  /** Partitions among them whose assignment all members have stored: their new owners must start to merge them now. */
  readonly begin: readonly number[];
}

/**
 * The assignments that a member has on disk: the answer to `owners`. A new owner also sends it unasked (request id 0)
 * when it has merged a partition.
 */
export interface OwnersSeen {
  readonly kind: "owners-seen";
  readonly ring: string;
  readonly seen: readonly { readonly partition: number; readonly epoch: number; readonly confirmed: boolean }[];
  /** Assignments newer than those it received. */
  readonly newer: Uint8Array;
}

/** A replica's refusal of a request made under an assignment that is too old or too new; it sends its own. */
export interface Fenced {
  readonly kind: "fenced";
  readonly records: Uint8Array;
}

/** Asks for the assignments of those blocks of partitions whose digest differs. */
export interface OwnersSync {
  readonly kind: "owners-sync";
  readonly digests: readonly bigint[];
}

export interface OwnersSynced {
  readonly kind: "owners-synced";
  readonly records: Uint8Array;
}

export function writeByAssignment(writer: Writer, by: ByAssignment): void {
  writer.uvarint(by.epoch);
  writer.u8(by.phase);
}

export function readByAssignment(reader: Reader): ByAssignment {
  const epoch = reader.uvarint();
  const phase = reader.u8();
  if (phase !== 1 && phase !== 2 && phase !== 3) throw new MalformedError(`${phase} is no phase`);
  return { epoch, phase };
}

export const ringMessages = {
  owners: request<Owners>({
    number: 50,
    size: "list",
    carries: "no-state",
    check: ({ begin, records }, valid) =>
      valid.each(begin, (partition) => valid.partition(partition)) ?? valid.assignments(records),
    write(writer, message) {
      writer.string(message.ring);
      writer.blob(message.records);
      writeList(writer, message.begin, (partition) => writer.u16(partition));
    },
    read: (reader) => ({
      kind: "owners",
      ring: reader.string(),
      records: reader.blob(),
      begin: readList(reader, () => reader.u16()),
    }),
  }),
  "owners-seen": request<OwnersSeen>({
    number: 51,
    size: "list",
    senders: ["member", "answering"],
    carries: "no-state",
    check: ({ seen, newer }, valid) =>
      valid.each(seen, ({ partition }) => valid.partition(partition)) ?? valid.assignments(newer),
    write(writer, message) {
      writer.string(message.ring);
      writeList(writer, message.seen, ({ partition, epoch, confirmed }) => {
        writer.u16(partition);
        writer.uvarint(epoch);
        writeFlags(writer, confirmed);
      });
      writer.blob(message.newer);
    },
    read: (reader) => ({
      kind: "owners-seen",
      ring: reader.string(),
      seen: readList(reader, () => ({
        partition: reader.u16(),
        epoch: reader.uvarint(),
        confirmed: readFlags(reader, 1)(0),
      })),
      newer: reader.blob(),
    }),
  }),
  fenced: reply<Fenced>({
    number: 52,
    size: "list",
    check: ({ records }, valid) => valid.assignments(records),
    write: (writer, message) => writer.blob(message.records),
    read: (reader) => ({ kind: "fenced", records: reader.blob() }),
  }),
  "owners-sync": request<OwnersSync>({
    number: 53,
    size: "list",
    carries: "no-state",
    write: (writer, message) => writeList(writer, message.digests, (digest) => writer.u64(digest)),
    read: (reader) => ({ kind: "owners-sync", digests: readList(reader, () => reader.u64()) }),
  }),
  "owners-synced": reply<OwnersSynced>({
    number: 54,
    size: "list",
    check: ({ records }, valid) => valid.assignments(records),
    write: (writer, message) => writer.blob(message.records),
    read: (reader) => ({ kind: "owners-synced", records: reader.blob() }),
  }),
};
