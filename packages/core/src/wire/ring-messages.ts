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
  /** Partitions among them whose assignment all participants have stored: their new owners must start to merge them now. */
  readonly begin: readonly number[];
  /** Assignments that shall follow some of them. The receiver stores them as proposals if it has the same `ring`. */
  readonly proposed?: Uint8Array | undefined;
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
  /** The proposals that it has for the assignments in `seen`. Release 0.1 stores none, and leaves this out. */
  readonly proposed?: Uint8Array | undefined;
}

/** A replica's refusal of a request made under an assignment that is not its own; it sends its own. */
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

/** For requests about a whole partition, which have no epoch in protocol 1: it is 0 then. */
export function readEpoch(reader: Reader, protocol: number): number {
  return protocol > 1 ? reader.uvarint() : 0;
}

function writeProposed(writer: Writer, { proposed }: Owners | OwnersSeen): void {
  writer.blob(proposed ?? new Uint8Array());
}

function readProposed(reader: Reader, protocol: number): Pick<Owners, "proposed"> {
  const proposed = protocol > 1 ? reader.blob() : undefined;
  return proposed === undefined || proposed.length === 0 ? {} : { proposed };
}

export const ringMessages = {
  owners: request<Owners>({
    number: 50,
    size: "list",
    carries: "no-state",
    check: ({ begin, records, proposed }, valid) =>
      valid.each(begin, (partition) => valid.partition(partition)) ??
      valid.assignments(records) ??
      (proposed && valid.assignments(proposed)),
    write(writer, message) {
      writer.string(message.ring);
      writer.blob(message.records);
      writeList(writer, message.begin, (partition) => writer.u16(partition));
      writeProposed(writer, message);
    },
    read: (reader, protocol) => ({
      kind: "owners",
      ring: reader.string(),
      records: reader.blob(),
      begin: readList(reader, () => reader.u16()),
      ...readProposed(reader, protocol),
    }),
  }),
  "owners-seen": request<OwnersSeen>({
    number: 51,
    size: "list",
    senders: ["member", "answering"],
    carries: "no-state",
    check: ({ seen, newer, proposed }, valid) =>
      valid.each(seen, ({ partition }) => valid.partition(partition)) ??
      valid.assignments(newer) ??
      (proposed && valid.assignments(proposed)),
    write(writer, message) {
      writer.string(message.ring);
      writeList(writer, message.seen, ({ partition, epoch, confirmed }) => {
        writer.u16(partition);
        writer.uvarint(epoch);
        writeFlags(writer, confirmed);
      });
      writer.blob(message.newer);
      writeProposed(writer, message);
    },
    read: (reader, protocol) => ({
      kind: "owners-seen",
      ring: reader.string(),
      seen: readList(reader, () => ({
        partition: reader.u16(),
        epoch: reader.uvarint(),
        confirmed: readFlags(reader, 1)(0),
      })),
      newer: reader.blob(),
      ...readProposed(reader, protocol),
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
