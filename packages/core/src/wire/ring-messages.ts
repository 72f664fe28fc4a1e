/** Messages between members about the assignments of partitions (decision 18), which ring/assignment-codec.ts encodes. */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, flag, list, mapped, string, u16, u64, uvarint, type ValueOf } from "./fields.js";

/** Identifies the assignment that the sender used to choose the replicas for a request. */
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

/**
 * The field in a request about a whole partition that gives the epoch of the partition's assignment, as the sender
 * knows it.
 */
export const senderEpoch = uvarint;

/** Encoded assignments that are proposed but not yet in effect. If there are none, an empty blob is sent. */
const proposals = mapped(
  blob,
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
      /**
       * The version of the sender's log of membership events, from which the ring is computed. It shows whether sender
       * and receiver have the same ring.
       */
      ring: string,
      records: blob,
      /**
       * Those partitions, among the ones whose assignments this message carries in `records`, whose new owners must
       * start copying the data now. A partition is listed once all its old and new owners have stored its assignment.
       */
      begin: list(u16),
      /**
       * The proposed next assignments for some of the partitions whose current assignments this message carries (in
       * `records`). The receiver stores them as proposals, provided that its membership log has the same version as the
       * sender's (in `ring`).
       */
      proposed: proposals,
    }),
    check: ({ begin, records, proposed }, valid) =>
      valid.each(begin, (partition) => valid.partition(partition)) ??
      valid.assignments(records) ??
      (proposed && valid.assignments(proposed)),
  }),
  /**
   * The assignments that a member has on disk. This is the response to `owners`. A new owner also sends it on its own
   * initiative (with request id 0) when it has finished copying a partition.
   */
  "owners-seen": request({
    number: 51,
    size: "list",
    senders: ["member", "answering"],
    carries: "no-state",
    ...fields({
      ring: string,
      seen: list(fields({ partition: u16, epoch: uvarint, confirmed: flag })),
      /** The member's own assignments, encoded, where they are newer than those in the request. */
      newer: blob,
      /**
       * The next assignment of a partition is first stored as a proposal, before it takes effect. These are the
       * proposals that the responding member has stored for the partitions in `seen`.
       */
      proposed: proposals,
    }),
    check: ({ seen, newer, proposed }, valid) =>
      valid.each(seen, ({ partition }) => valid.partition(partition)) ??
      valid.assignments(newer) ??
      (proposed && valid.assignments(proposed)),
  }),
  /**
   * A replica rejects a request because the sender used a different assignment than the replica has. `records` contains
   * the replica's assignment.
   */
  fenced: reply({
    number: 52,
    size: "list",
    ...fields({ records: blob }),
    check: ({ records }, valid) => valid.assignments(records),
  }),
  /**
   * Sends one digest for each block of partitions, and asks for the receiver's assignments in the blocks whose digest
   * differs from its own.
   */
  "owners-sync": request({ number: 53, size: "list", carries: "no-state", ...fields({ digests: list(u64) }) }),
  "owners-synced": reply({
    number: 54,
    size: "list",
    ...fields({ records: blob }),
    check: ({ records }, valid) => valid.assignments(records),
  }),
});

export type Fenced = ValueOf<typeof ringMessages.fenced>;
