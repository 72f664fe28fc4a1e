/** Messages between members about the reaping of tombstones (decision 23). */
import { MalformedError } from "../base/bytes.js";
import { reapAnswers, reapSteps } from "../base/reap-answers.js";
import { BASE_PROTOCOL, declared, reply, request, type Described } from "./descriptor.js";
import {
  blob,
  fields,
  flag,
  joined,
  list,
  oneOf,
  optional,
  packed,
  since,
  string,
  trailing,
  u16,
  u64,
  uvarint,
  type ValueOf,
} from "./fields.js";

const times = list(uvarint);
const expiries: typeof times = {
  write: times.write,
  read(reader) {
    const read = times.read(reader);
    if (read.length === 0) throw new MalformedError("an empty list of expiries");
    return read;
  },
};

const quiescenceScope = fields({
  /** Identifies the set of members that have left the cluster; 0 if none has. */
  departures: uvarint,
  /** Each with the epoch of the assignment that the sender knows. */
  partitions: list(fields({ partition: u16, epoch: uvarint })),
});
export type QuiescenceScope = ValueOf<typeof quiescenceScope>;

/** See `PartitionReply` in replication/quiescence-check.ts. */
const partitionSaid = joined(
  joined(fields({ partition: u16 }), packed({ isHeld: flag, isProven: flag })),
  fields({ noted: list(string) }),
);

export const reapMessages = declared({
  /** One step of reaping, sent to each other owner of the partition. Owners compare each record by its digest. */
  reap: request({
    number: 70,
    // A full batch of the longest ids of items has over 6 MB.
    size: "any",
    carries: "no-state",
    ...fields({
      step: oneOf(reapSteps),
      partition: u16,
      /** The epoch of the assignment that the sender knows. */
      epoch: uvarint,
      records: list(fields({ id: blob, digest: u64 })),
      /**
       * For each record: it stays, and the step concerns only its values that had expired by this time. This needs a frame of
       * protocol 5. A member of protocol 4 ignores the field, and one of protocol 3 would close the connection.
       */
      expiredByMs: trailing(expiries),
    }),
    protocol: ({ expiredByMs }) => (expiredByMs === undefined ? BASE_PROTOCOL : 5),
    check: ({ partition, records, expiredByMs = records }, valid) =>
      expiredByMs.length === records.length
        ? (valid.partition(partition) ?? valid.each(records, ({ id }) => valid.idIn(partition, id)))
        : "not one expiry for each record",
  }),
  /**
   * An answer for each record, in their order. Empty if the partition's owners differ from those that the sender knows,
   * or are changing.
   */
  reaped: reply({ number: 71, size: "list", ...fields({ answers: list(oneOf(reapAnswers)) }) }),
  /** The quiescence check: asks whether one of the member's in-flight epochs has drained. (0, 0) begins a new epoch. */
  quiescence: request({
    number: 72,
    size: "list",
    carries: "no-state",
    ...fields({
      boot: uvarint,
      epoch: uvarint,
      /** Undefined while members of protocol 1 are in the cluster: the question is then about all partitions at once. */
      about: since(2, optional(quiescenceScope), undefined),
    }),
    check: ({ about }, valid) => valid.each(about?.partitions ?? [], ({ partition }) => valid.partition(partition)),
  }),
  /** The epoch asked about, or the one begun. */
  "quiescence-said": reply({
    number: 73,
    size: "any",
    ...fields({
      boot: uvarint,
      epoch: uvarint,
      isDrained: flag,
      /** What keeps it from draining, for people; empty if it has drained. */
      waitsFor: string,
      /** Only in the answer to a question `about` some. */
      partitions: since(2, optional(list(partitionSaid)), undefined),
    }),
  }),
});

export type Reap = ValueOf<typeof reapMessages.reap>;
export type AskQuiescence = ValueOf<typeof reapMessages.quiescence>;
export type ReapRequest = Described<typeof reapMessages, "handler">;
