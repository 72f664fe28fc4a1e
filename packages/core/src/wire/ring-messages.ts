/** Messages between members about the assignments of partitions (decision 18), which ring/assignment-codec.ts encodes. */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, flag, list, mapped, since, string, u16, u64, uvarint, type ValueOf } from "./fields.js";

/** The assignment by which the sender chose the replicas of a request. */
export interface ByAssignment {
  readonly epoch: number;
  readonly phase: 1 | 2 | 3;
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

/** In a request about a whole partition: the epoch of the sender's assignment of it. */
export const senderEpoch = since(2, uvarint, 0);

/** Without proposals, the blob is empty. */
const proposals = mapped(
  since(2, blob, new Uint8Array()),
  (proposed: Uint8Array | undefined) => proposed ?? new Uint8Array(),
  (bytes) => (bytes.length === 0 ? undefined : bytes),
);

export const ringMessages = declared({
  /** Sends assignments to a member and asks which it has stored and confirmed. */
  owners: request({
    number: 50,
    size: "list",
    carries: "no-state",
    ...fields({
      /** The version of the sender's membership log. */
      ring: string,
      records: blob,
      /** Partitions among them whose assignment all participants have stored: their new owners must start to merge them now. */
      begin: list(u16),
      /** Assignments that shall follow some of them. The receiver stores them as proposals if it has the same `ring`. */
      proposed: proposals,
    }),
    check: ({ begin, records, proposed }, valid) =>
      valid.each(begin, (partition) => valid.partition(partition)) ??
      valid.assignments(records) ??
      (proposed && valid.assignments(proposed)),
  }),
  /**
   * The assignments that a member has on disk: the answer to `owners`. A new owner also sends it unasked (request id 0)
   * when it has merged a partition.
   */
  "owners-seen": request({
    number: 51,
    size: "list",
    senders: ["member", "answering"],
    carries: "no-state",
    ...fields({
      ring: string,
      seen: list(fields({ partition: u16, epoch: uvarint, confirmed: flag })),
      /** Assignments newer than those it received. */
      newer: blob,
      /** The proposals that it has for the assignments in `seen`. Release 0.1 stores none, and leaves this out. */
      proposed: proposals,
    }),
    check: ({ seen, newer, proposed }, valid) =>
      valid.each(seen, ({ partition }) => valid.partition(partition)) ??
      valid.assignments(newer) ??
      (proposed && valid.assignments(proposed)),
  }),
  /** A replica's refusal of a request made under an assignment that is not its own; it sends its own. */
  fenced: reply({
    number: 52,
    size: "list",
    ...fields({ records: blob }),
    check: ({ records }, valid) => valid.assignments(records),
  }),
  /** Asks for the assignments of those blocks of partitions whose digest differs. */
  "owners-sync": request({ number: 53, size: "list", carries: "no-state", ...fields({ digests: list(u64) }) }),
  "owners-synced": reply({
    number: 54,
    size: "list",
    ...fields({ records: blob }),
    check: ({ records }, valid) => valid.assignments(records),
  }),
});

export type Fenced = ValueOf<typeof ringMessages.fenced>;
