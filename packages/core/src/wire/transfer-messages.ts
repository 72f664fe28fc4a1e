/** Messages by which a member copies a partition from its owners, or forecasts how much would be copied (decision 18). */
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, flag, list, u16, u64, uvarint, type ValueOf } from "./fields.js";
import { senderEpoch } from "./ring-messages.js";

export const indexedFields = {
  /**
   * A member that copies a partition first fetches the hashes and digests of its keys, page by page. This says
   * whether there are further keys after this page.
   */
  more: flag,
  /** The number of keys in the whole partition, as far as they have been counted. */
  total: uvarint,
  entries: list(fields({ hash: u64, digest: u64 })),
};

export const transferMessages = declared({
  /** Asks for a page of a partition's index: hashes of keys with the digests of their states, ordered by hash. */
  index: request({
    number: 55,
    size: "small",
    carries: "no-state",
    ...fields({ partition: u16, fromHash: u64, limit: uvarint, epoch: senderEpoch }),
    check: ({ partition, limit }, valid) => valid.partition(partition) ?? valid.count(limit, "indexEntriesMax"),
  }),
  indexed: reply({
    number: 56,
    size: "list",
    ...fields(indexedFields),
    check: ({ entries, more }) => indexProblem(entries, more),
  }),
  /**
   * Asks for the states of some keys of a partition, by their hashes. A replica sends this while it copies the
   * partition.
   */
  pull: request({
    number: 23,
    size: "list",
    carries: "no-state",
    ...fields({
      partition: u16,
      /** The hashes of the requested keys, in ascending order. */
      hashes: list(u64),
      bytesMax: uvarint,
      epoch: senderEpoch,
    }),
    check: ({ partition, hashes }, valid) => valid.partition(partition) ?? valid.hashesIn(partition, hashes),
  }),
  pulled: reply({
    number: 24,
    size: "any",
    ...fields({
      /**
       * True if not all requested states fitted into this response. The requester must ask again for the hashes above
       * that of the last state.
       */
      more: flag,
      states: list(fields({ id: blob, body: blob })),
    }),
    check: ({ states }, valid) => valid.ids(states),
  }),
  /**
   * Asks an owner whether it can read exactly these states, identified by their digests, from its disk. The sender
   * checks this before it deletes its own copies.
   */
  verify: request({
    number: 220,
    size: "any",
    carries: "no-state",
    ...fields({
      partition: u16,
      /** The epoch of the sender's assignment of the partition. */
      epoch: uvarint,
      records: list(fields({ id: blob, digest: u64 })),
    }),
    check: ({ partition, records }, valid) =>
      valid.count(records.length, "verifyRecordsMax") ?? valid.each(records, ({ id }) => valid.idIn(partition, id)),
  }),
  /**
   * The response to `verify`, by which a member asks an owner whether it has certain states on disk, before it deletes
   * its own copies of them. It has one flag for each state, in the same order. The list is empty if the owner's disk
   * refused a write while the owner was checking, which may have rolled those states back.
   */
  "verify-reply": reply({ number: 221, size: "list", ...fields({ held: list(flag) }) }),
  /** Asks how much data a member holds of each partition, to forecast what a change of the membership would transfer. */
  weigh: request({ number: 57, size: "small", carries: "no-state", ...fields({}) }),
  weighed: reply({
    number: 58,
    size: "list",
    ...fields({ partitions: list(fields({ partition: u16, keys: uvarint, bytes: uvarint })) }),
    check: ({ partitions }, valid) => valid.each(partitions, ({ partition }) => valid.partition(partition)),
  }),
});

export type Pull = ValueOf<typeof transferMessages.pull>;
export type Pulled = ValueOf<typeof transferMessages.pulled>;

/**
 * Rejects a page of a partition's index whose hashes are out of order, or that is empty but announces more entries.
 * Either would make this node request pages forever.
 */
function indexProblem(entries: readonly { readonly hash: bigint }[], more: boolean): string | undefined {
  if (entries.some(({ hash }, at) => hash < (entries[at - 1]?.hash ?? 0n)))
    return "a page of an index that is out of order";
  return more && entries.length === 0 ? "an empty page of an index that has more" : undefined;
}
