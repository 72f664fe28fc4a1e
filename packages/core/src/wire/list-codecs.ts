/** Encodes requests about many keys at once: kinds 17 to 22. */
import type { Reader, Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf, type MessageCodec } from "./codec-parts.js";
import { conflictOrders, conflictScopes, type ConflictEntry } from "./messages.js";

type ListKind = "list" | "listed" | "inventory" | "inventoried" | "conflicts" | "conflicts-listed";

const pageStatuses = ["ok", "unknown"] as const;

export const listCodecs: { readonly [K in ListKind]: MessageCodec<K> } = {
  list: {
    number: 17,
    write(writer, message) {
      writer.u16(message.partition);
      writer.blob(message.prefix);
      writer.u64(message.fromHash);
      writer.blob(message.afterId);
      writer.uvarint(message.limit);
    },
    read: (reader) => ({
      kind: "list",
      partition: reader.u16(),
      prefix: reader.blob(),
      fromHash: reader.u64(),
      afterId: reader.blob(),
      limit: reader.uvarint(),
    }),
  },
  listed: {
    number: 18,
    write(writer, message) {
      writeOneOf(writer, pageStatuses, message.status);
      writeFlags(writer, message.more);
      writeList(writer, message.keys, (key) => {
        writer.blob(key.id);
        writer.u64(key.digest);
        writer.uvarint(key.live);
      });
    },
    read: (reader) => ({
      kind: "listed",
      status: readOneOf(reader, pageStatuses),
      more: readFlags(reader, 1)(0),
      keys: readList(reader, () => ({ id: reader.blob(), digest: reader.u64(), live: reader.uvarint() })),
    }),
  },
  inventory: { number: 19, write: () => {}, read: () => ({ kind: "inventory" }) },
  inventoried: {
    number: 20,
    write(writer, message) {
      writeList(writer, message.buckets, (bucket) => {
        writer.string(bucket.name);
        writer.uvarint(bucket.keys);
      });
    },
    read: (reader) => ({
      kind: "inventoried",
      buckets: readList(reader, () => ({ name: reader.string(), keys: reader.uvarint() }), sharedLimits.inventoryMax),
    }),
  },
  conflicts: {
    number: 21,
    write(writer, message) {
      writer.string(message.bucket);
      writeOneOf(writer, conflictOrders, message.order);
      writeFlags(writer, message.deletes);
      writer.uvarint(message.untilMs);
      writeOneOf(writer, conflictScopes, message.scope);
      writeList(writer, message.hashes, (hash) => writer.u64(hash));
      writer.uvarint(message.afterMs);
      writer.blob(message.afterId);
      writer.uvarint(message.limit);
    },
    read: (reader) => ({
      kind: "conflicts",
      bucket: reader.string(),
      order: readOneOf(reader, conflictOrders),
      deletes: readFlags(reader, 1)(0),
      untilMs: reader.uvarint(),
      scope: readOneOf(reader, conflictScopes),
      hashes: readList(reader, () => reader.u64()),
      afterMs: reader.uvarint(),
      afterId: reader.blob(),
      limit: reader.uvarint(),
    }),
  },
  "conflicts-listed": {
    number: 22,
    write(writer, message) {
      writeFlags(writer, message.more);
      writeList(writer, message.conflicts, (conflict) => writeConflict(writer, conflict));
      writeList(writer, message.counts, ({ partition, count }) => {
        writer.u16(partition);
        writer.uvarint(count);
      });
    },
    read: (reader) => ({
      kind: "conflicts-listed",
      more: readFlags(reader, 1)(0),
      conflicts: readList(reader, () => readConflict(reader)),
      counts: readList(reader, () => ({ partition: reader.u16(), count: reader.uvarint() })),
    }),
  },
};

function writeConflict(writer: Writer, conflict: ConflictEntry): void {
  writer.blob(conflict.id);
  writer.uvarint(conflict.siblings);
  writeFlags(writer, conflict.deleted);
  writer.uvarint(conflict.sinceMs);
  writer.string(conflict.content);
  writer.string(conflict.reason);
  writeList(writer, conflict.writers, (name) => writer.string(name));
}

function readConflict(reader: Reader): ConflictEntry {
  return {
    id: reader.blob(),
    siblings: reader.uvarint(),
    deleted: readFlags(reader, 1)(0),
    sinceMs: reader.uvarint(),
    content: reader.string(),
    reason: reader.string(),
    writers: readList(reader, () => reader.string(), sharedLimits.writersNamedMax),
  };
}
