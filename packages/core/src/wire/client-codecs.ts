/** Encodes clients' requests other than reads and writes of single keys (client-messages.ts): kinds 80 to 92. */
import { assert } from "../base/assert.js";
import { MalformedError } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import { putResults, type ClientReply, type ClientRequest } from "./client-messages.js";
import {
  readFlags,
  readList,
  readOneOf,
  readQuorum,
  writeFlags,
  writeList,
  writeOneOf,
  writeQuorum,
  type MessageCodec,
} from "./codec-parts.js";

const OPERATION_ID_BYTES = 16;
const conflictModes = ["siblings", "lww"] as const;
/** `keep`: leaves the bucket's setting unchanged. */
const conflictChanges = ["keep", ...conflictModes] as const;
const ttlChanges = ["keep", "none", "set"] as const;

function said(quorum: QuorumArg | undefined): QuorumArg {
  if (quorum === undefined) throw new MalformedError("a bucket's configuration without its quorums");
  return quorum;
}

export const clientCodecs: { readonly [K in (ClientRequest | ClientReply)["kind"]]: MessageCodec<K> } = {
  "client-list": {
    number: 80,
    write(writer, message) {
      writer.string(message.bucket);
      writer.string(message.prefix);
      writer.uvarint(message.limit);
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-list",
      bucket: reader.string(),
      prefix: reader.string(),
      limit: reader.uvarint(),
      cursor: reader.string(),
    }),
  },
  "client-listed": {
    number: 81,
    write(writer, message) {
      writeList(writer, message.keys, (key) => writer.string(key));
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-listed",
      keys: readList(reader, () => reader.string()),
      cursor: reader.string(),
    }),
  },
  "client-conflicts": {
    number: 82,
    write(writer, message) {
      writer.string(message.bucket);
      writer.uvarint(message.limit);
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-conflicts",
      bucket: reader.string(),
      limit: reader.uvarint(),
      cursor: reader.string(),
    }),
  },
  "client-conflicts-listed": {
    number: 83,
    write(writer, message) {
      writeList(writer, message.conflicts, ({ bucket, key, siblings, since }) => {
        writer.string(bucket);
        writer.string(key);
        writer.uvarint(siblings);
        writer.uvarint(since);
      });
      writer.string(message.cursor);
      writer.uvarint(message.total);
    },
    read: (reader) => ({
      kind: "client-conflicts-listed",
      conflicts: readList(reader, () => ({
        bucket: reader.string(),
        key: reader.string(),
        siblings: reader.uvarint(),
        since: reader.uvarint(),
      })),
      cursor: reader.string(),
      total: reader.uvarint(),
    }),
  },
  "client-bucket": {
    number: 84,
    write: (writer, message) => writer.string(message.bucket),
    read: (reader) => ({ kind: "client-bucket", bucket: reader.string() }),
  },
  "client-set-bucket": {
    number: 85,
    write(writer, message) {
      writer.string(message.bucket);
      writeQuorum(writer, message.r);
      writeQuorum(writer, message.w);
      writeOneOf(writer, conflictChanges, message.conflicts ?? "keep");
      writeOneOf(writer, ttlChanges, message.ttl === undefined ? "keep" : message.ttl === null ? "none" : "set");
      if (typeof message.ttl === "number") writer.uvarint(message.ttl);
    },
    read(reader) {
      const bucket = reader.string();
      const [r, w] = [readQuorum(reader), readQuorum(reader)];
      const change = readOneOf(reader, conflictChanges);
      const conflicts = change === "keep" ? undefined : change;
      const ttlChange = readOneOf(reader, ttlChanges);
      const ttl = ttlChange === "keep" ? undefined : ttlChange === "none" ? null : reader.uvarint();
      return { kind: "client-set-bucket", bucket, r, w, conflicts, ttl };
    },
  },
  "client-delete-bucket": {
    number: 112,
    write: (writer, message) => writer.string(message.bucket),
    read: (reader) => ({ kind: "client-delete-bucket", bucket: reader.string() }),
  },
  "client-bucket-said": {
    number: 86,
    write(writer, message) {
      writer.u8(message.n);
      writeQuorum(writer, message.r);
      writeQuorum(writer, message.w);
      writeOneOf(writer, conflictModes, message.conflicts);
      writeFlags(writer, message.ttl !== undefined);
      if (message.ttl !== undefined) writer.uvarint(message.ttl);
    },
    read: (reader) => ({
      kind: "client-bucket-said",
      n: reader.u8(),
      r: said(readQuorum(reader)),
      w: said(readQuorum(reader)),
      conflicts: readOneOf(reader, conflictModes),
      ttl: readFlags(reader, 1)(0) ? reader.uvarint() : undefined,
    }),
  },
  "client-puts": {
    number: 91,
    write(writer, message) {
      writer.string(message.bucket);
      writer.string(message.contentType);
      writer.string(message.writer);
      writeFlags(writer, message.withReceipts);
      writeList(writer, message.entries, ({ key, value, operationId }) => {
        assert(operationId.length === OPERATION_ID_BYTES, "an operation id has 16 bytes");
        writer.blob(key);
        writer.blob(value);
        writer.raw(operationId);
      });
    },
    read: (reader) => ({
      kind: "client-puts",
      bucket: reader.string(),
      contentType: reader.string(),
      writer: reader.string(),
      withReceipts: readFlags(reader, 1)(0),
      entries: readList(
        reader,
        () => ({ key: reader.blob(), value: reader.blob(), operationId: reader.raw(OPERATION_ID_BYTES) }),
        sharedLimits.putsAtOnceMax,
      ),
    }),
  },
  "client-puts-said": {
    number: 92,
    write(writer, message) {
      writeList(writer, message.results, (result) => writeOneOf(writer, putResults, result));
      writeList(writer, message.receipts, ({ context, needed }) => {
        writer.blob(context);
        writer.u8(needed);
      });
    },
    read: (reader) => ({
      kind: "client-puts-said",
      results: readList(reader, () => readOneOf(reader, putResults)),
      receipts: readList(reader, () => ({ context: reader.blob(), needed: reader.u8() }), sharedLimits.putsAtOnceMax),
    }),
  },
  "client-states": {
    number: 89,
    write(writer, message) {
      writer.string(message.bucket);
      writer.string(message.prefix);
      writer.uvarint(message.limit);
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-states",
      bucket: reader.string(),
      prefix: reader.string(),
      limit: reader.uvarint(),
      cursor: reader.string(),
    }),
  },
  "client-states-said": {
    number: 90,
    write(writer, message) {
      writeList(writer, message.keys, ({ key, state }) => {
        writer.string(key);
        writer.blob(state);
      });
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-states-said",
      keys: readList(reader, () => ({ key: reader.string(), state: reader.blob() })),
      cursor: reader.string(),
    }),
  },
};
