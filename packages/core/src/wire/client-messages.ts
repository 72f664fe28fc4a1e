/**
 * Requests of clients other than reads and writes of single keys: many small writes at once, lists over the whole cluster, and the configuration of
 * buckets.
 */
import { assert } from "../base/assert.js";
import { MalformedError, type Reader } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import {
  OPERATION_ID_BYTES,
  readFlags,
  readList,
  readOneOf,
  readQuorum,
  writeFlags,
  withSort,
  writeList,
  writeSort,
  writeOneOf,
  writeQuorum,
} from "./codec-parts.js";
import { clientRequest, unserved, type Described } from "./descriptor.js";
import { pageRequest, type PageRequest } from "./page-request.js";

/** Asks for a page of a bucket's keys in the whole cluster. */
export type ClientList = PageRequest<"client-list">;

export interface ClientListed {
  readonly kind: "client-listed";
  readonly keys: readonly string[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

/** Asks for a page of a bucket's keys with their states, for an export. */
export type ClientStates = PageRequest<"client-states">;

export interface KeyWithState {
  readonly key: string;
  /**
   * The state on which a majority of the key's owners agrees. Empty if the key must be read alone: it has siblings, is large, will expire, or its owners
   * differ.
   */
  readonly state: Uint8Array;
}

export interface ClientStatesSaid {
  readonly kind: "client-states-said";
  readonly keys: readonly KeyWithState[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

/** Asks for a page of the keys in conflict. An empty bucket means all buckets, an empty cursor the first page. */
export interface ClientConflicts {
  readonly kind: "client-conflicts";
  readonly bucket: string;
  /** Is not sent: the node adds it from the scope of the client's token. */
  readonly tableBucket?: string | undefined;
  readonly limit: number;
  readonly cursor: string;
  /** Since protocol 4: also the keys whose one value has raced a delete. */
  readonly deletes?: boolean | undefined;
}

export interface ClientConflict {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string | undefined;
  readonly siblings: number;
  /** Milliseconds since the epoch. */
  readonly since: number;
}

export interface ClientConflictsListed {
  readonly kind: "client-conflicts-listed";
  readonly conflicts: readonly ClientConflict[];
  readonly cursor: string;
  /** The number of conflicts on all pages. */
  readonly total: number;
}

/** Asks for a bucket's configuration. */
export interface ClientBucket {
  readonly kind: "client-bucket";
  readonly bucket: string;
}

/** Changes a bucket's configuration; undefined settings remain unchanged. */
export interface ClientSetBucket {
  readonly kind: "client-set-bucket";
  readonly bucket: string;
  readonly r: QuorumArg | undefined;
  readonly w: QuorumArg | undefined;
  readonly conflicts: "siblings" | "lww" | undefined;
  /** The default TTL in seconds; null removes it. */
  readonly ttl: number | null | undefined;
  /** The changes of `merge`, `changes`, `consistency` and `ordered`, as a JSON object. Release 0.1 ignores them. */
  readonly more?: string | undefined;
}

/** Deletes a bucket's keys and settings. The answer has the default settings. */
export interface ClientDeleteBucket {
  readonly kind: "client-delete-bucket";
  readonly bucket: string;
}

export interface ClientBucketSaid {
  readonly kind: "client-bucket-said";
  readonly n: number;
  readonly r: QuorumArg;
  readonly w: QuorumArg;
  readonly conflicts: "siblings" | "lww";
  /** The default TTL in seconds; undefined if the bucket has no default. */
  readonly ttl: number | undefined;
  /** `merge`, `changes`, `consistency` and `ordered` as a JSON object; undefined from release 0.1, which has none. */
  readonly more?: string | undefined;
}

/** One write of {@link ClientPuts}. `key` is without its bucket, in UTF-8. */
export interface PutEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 16 bytes. */
  readonly operationId: Uint8Array;
}

/**
 * Writes many values of one bucket at once, most often new keys. Each has the same effect as a put without a context, a
 * W and a TTL of its own. The coordinator writes those that can take the fast path, and the client sends the others
 * again, one by one.
 */
export interface ClientPuts {
  readonly kind: "client-puts";
  readonly bucket: string;
  readonly contentType: string;
  /** The client's name, to be stored with each version; empty if it has none. */
  readonly writer: string;
  /** Whether the answer must contain receipts. An import needs none, and each one costs a keyed hash. */
  readonly withReceipts: boolean;
  readonly entries: readonly PutEntry[];
}

/**
 * `stored`: the write is on W disks. `alone`: nothing was written, because this key needs a put of its own. `unknown`:
 * fewer than W owners confirmed the write in time. A put with the same operation id, marked as a retry, completes it.
 */
export const putResults = ["stored", "alone", "unknown"] as const;
export type PutResult = (typeof putResults)[number];

/** What the answer to a single put would say of a stored value: its context, and on how many disks it had to be. */
export interface PutReceipt {
  readonly context: Uint8Array;
  readonly needed: number;
}

/** The results in the order of the entries. */
export interface ClientPutsSaid {
  readonly kind: "client-puts-said";
  readonly results: readonly PutResult[];
  /** If they were asked for: one for each result `stored`, in the same order. */
  readonly receipts: readonly PutReceipt[];
}

const conflictModes = ["siblings", "lww"] as const;
/** `keep`: leaves the bucket's setting unchanged. */
const conflictChanges = ["keep", ...conflictModes] as const;
const ttlChanges = ["keep", "none", "set"] as const;

function said(quorum: QuorumArg | undefined): QuorumArg {
  if (quorum === undefined) throw new MalformedError("a bucket's configuration without its quorums");
  return quorum;
}

function readMore(reader: Reader, protocol: number): string | undefined {
  return (protocol > 1 && reader.string()) || undefined;
}

export const clientMessages = {
  "client-list": pageRequest("client-list", 80, "list"),
  "client-listed": unserved<ClientListed>({
    number: 81,
    size: "any",
    write(writer, message) {
      writeList(writer, message.keys, (key) => writer.string(key));
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-listed",
      keys: readList(reader, () => reader.string()),
      cursor: reader.string(),
    }),
  }),
  "client-states": pageRequest("client-states", 89, ["list", "read"]),
  "client-states-said": unserved<ClientStatesSaid>({
    number: 90,
    size: "any",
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
  }),
  "client-conflicts": clientRequest<ClientConflicts>({
    number: 82,
    size: "small",
    needs: "list",
    protocol: ({ deletes }) => (deletes === true ? 4 : 2),
    write(writer, message) {
      writer.string(message.bucket);
      writer.uvarint(message.limit);
      writer.string(message.cursor);
      if (message.deletes === true) writeFlags(writer, true);
    },
    read: (reader, protocol) => ({
      kind: "client-conflicts",
      bucket: reader.string(),
      limit: reader.uvarint(),
      cursor: reader.string(),
      ...(protocol > 3 && readFlags(reader, 1)(0) && { deletes: true }),
    }),
  }),
  "client-conflicts-listed": unserved<ClientConflictsListed>({
    number: 83,
    size: "any",
    write(writer, message) {
      writeList(writer, message.conflicts, ({ bucket, key, siblings, since }) => {
        writer.string(bucket);
        writer.string(key);
        writer.uvarint(siblings);
        writer.uvarint(since);
      });
      writer.string(message.cursor);
      writer.uvarint(message.total);
      // At the end, where release 0.1 ignores them.
      for (const { sort } of message.conflicts) writeSort(writer, sort);
    },
    read(reader, protocol) {
      const conflicts = readList(reader, () => ({
        bucket: reader.string(),
        key: reader.string(),
        siblings: reader.uvarint(),
        since: reader.uvarint(),
      }));
      const page = { kind: "client-conflicts-listed", cursor: reader.string(), total: reader.uvarint() } as const;
      return { ...page, conflicts: protocol === 1 ? conflicts : conflicts.map((each) => withSort(reader, each)) };
    },
  }),
  "client-bucket": clientRequest<ClientBucket>({
    number: 84,
    size: "small",
    needs: "read",
    write: (writer, message) => writer.string(message.bucket),
    read: (reader) => ({ kind: "client-bucket", bucket: reader.string() }),
  }),
  "client-set-bucket": clientRequest<ClientSetBucket>({
    number: 85,
    size: "small",
    needs: "configure",
    write(writer, message) {
      writer.string(message.bucket);
      writeQuorum(writer, message.r);
      writeQuorum(writer, message.w);
      writeOneOf(writer, conflictChanges, message.conflicts ?? "keep");
      writeOneOf(writer, ttlChanges, message.ttl === undefined ? "keep" : message.ttl === null ? "none" : "set");
      if (typeof message.ttl === "number") writer.uvarint(message.ttl);
      writer.string(message.more ?? "");
    },
    read(reader, protocol) {
      const bucket = reader.string();
      const [r, w] = [readQuorum(reader), readQuorum(reader)];
      const change = readOneOf(reader, conflictChanges);
      const conflicts = change === "keep" ? undefined : change;
      const ttlChange = readOneOf(reader, ttlChanges);
      const ttl = ttlChange === "keep" ? undefined : ttlChange === "none" ? null : reader.uvarint();
      return { kind: "client-set-bucket", bucket, r, w, conflicts, ttl, more: readMore(reader, protocol) };
    },
  }),
  "client-delete-bucket": clientRequest<ClientDeleteBucket>({
    number: 112,
    size: "small",
    needs: ["configure", "write"],
    write: (writer, message) => writer.string(message.bucket),
    read: (reader) => ({ kind: "client-delete-bucket", bucket: reader.string() }),
  }),
  "client-bucket-said": unserved<ClientBucketSaid>({
    number: 86,
    size: "small",
    write(writer, message) {
      writer.u8(message.n);
      writeQuorum(writer, message.r);
      writeQuorum(writer, message.w);
      writeOneOf(writer, conflictModes, message.conflicts);
      writeFlags(writer, message.ttl !== undefined);
      if (message.ttl !== undefined) writer.uvarint(message.ttl);
      writer.string(message.more ?? "");
    },
    read: (reader, protocol) => ({
      kind: "client-bucket-said",
      n: reader.u8(),
      r: said(readQuorum(reader)),
      w: said(readQuorum(reader)),
      conflicts: readOneOf(reader, conflictModes),
      ttl: readFlags(reader, 1)(0) ? reader.uvarint() : undefined,
      more: readMore(reader, protocol),
    }),
  }),
  "client-puts": clientRequest<ClientPuts>({
    number: 91,
    size: "list",
    needs: "write",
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
  }),
  "client-puts-said": unserved<ClientPutsSaid>({
    number: 92,
    size: "list",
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
  }),
};

export type ClientRequest = Described<typeof clientMessages, "handler">;
export type ClientReply = Described<typeof clientMessages, "connection">;
