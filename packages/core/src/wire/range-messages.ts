/**
 * Messages for range queries, scans and index queries: the requests of a client to any node, and of that node to the
 * owners.
 */
import type { Keys } from "../base/names.js";
import type { Reader, Writer } from "../base/bytes.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import {
  readFlags,
  readList,
  readOneOf,
  readQuorum,
  writeFlags,
  writeList,
  writeOneOf,
  writeQuorum,
} from "./codec-parts.js";
import { readGot, writeGot, type Got } from "./get-messages.js";
import { clientRequest, declared, reply, request, unserved, type ValueChecks } from "./descriptor.js";
import { fields, string, uvarint, type ValueOf } from "./fields.js";
import { pageRequest } from "./page-request.js";

/** Asks for a page of one key's items. An empty cursor means the first page. */
export interface ClientRange {
  readonly kind: "client-range";
  readonly bucket: string;
  readonly key: string;
  readonly prefix: string;
  readonly start: string;
  readonly end: string | undefined;
  readonly reverse: boolean;
  readonly limit: number;
  readonly r: QuorumArg | undefined;
  readonly cursor: string;
  /** Asks only for the number of results in the page. */
  readonly isCount?: boolean | undefined;
}

export interface ClientRangeSaid {
  readonly kind: "client-range-said";
  readonly items: readonly { readonly sort: string; readonly got: Got }[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

const pageMessages = declared({
  /** Asks for a page of a bucket's keys with their values. In an ordered bucket, the page has items. */
  "client-entries": clientRequest({ number: 150, size: "small", needs: ["list", "read"], ...pageRequest }),
  /** The response to a range query or a find with `isCount`. `cursor` is empty after the last page. */
  "client-counted": unserved({ number: 154, size: "list", ...fields({ count: uvarint, cursor: string }) }),
});
export type ClientEntries = ValueOf<(typeof pageMessages)["client-entries"]>;

interface ListedValue {
  readonly key: string;
  readonly sort: string | undefined;
  readonly got: Got;
}

export interface ClientEntriesSaid {
  readonly kind: "client-entries-said";
  readonly entries: readonly ListedValue[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

/** Asks for a page of the documents that match in an index. An empty cursor means the first page. */
export interface ClientFind {
  readonly kind: "client-find";
  readonly bucket: string;
  readonly index: string;
  /** The key whose items are searched. Set only for a local index, which covers the items of one key. */
  readonly key: string | undefined;
  /**
   * Which values of the index match, as a JSON object with the query's conditions: `equal` for exact values, `prefix`
   * for the beginning of a text, and `start` and `end` for a range.
   */
  readonly filter: string;
  readonly reverse: boolean;
  readonly limit: number;
  readonly r: QuorumArg | undefined;
  readonly cursor: string;
  /** As in {@link ClientRange}. */
  readonly isCount?: boolean | undefined;
}

export interface ClientFindSaid {
  readonly kind: "client-find-said";
  /** The matching documents. Each has its own cursor, with which the search continues after that document. */
  readonly items: readonly (ListedValue & { readonly cursor: string })[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

/**
 * The permissions that an index query needs. A query with a `key` returns only that key's items, like a range query. It
 * reveals no other keys, and so does not need the permission `list`. That is safe because the node accepts a `key` only
 * for a local index, which covers the items of one key at a time.
 */
export function rightsToFind({ key }: { readonly key?: string | undefined }): readonly ("list" | "read")[] {
  return key === undefined ? ["list", "read"] : ["read"];
}

export function keysToFind({ key }: { readonly key?: string | undefined }): Keys {
  return key === undefined ? { prefix: "" } : { key };
}

/**
 * A request for the first `limit` entries of the sorted index from position `from` (included) to `to` (excluded), or
 * for the last ones if `reverse` is set (design/formats/range.md).
 */
interface Asked {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly reverse: boolean;
  readonly limit: number;
}

/**
 * Asks an owner for a page of its items in a range of the sorted index. It looks in each of the partitions that `parts`
 * lists, in that order.
 */
export interface AskRange extends Asked {
  readonly kind: "range";
  /** The prefix that all requested ids share. It contains at least the bucket's name and kind. */
  readonly prefix: Uint8Array;
  readonly bytesMax: number;
  readonly parts: readonly { readonly partition: number; readonly epoch: number; readonly withStates: boolean }[];
}

/**
 * Like {@link AskRange}, this asks an owner for a page of a range of the sorted index, but for listing keys without
 * their values. So the size of values does not count against the page's byte limit. The response gives an item the
 * status `value` only if it has not expired.
 */
export interface AskNames extends Omit<AskRange, "kind"> {
  readonly kind: "names";
  /**
   * In an ordered bucket, a key has many items, and one live item is enough to list the key. If this is true, the owner
   * reports each key's items only up to the first one that is not a tombstone, and then skips to the next key.
   */
  readonly jumps: boolean;
}

/** Like {@link AskRange}, but only for those items in the range that have one of these `ids`. */
export interface AskItems extends Omit<AskRange, "kind"> {
  readonly kind: "items";
  readonly ids: readonly Uint8Array[];
}

/** The requests whose response is `range-said`. */
export type AskPage = AskRange | AskNames | AskItems;

/**
 * Why an owner cannot serve a range query for a partition.
 * - `unknown`: it may lack items.
 * - `sorting`: it is still building its sorted index.
 * - `too-large`: only members of release 0.2 send this.
 */
export const rangeRefusals = ["unknown", "sorting", "too-large"] as const;
const rangeStatuses = ["ok", "fenced", ...rangeRefusals] as const;

export type PartSaid =
  | {
      readonly status: "ok";
      readonly entries: Uint8Array;
      readonly states: Uint8Array;
      readonly cut: Uint8Array | undefined;
    }
  | { readonly status: "fenced"; readonly records: Uint8Array }
  | { readonly status: (typeof rangeRefusals)[number] };

/**
 * An owner's response to a range request, with one part for each requested partition, in the same order. The list ends
 * early when a limit is reached, but always has the first partition.
 */
export interface RangeSaid {
  readonly kind: "range-said";
  readonly parts: readonly PartSaid[];
}

/**
 * Asks a member for the entries of one of its secondary indexes in a range. They are only possible matches, because the
 * member's copies may be outdated. The requester verifies each by reading its document.
 */
export interface AskCandidates extends Asked {
  readonly kind: "candidates";
  readonly bucket: string;
  readonly index: string;
  /**
   * Names a group of keys: all those whose hashes begin with these 16 bits. If it is set, the response should include a
   * `witness`: a hash of the member's copies of those keys, by which the requester can tell whether they are up to
   * date.
   */
  readonly group?: number | undefined;
}

export interface CandidatesSaid {
  readonly kind: "candidates-said";
  /**
   * One bit for each partition, which is set if the member's secondary index has entries for all items of that
   * partition. Empty until the member has built that index.
   */
  readonly covered: Uint8Array;
  readonly positions: readonly Uint8Array[];
  readonly more: boolean;
  /**
   * A strongly consistent index query must not miss any matching item. So its request names a `group`, all keys whose
   * hashes begin with the same 16 bits, and the requester uses only responses that have this field.
   *
   * The field is present only if the member may vote in consensus for those keys' partition, which means that it has
   * lost no write that it voted for. The records behind its index must also be on disk, so that they cannot be rolled
   * back. `epoch` is that of its assignment. `sum` is the hash of those keys in its Merkle tree, by which the requester
   * sees whether a majority of the owners has identical records. `sum` is undefined if one of the keys changed during
   * the read.
   */
  readonly witness?: { readonly epoch: number; readonly sum: bigint | undefined } | undefined;
}

function writeEntry(writer: Writer, { key, sort, got }: ListedValue): void {
  writer.string(key);
  writeFlags(writer, sort !== undefined);
  if (sort !== undefined) writer.string(sort);
  writeGot(writer, got);
}

function readEntry(reader: Reader): ListedValue {
  return {
    key: reader.string(),
    sort: readFlags(reader, 1)(0) ? reader.string() : undefined,
    got: readGot(reader),
  };
}

function writeAsked(writer: Writer, { from, to, reverse, limit }: Asked): void {
  writer.blob(from);
  writer.blob(to);
  writeFlags(writer, reverse);
  writer.uvarint(limit);
}

function readAsked(reader: Reader): Asked {
  return { from: reader.blob(), to: reader.blob(), reverse: readFlags(reader, 1)(0), limit: reader.uvarint() };
}

function checkRange({ prefix, parts, limit }: AskPage, valid: ValueChecks): string | undefined {
  return (
    valid.idPrefix(prefix) ??
    valid.count(limit, "listLimitMax") ??
    valid.each(parts, ({ partition }) => valid.partition(partition))
  );
}

function writeRange(writer: Writer, message: AskPage): void {
  writeAsked(writer, message);
  writer.blob(message.prefix);
  writer.uvarint(message.bytesMax);
  writeList(writer, message.parts, ({ partition, epoch, withStates }) => {
    writer.u16(partition);
    writer.uvarint(epoch);
    writeFlags(writer, withStates);
  });
}

function readRange(reader: Reader): AskRange {
  const { from, to, reverse, limit } = readAsked(reader);
  const prefix = reader.blob();
  const bytesMax = reader.uvarint();
  const parts = readList(reader, () => ({
    partition: reader.u16(),
    epoch: reader.uvarint(),
    withStates: readFlags(reader, 1)(0),
  }));
  return { kind: "range", from, to, reverse, limit, prefix, bytesMax, parts };
}

function writePart(writer: Writer, part: PartSaid): void {
  writeOneOf(writer, rangeStatuses, part.status);
  if (part.status === "fenced") writer.blob(part.records);
  if (part.status !== "ok") return;
  writer.blob(part.entries);
  writer.blob(part.states);
  writeFlags(writer, part.cut !== undefined);
  if (part.cut !== undefined) writer.blob(part.cut);
}

function readPart(reader: Reader): PartSaid {
  const status = readOneOf(reader, rangeStatuses);
  if (status !== "ok") return status === "fenced" ? { status, records: reader.blob() } : { status };
  return {
    status,
    entries: reader.blob(),
    states: reader.blob(),
    cut: readFlags(reader, 1)(0) ? reader.blob() : undefined,
  };
}

export const rangeMessages = {
  ...pageMessages,
  "client-entries-said": unserved<ClientEntriesSaid>({
    number: 151,
    size: "any",
    write(writer, message) {
      writeList(writer, message.entries, (entry) => writeEntry(writer, entry));
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-entries-said",
      entries: readList(reader, () => readEntry(reader)),
      cursor: reader.string(),
    }),
  }),
  "client-find": clientRequest<ClientFind>({
    number: 152,
    // This needs more than the size class `small`, because in an ordered bucket a cursor contains the key twice.
    size: "list",
    needs: ["list", "read"],
    write(writer, message) {
      for (const text of [message.bucket, message.index, message.filter]) writer.string(text);
      writeFlags(writer, message.reverse, message.key !== undefined, message.isCount === true);
      if (message.key !== undefined) writer.string(message.key);
      writer.uvarint(message.limit);
      writeQuorum(writer, message.r);
      writer.string(message.cursor);
    },
    read(reader) {
      const bucket = reader.string();
      const index = reader.string();
      const filter = reader.string();
      const has = readFlags(reader, 3);
      const key = has(1) ? reader.string() : undefined;
      const limit = reader.uvarint();
      const r = readQuorum(reader);
      const cursor = reader.string();
      return {
        kind: "client-find",
        bucket,
        index,
        key,
        filter,
        reverse: has(0),
        limit,
        r,
        cursor,
        ...(has(2) && { isCount: true }),
      };
    },
  }),
  "client-find-said": unserved<ClientFindSaid>({
    number: 153,
    size: "any",
    write(writer, message) {
      writeList(writer, message.items, (item) => {
        writeEntry(writer, item);
        writer.string(item.cursor);
      });
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-find-said",
      items: readList(reader, () => Object.assign(readEntry(reader), { cursor: reader.string() })),
      cursor: reader.string(),
    }),
  }),
  "client-range": clientRequest<ClientRange>({
    number: 160,
    size: "small",
    needs: "read",
    write(writer, message) {
      for (const text of [message.bucket, message.key, message.prefix, message.start]) writer.string(text);
      writeFlags(writer, message.reverse, message.end !== undefined, message.isCount === true);
      if (message.end !== undefined) writer.string(message.end);
      writer.uvarint(message.limit);
      writeQuorum(writer, message.r);
      writer.string(message.cursor);
    },
    read(reader) {
      const bucket = reader.string();
      const key = reader.string();
      const prefix = reader.string();
      const start = reader.string();
      const has = readFlags(reader, 3);
      const end = has(1) ? reader.string() : undefined;
      const limit = reader.uvarint();
      const r = readQuorum(reader);
      const cursor = reader.string();
      return {
        kind: "client-range",
        bucket,
        key,
        prefix,
        start,
        end,
        reverse: has(0),
        limit,
        r,
        cursor,
        ...(has(2) && { isCount: true }),
      };
    },
  }),
  "client-range-said": unserved<ClientRangeSaid>({
    number: 161,
    size: "any",
    write(writer, message) {
      writeList(writer, message.items, ({ sort, got }) => {
        writer.string(sort);
        writeGot(writer, got);
      });
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-range-said",
      items: readList(reader, () => ({ sort: reader.string(), got: readGot(reader) })),
      cursor: reader.string(),
    }),
  }),
  range: request<AskRange>({
    number: 162,
    size: "list",
    // The states in the response to this request are only returned to a client, and never stored. They cannot bring a
    // deleted key back, so the reaping of tombstones need not wait for the request.
    carries: "no-state",
    check: checkRange,
    write: writeRange,
    read: readRange,
  }),
  names: request<AskNames>({
    number: 168,
    size: "list",
    carries: "no-state",
    check: checkRange,
    write(writer, message) {
      writeRange(writer, message);
      writeFlags(writer, message.jumps);
    },
    read: (reader) => ({ ...readRange(reader), kind: "names", jumps: readFlags(reader, 1)(0) }),
  }),
  items: request<AskItems>({
    number: 169,
    size: "list",
    carries: "no-state",
    check: (message, valid) => checkRange(message, valid) ?? valid.ids(message.ids.map((id) => ({ id }))),
    write(writer, message) {
      writeRange(writer, message);
      writeList(writer, message.ids, (id) => writer.blob(id));
    },
    read: (reader) => ({ ...readRange(reader), kind: "items", ids: readList(reader, () => reader.blob()) }),
  }),
  "range-said": reply<RangeSaid>({
    number: 163,
    size: "any",
    check: ({ parts }, valid) =>
      valid.each(parts, (part) => (part.status === "fenced" ? valid.assignments(part.records) : undefined)),
    write: (writer, { parts }) => writeList(writer, parts, (part) => writePart(writer, part)),
    read: (reader) => ({ kind: "range-said", parts: readList(reader, () => readPart(reader)) }),
  }),
  candidates: request<AskCandidates>({
    number: 164,
    size: "list",
    carries: "no-state",
    check: ({ bucket, limit }, valid) => valid.bucket(bucket) ?? valid.count(limit, "listLimitMax"),
    write(writer, message) {
      writeAsked(writer, message);
      writer.string(message.bucket);
      writer.string(message.index);
      writeFlags(writer, message.group !== undefined);
      if (message.group !== undefined) writer.u16(message.group);
    },
    read: (reader) => ({
      kind: "candidates",
      ...readAsked(reader),
      bucket: reader.string(),
      index: reader.string(),
      group: readFlags(reader, 1)(0) ? reader.u16() : undefined,
    }),
  }),
  "candidates-said": reply<CandidatesSaid>({
    number: 165,
    size: "list",
    write(writer, message) {
      writer.blob(message.covered);
      writeList(writer, message.positions, (position) => writer.blob(position));
      writeFlags(writer, message.more);
      const { witness } = message;
      writeFlags(writer, witness !== undefined);
      if (witness === undefined) return;
      writer.uvarint(witness.epoch);
      writeFlags(writer, witness.sum !== undefined);
      if (witness.sum !== undefined) writer.u64(witness.sum);
    },
    read: (reader) => ({
      kind: "candidates-said",
      covered: reader.blob(),
      positions: readList(reader, () => reader.blob()),
      more: readFlags(reader, 1)(0),
      witness: readFlags(reader, 1)(0)
        ? { epoch: reader.uvarint(), sum: readFlags(reader, 1)(0) ? reader.u64() : undefined }
        : undefined,
    }),
  }),
};
