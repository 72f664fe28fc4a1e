/** Messages by which a member copies a partition from its owners, or forecasts how much would be copied (decision 19). */
import { readFlags, readList, writeFlags, writeList } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";
import { readEpoch } from "./ring-messages.js";

/** Asks for a page of a partition's index: hashes of keys with the digests of their states, ordered by hash. */
export interface IndexPage {
  readonly kind: "index";
  readonly partition: number;
  /** The epoch of the sender's assignment of the partition. */
  readonly epoch: number;
  readonly fromHash: bigint;
  readonly limit: number;
}

export interface Indexed {
  readonly kind: "indexed";
  readonly entries: readonly { readonly hash: bigint; readonly digest: bigint }[];
  /** There are more entries after the last hash. */
  readonly more: boolean;
  /** The number of keys in the whole partition, as far as they have been counted. */
  readonly total: number;
  /** With the last page of a member of 0.2: the replaced writes that it remembers, each with its key's hash (I13). */
  readonly remembered: readonly { readonly hash: bigint; readonly past: Uint8Array }[];
}

/** Asks for the states of some keys of a partition, by their hashes. Sent by a replica that syncs the partition. */
export interface Pull {
  readonly kind: "pull";
  readonly partition: number;
  /** The epoch of the sender's assignment of the partition. */
  readonly epoch: number;
  /** In ascending order. */
  readonly hashes: readonly bigint[];
  readonly bytesMax: number;
}

export interface Pulled {
  readonly kind: "pulled";
  readonly states: readonly { readonly id: Uint8Array; readonly body: Uint8Array }[];
  /** Not all states fitted. Ask again for the hashes above the last one in `states`. */
  readonly more: boolean;
}

/** Asks an owner whether it can read these very states from its disk. The sender wants to delete its own copies. */
export interface Verify {
  readonly kind: "verify";
  readonly partition: number;
  /** The epoch of the sender's assignment of the partition. */
  readonly epoch: number;
  readonly records: readonly { readonly id: Uint8Array; readonly digest: bigint }[];
}

/** An answer for each record, in their order. Empty if the owner's disk has refused a write meanwhile. */
export interface VerifyReply {
  readonly kind: "verify-reply";
  readonly held: readonly boolean[];
}

/** Asks how much data a member holds of each partition, to forecast what a change of the membership would transfer. */
export interface Weigh {
  readonly kind: "weigh";
}

export interface Weighed {
  readonly kind: "weighed";
  readonly partitions: readonly { readonly partition: number; readonly keys: number; readonly bytes: number }[];
}

export const transferMessages = {
  index: request<IndexPage>({
    number: 55,
    size: "small",
    carries: "no-state",
    check: ({ partition, limit }, valid) => valid.partition(partition) ?? valid.count(limit, "indexEntriesMax"),
    write(writer, message) {
      writer.u16(message.partition);
      writer.u64(message.fromHash);
      writer.uvarint(message.limit);
      writer.uvarint(message.epoch);
    },
    read: (reader, protocol) => ({
      kind: "index",
      partition: reader.u16(),
      fromHash: reader.u64(),
      limit: reader.uvarint(),
      epoch: readEpoch(reader, protocol),
    }),
  }),
  indexed: reply<Indexed>({
    number: 56,
    size: "list",
    check: indexProblem,
    write(writer, message) {
      writeFlags(writer, message.more);
      writer.uvarint(message.total);
      writeList(writer, message.entries, ({ hash, digest }) => {
        writer.u64(hash);
        writer.u64(digest);
      });
      writeList(writer, message.remembered, ({ hash, past }) => {
        writer.u64(hash);
        writer.blob(past);
      });
    },
    read(reader, protocol) {
      const more = readFlags(reader, 1)(0);
      const total = reader.uvarint();
      const entries = readList(reader, () => ({ hash: reader.u64(), digest: reader.u64() }));
      const remembered = protocol > 1 ? readList(reader, () => ({ hash: reader.u64(), past: reader.blob() })) : [];
      return { kind: "indexed", entries, more, total, remembered };
    },
  }),
  pull: request<Pull>({
    number: 23,
    size: "list",
    carries: "no-state",
    check: ({ partition, hashes }, valid) => valid.partition(partition) ?? valid.hashesIn(partition, hashes),
    write(writer, message) {
      writer.u16(message.partition);
      writeList(writer, message.hashes, (hash) => writer.u64(hash));
      writer.uvarint(message.bytesMax);
      writer.uvarint(message.epoch);
    },
    read: (reader, protocol) => ({
      kind: "pull",
      partition: reader.u16(),
      hashes: readList(reader, () => reader.u64()),
      bytesMax: reader.uvarint(),
      epoch: readEpoch(reader, protocol),
    }),
  }),
  pulled: reply<Pulled>({
    number: 24,
    size: "any",
    check: ({ states }, valid) => valid.ids(states),
    write(writer, message) {
      writeFlags(writer, message.more);
      writeList(writer, message.states, (state) => {
        writer.blob(state.id);
        writer.blob(state.body);
      });
    },
    read(reader) {
      const more = readFlags(reader, 1)(0);
      return { kind: "pulled", more, states: readList(reader, () => ({ id: reader.blob(), body: reader.blob() })) };
    },
  }),
  verify: request<Verify>({
    number: 220,
    size: "any",
    carries: "no-state",
    check: ({ partition, records }, valid) =>
      valid.count(records.length, "verifyRecordsMax") ?? valid.each(records, ({ id }) => valid.idIn(partition, id)),
    write(writer, message) {
      writer.u16(message.partition);
      writer.uvarint(message.epoch);
      writeList(writer, message.records, ({ id, digest }) => {
        writer.blob(id);
        writer.u64(digest);
      });
    },
    read: (reader) => ({
      kind: "verify",
      partition: reader.u16(),
      epoch: reader.uvarint(),
      records: readList(reader, () => ({ id: reader.blob(), digest: reader.u64() })),
    }),
  }),
  "verify-reply": reply<VerifyReply>({
    number: 221,
    size: "list",
    write: (writer, message) => writeList(writer, message.held, (isHeld) => writeFlags(writer, isHeld)),
    read: (reader) => ({ kind: "verify-reply", held: readList(reader, () => readFlags(reader, 1)(0)) }),
  }),
  weigh: request<Weigh>({
    number: 57,
    size: "small",
    carries: "no-state",
    write: () => {},
    read: () => ({ kind: "weigh" }),
  }),
  weighed: reply<Weighed>({
    number: 58,
    size: "list",
    check: ({ partitions }, valid) => valid.each(partitions, ({ partition }) => valid.partition(partition)),
    write(writer, message) {
      writeList(writer, message.partitions, ({ partition, keys, bytes }) => {
        writer.u16(partition);
        writer.uvarint(keys);
        writer.uvarint(bytes);
      });
    },
    read: (reader) => ({
      kind: "weighed",
      partitions: readList(reader, () => ({
        partition: reader.u16(),
        keys: reader.uvarint(),
        bytes: reader.uvarint(),
      })),
    }),
  }),
};

/** A page that goes backwards, or that is empty but announces more, would make this node ask forever. */
function indexProblem({ entries, more }: Indexed): string | undefined {
  for (let at = 1; at < entries.length; at++) {
    if ((entries[at] as { hash: bigint }).hash < (entries[at - 1] as { hash: bigint }).hash)
      return "a page of an index that is out of order";
  }
  return more && entries.length === 0 ? "an empty page of an index that has more" : undefined;
}
