/**
 * Requests of clients other than reads and writes of single keys: many small writes at once, lists over the whole cluster, and the configuration of
 * buckets.
 */
import { assert } from "../base/assert.js";
import { MalformedError } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import {
  OPERATION_ID_BYTES,
  readFlags,
  readList,
  readOneOf,
  readQuorum,
  writeFlags,
  writeList,
  writeOneOf,
  writeQuorum,
} from "./codec-parts.js";
import { clientRequest, declared, unserved, type Described } from "./descriptor.js";
import {
  blob,
  fields,
  list,
  mapped,
  oneOf,
  optional,
  optionalFlag,
  string,
  u8,
  unsent,
  uvarint,
  type Field,
  type ValueOf,
} from "./fields.js";
import { pageRequest } from "./page-request.js";

const keyWithState = fields({
  key: string,
  /**
   * The key's encoded state, in a page of a bucket's export, if a majority of its owners agree on it. It is empty if
   * the client must fetch this key with a separate get, because the key has siblings, is large, will expire, or differs
   * between its owners.
   */
  state: blob,
});
export type KeyWithState = ValueOf<typeof keyWithState>;

export const conflictFields = {
  bucket: string,
  key: string,
  /** The item's sort key, if the bucket is ordered. */
  sort: optional(string),
  siblings: uvarint,
  /** When the conflict began, in milliseconds since the epoch. */
  since: uvarint,
};
const conflict = fields(conflictFields);
export type ClientConflict = ValueOf<typeof conflict>;

export const conflictPageFields = {
  conflicts: list(conflict),
  cursor: string,
  /** The number of conflicts on all pages. */
  total: uvarint,
};

export const clientConflictsFields = {
  bucket: string,
  /**
   * A request that names no bucket lists the only one that the client's access token allows, if there is just one.
   * The name in the token may also mean a DynamoDB table. If such a table exists, this is the internal bucket with
   * its items, whose conflicts are listed unless an ordinary bucket has that name. It is never sent: the node fills
   * it in.
   */
  tableBucket: unsent<string>(),
  limit: uvarint,
  cursor: string,
  /** Whether to also list keys that have only one value, which was written concurrently with a delete. */
  deletes: optionalFlag,
};

const quorumChange: Field<QuorumArg | undefined> = { write: writeQuorum, read: readQuorum };
const quorum = mapped<QuorumArg, QuorumArg | undefined>(
  quorumChange,
  (given) => given,
  (read) => {
    if (read === undefined) throw new MalformedError("a bucket's configuration without its quorums");
    return read;
  },
);

const conflictModes = ["siblings", "lww"] as const;
const conflictsChange = mapped(
  oneOf(["keep", ...conflictModes]),
  (mode: (typeof conflictModes)[number] | undefined) => mode ?? "keep",
  (change) => (change === "keep" ? undefined : change),
);

const ttlAction = oneOf(["keep", "none", "set"]);
const ttlChange: Field<number | null | undefined> = {
  write(writer, ttl) {
    ttlAction.write(writer, ttl === undefined ? "keep" : ttl === null ? "none" : "set");
    if (typeof ttl === "number") writer.uvarint(ttl);
  },
  read(reader) {
    const action = ttlAction.read(reader);
    return action === "keep" ? undefined : action === "none" ? null : reader.uvarint();
  },
};

/**
 * A bucket's further settings (such as `merge`, `changes`, `consistency` and `ordered`), as the text of a JSON object.
 * An empty text means that there are none.
 */
const moreSettings = mapped(
  string,
  (json: string | undefined) => json ?? "",
  (json) => json || undefined,
);

const rareMessages = declared({
  /** Asks for a page of a bucket's keys in the whole cluster. */
  "client-list": clientRequest({ number: 80, size: "small", needs: "list", ...pageRequest }),
  /** A page of keys. `cursor` fetches the next page, and is empty if this was the last page. */
  "client-listed": unserved({ number: 81, size: "any", ...fields({ keys: list(string), cursor: string }) }),
  /** Asks for a page of a bucket's keys with their states, for an export. */
  "client-states": clientRequest({ number: 89, size: "small", needs: ["list", "read"], ...pageRequest }),
  /** A page of keys with their states. `cursor` fetches the next page, and is empty if this was the last page. */
  "client-states-said": unserved({ number: 90, size: "any", ...fields({ keys: list(keyWithState), cursor: string }) }),
  /** Asks for a page of the keys in conflict. An empty bucket means all buckets, an empty cursor the first page. */
  "client-conflicts": clientRequest({
    number: 82,
    size: "small",
    needs: "list",
    ...fields(clientConflictsFields),
  }),
  "client-conflicts-listed": unserved({ number: 83, size: "any", ...fields(conflictPageFields) }),
  /** Asks for a bucket's configuration. */
  "client-bucket": clientRequest({ number: 84, size: "small", needs: "read", ...fields({ bucket: string }) }),
  /** Changes a bucket's configuration; undefined settings remain unchanged. */
  "client-set-bucket": clientRequest({
    number: 85,
    size: "list",
    needs: "configure",
    ...fields({
      bucket: string,
      r: quorumChange,
      w: quorumChange,
      conflicts: conflictsChange,
      /** The default TTL in seconds; null removes it. */
      ttl: ttlChange,
      more: moreSettings,
    }),
  }),
  /** Deletes a bucket's keys and settings. The response shows the bucket with the default settings. */
  "client-delete-bucket": clientRequest({
    number: 112,
    size: "small",
    needs: ["configure", "write"],
    ...fields({ bucket: string }),
  }),
  "client-bucket-said": unserved({
    number: 86,
    size: "list",
    ...fields({
      n: u8,
      r: quorum,
      w: quorum,
      conflicts: oneOf(conflictModes),
      /** The default TTL in seconds; undefined if the bucket has no default. */
      ttl: optional(uvarint),
      more: moreSettings,
    }),
  }),
});

export type ClientSetBucket = ValueOf<(typeof rareMessages)["client-set-bucket"]>;
export type ClientDeleteBucket = ValueOf<(typeof rareMessages)["client-delete-bucket"]>;
export type ClientBucketSaid = ValueOf<(typeof rareMessages)["client-bucket-said"]>;

/** One write of {@link ClientPuts}. `key` is without its bucket, in UTF-8. */
export interface PutEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The write's idempotency key, 16 bytes long. */
  readonly operationId: Uint8Array;
}

/**
 * Writes many values to one bucket in a single request, usually to new keys. Each entry has the same effect as a put
 * that gives no causal context, no W and no TTL. The coordinator writes only the entries that can take the fast path.
 * The client sends the remaining entries again as separate puts.
 */
export interface ClientPuts {
  readonly kind: "client-puts";
  readonly bucket: string;
  readonly contentType: string;
  /** The client's name, to be stored with each version; empty if it has none. */
  readonly writer: string;
  /**
   * Whether the response must contain the causal context of each stored value, in a {@link PutReceipt} (which is not a
   * deduplication record). An import does not need the contexts, and signing each one costs a keyed hash.
   */
  readonly withReceipts: boolean;
  readonly entries: readonly PutEntry[];
}

/**
 * The possible results for one entry of a `client-puts` request.
 * - `stored`: the write is on W disks.
 * - `alone`: nothing was written, and the client must send this entry as a separate put.
 * - `unknown`: fewer than W owners confirmed the write in time. The client completes it with a put that has the same
 *   operation id and is marked as a retry.
 */
export const putResults = ["stored", "alone", "unknown"] as const;
export type PutResult = (typeof putResults)[number];

/**
 * What the response to a single put would say about a stored value: its causal context, and how many replicas had to
 * store it.
 */
export interface PutReceipt {
  readonly context: Uint8Array;
  readonly needed: number;
}

/** The response to {@link ClientPuts}. It has one result for each entry of the request, in the same order. */
export interface ClientPutsSaid {
  readonly kind: "client-puts-said";
  readonly results: readonly PutResult[];
  /**
   * For each `stored` result, in the same order: the value's causal context, and how many replicas had to store it.
   * These are for the client, and are not deduplication records. Empty unless the request set `withReceipts`.
   */
  readonly receipts: readonly PutReceipt[];
}

export const clientMessages = {
  ...rareMessages,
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
