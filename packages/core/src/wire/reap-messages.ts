/** Messages between members about the reaping of tombstones (decision 23). */
import { MalformedError } from "../base/bytes.js";
import { reapAnswers, reapSteps } from "../base/reap-answers.js";
import { declared, reply, request, type Described } from "./descriptor.js";
import {
  blob,
  fields,
  flag,
  joined,
  list,
  oneOf,
  optional,
  packed,
  string,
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
  /**
   * A number that identifies which members have left the cluster, as far as the sender knows, or 0 if none has. It lets
   * the receiver see whether both know of the same departures.
   */
  departures: uvarint,
  /**
   * The partitions whose tombstones the sender wants to remove, and for which it must therefore know that no older
   * state is in flight. Each comes with the epoch of the assignment that the sender knows.
   */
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

export const reapFields = {
  step: oneOf(reapSteps),
  partition: u16,
  /** The epoch of the assignment that the sender knows. */
  epoch: uvarint,
  records: list(fields({ id: blob, digest: u64 })),
  /**
   * Set if the request is about removing expired values, and not tombstones. It then has one time for each listed
   * record. The record itself stays, and only its values that had expired by that time are concerned.
   */
  expiredByMs: optional(expiries),
};

export const reapMessages = declared({
  /**
   * Asks another owner of the partition to take one of the steps by which tombstones are reaped, for each of the listed
   * `records`. The receiver compares each with its own record of that key, by the digest.
   */
  reap: request({
    number: 70,
    // This needs the largest size class, because a full batch of the longest possible ids has over 6 MB.
    size: "any",
    carries: "no-state",
    ...fields(reapFields),
    check: ({ partition, records, expiredByMs = records }, valid) =>
      expiredByMs.length === records.length
        ? (valid.partition(partition) ?? valid.each(records, ({ id }) => valid.idIn(partition, id)))
        : "not one expiry for each record",
  }),
  /**
   * The response to `reap`, which asks an owner for one step of reaping some tombstones. It has the result for each
   * listed record, in the same order. The list is empty if the partition's owners differ from those that the requester
   * knows, or are changing.
   */
  reaped: reply({ number: 71, size: "list", ...fields({ answers: list(oneOf(reapAnswers)) }) }),
  /**
   * Before tombstones are removed, a *quiescence check* proves that no older state is in flight. For that, each member
   * groups the requests and messages that it has in flight into numbered periods, called epochs here (not those of
   * assignments). This asks whether everything from the period `epoch`, in the member's start `boot`, has finished. If
   * both are 0, it asks the member to begin a new period.
   */
  quiescence: request({
    number: 72,
    size: "list",
    carries: "no-state",
    ...fields({
      boot: uvarint,
      epoch: uvarint,
      /**
       * The partitions for which the sender wants to prove that no older state is in flight, so that it can reap their
       * tombstones. If it is undefined, the proof covers all partitions at once.
       */
      about: optional(quiescenceScope),
    }),
    check: ({ about }, valid) => valid.each(about?.partitions ?? [], ({ partition }) => valid.partition(partition)),
  }),
  /**
   * The response to `quiescence`, by which a member that wants to reap tombstones waits for states in flight. The
   * responding member groups its requests in flight into numbered periods, and `boot` and `epoch` name one of them.
   * `isDrained` says whether all requests from that period have finished.
   *
   * It is normally the period that the request named. If the request named none, or one from before the member's
   * restart, the member ends its current period and names that one, so that the requester can ask about it.
   */
  "quiescence-said": reply({
    number: 73,
    size: "any",
    ...fields({
      boot: uvarint,
      epoch: uvarint,
      isDrained: flag,
      /**
       * Before tombstones are removed, each member must confirm that it has no older state in flight (`isDrained`). If
       * the responding member cannot confirm that yet, this says why, as a text for operators. Otherwise it is empty.
       */
      waitsFor: string,
      /**
       * For each partition whose tombstones the requester wants to reap, what this member knows about copies of that
       * partition's keys. Present only if the request named partitions, in its field `about`.
       */
      partitions: optional(list(partitionSaid)),
    }),
  }),
});

export type Reap = ValueOf<typeof reapMessages.reap>;
export type AskQuiescence = ValueOf<typeof reapMessages.quiescence>;
export type ReapRequest = Described<typeof reapMessages, "handler">;
