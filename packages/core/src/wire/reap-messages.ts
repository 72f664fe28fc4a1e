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
  /** The partitions to check, each with the epoch of the assignment that the sender knows. */
  partitions: list(fields({ partition: u16, epoch: uvarint })),
});
export type QuiescenceScope = ValueOf<typeof quiescenceScope>;

/**
 * What a member reports about one partition in a quiescence check, the proof that no older state is still in flight.
 * `PartitionReply` in replication/quiescence-check.ts explains the fields.
 */
const partitionSaid = joined(
  joined(fields({ partition: u16 }), packed({ isHeld: flag, isProven: flag })),
  fields({ noted: list(string) }),
);

export const reapMessages = declared({
  /**
   * Asks for one step in the garbage collection of some tombstones. It is sent to each other owner of the partition,
   * which compares each record with its own by the digest.
   */
  reap: request({
    number: 70,
    // This needs the largest size class, because a full batch of the longest possible ids has over 6 MB.
    size: "any",
    carries: "no-state",
    ...fields({
      step: oneOf(reapSteps),
      partition: u16,
      /** The epoch of the assignment that the sender knows. */
      epoch: uvarint,
      records: list(fields({ id: blob, digest: u64 })),
      /**
       * If present, one time for each record. The record is then not removed: the step concerns only those of its
       * values that had expired by that time. The field needs a frame of protocol 5. A member of protocol 4 ignores it,
       * and one of protocol 3 would close the connection.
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
   * The result for each record of the `reap` request, in the same order. The list is empty if the partition's owners
   * differ from those that the requester knows, or are changing.
   */
  reaped: reply({ number: 71, size: "list", ...fields({ answers: list(oneOf(reapAnswers)) }) }),
  /**
   * A request of the quiescence check, which proves that no older state is in flight before tombstones are removed. A
   * member groups its requests and messages in flight into numbered epochs. This asks whether all those of the given
   * `boot` and `epoch` have finished. If both are 0, it asks the member to begin a new epoch.
   */
  quiescence: request({
    number: 72,
    size: "list",
    carries: "no-state",
    ...fields({
      boot: uvarint,
      epoch: uvarint,
      /**
       * The partitions that the check is about. Undefined while the cluster has members of protocol 1, in which case
       * the check covers all partitions at once.
       */
      about: since(2, optional(quiescenceScope), undefined),
    }),
    check: ({ about }, valid) => valid.each(about?.partitions ?? [], ({ partition }) => valid.partition(partition)),
  }),
  /**
   * The response to `quiescence`. It names the epoch of in-flight requests that was asked about or has just begun, and
   * says in `isDrained` whether all of them have finished.
   */
  "quiescence-said": reply({
    number: 73,
    size: "any",
    ...fields({
      boot: uvarint,
      epoch: uvarint,
      isDrained: flag,
      /** What the member is still waiting for, as a text for operators. Empty if `isDrained` is true. */
      waitsFor: string,
      /** The member's reports on single partitions. Present only if the request named partitions in `about`. */
      partitions: since(2, optional(list(partitionSaid)), undefined),
    }),
  }),
});

export type Reap = ValueOf<typeof reapMessages.reap>;
export type AskQuiescence = ValueOf<typeof reapMessages.quiescence>;
export type ReapRequest = Described<typeof reapMessages, "handler">;
