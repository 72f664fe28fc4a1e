/** What the member that holds a link's connection asks of the others: their feeds, their copies, and to store what has arrived. */
import type { Reader, Writer } from "../base/bytes.js";
import {
  readCursor,
  readNumber,
  writeCursor,
  writeNumber,
  type Cursor,
  type FeedEntry,
  type FeedNumber,
} from "../links/feed.js";
import { linkLimits } from "../links/limits.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";
import { replicaStatuses, type ReplicaStatus } from "./shared/statuses.js";

export interface OfLink {
  readonly link: string;
  /** A hash of the link's pairing, and of its buckets' kinds and modes. A member that knows others takes no part. */
  readonly shape: bigint;
}

export interface AskFeed extends OfLink {
  readonly kind: "link-feed";
  /** For each bucket: what the other site has saved, and behind which number to read. */
  readonly feeds: readonly { readonly saved: Cursor; readonly after: FeedNumber }[];
  /** The entries of all pages together. With 0, the member only checks the cursors. */
  readonly limit: number;
  readonly keepDeletesMs: number;
  /** The other site's last reported time. */
  readonly otherMs: number;
}

export interface FeedPage {
  readonly entries: readonly FeedEntry[];
  readonly hasMore: boolean;
  /** With `hasMore`: how many keys of the bucket the member has. */
  readonly keys: number;
}

/** `ahead`: the feed never had what a cursor names. `behind`: a cursor is below what was released. */
const feedVerdicts = ["fits", "ahead", "behind"] as const;

export interface FeedSaid {
  readonly kind: "link-feed-said";
  readonly verdict: (typeof feedVerdicts)[number];
  readonly pages: readonly FeedPage[];
  readonly end: FeedNumber;
  readonly mark: number;
  /** How long the member has waited for a change before it read. */
  readonly waitedMs: number;
  /** Since when it has given up no copy, which may have moved to a feed that was read earlier. */
  readonly steadyMs: number;
}

export interface AskCopies extends OfLink {
  readonly kind: "link-copies";
  /** A state with the digest `unless` is not sent. */
  readonly keys: readonly { readonly id: Uint8Array; readonly epoch: number; readonly unless: bigint }[];
  /** States beyond this are left out. The answer waits until all that it names is on disk. */
  readonly bytesMax: number;
}

export interface ShownCopy {
  /** `unknown` unless the member is a complete owner in that epoch. */
  readonly status: ReplicaStatus;
  /** Both 0 without a record. */
  readonly digest: bigint;
  readonly bytes: number;
  /** Empty if it is left out. */
  readonly body: Uint8Array;
}

export interface CopiesSaid {
  readonly kind: "link-copies-said";
  readonly copies: readonly ShownCopy[];
}

export interface StoreCopies extends OfLink {
  readonly kind: "link-store";
  readonly states: readonly { readonly id: Uint8Array; readonly epoch: number; readonly body: Uint8Array }[];
}

export interface CopiesStored {
  readonly kind: "link-stored";
  /** Empty where the state is on disk. */
  readonly problems: readonly string[];
}

const { batchKeysMax, bucketsMax } = linkLimits;

export const linkMessages = {
  "link-feed": request<AskFeed>({
    ...{ number: 230, protocol: 3, size: "small", carries: "no-state" },
    check: ({ feeds, limit }, valid) =>
      limit > batchKeysMax ? `${limit} entries at once` : valid.each(feeds, ({ saved }) => valid.bucket(saved.bucket)),
    write(writer, message) {
      writeLink(writer, message);
      writeList(writer, message.feeds, ({ saved, after }) => {
        writeCursor(writer, saved);
        writeNumber(writer, after);
      });
      for (const each of [message.limit, message.keepDeletesMs, message.otherMs]) writer.uvarint(each);
    },
    read: (reader) => ({
      kind: "link-feed",
      ...readLink(reader),
      feeds: readList(reader, () => ({ saved: readCursor(reader), after: readNumber(reader) }), bucketsMax),
      ...{ limit: reader.uvarint(), keepDeletesMs: reader.uvarint(), otherMs: reader.uvarint() },
    }),
  }),
  "link-feed-said": reply<FeedSaid>({
    ...{ number: 231, protocol: 3, size: "list" },
    check: ({ pages }, valid) => valid.each(pages, ({ entries }) => valid.ids(entries)),
    write(writer, message) {
      writeOneOf(writer, feedVerdicts, message.verdict);
      writeList(writer, message.pages, (page) => writePage(writer, page));
      writeNumber(writer, message.end);
      for (const each of [message.mark, message.waitedMs, message.steadyMs]) writer.u48(each);
    },
    read: (reader) => ({
      kind: "link-feed-said",
      verdict: readOneOf(reader, feedVerdicts),
      pages: readList(reader, () => readPage(reader), bucketsMax),
      ...{ end: readNumber(reader), mark: reader.u48(), waitedMs: reader.u48(), steadyMs: reader.u48() },
    }),
  }),
  "link-copies": request<AskCopies>({
    ...{ number: 232, protocol: 3, size: "list", carries: "no-state" },
    check: ({ keys }, valid) => valid.ids(keys),
    write(writer, message) {
      writeLink(writer, message);
      writeList(writer, message.keys, ({ id, epoch, unless }) => {
        writer.blob(id);
        writer.uvarint(epoch);
        writer.u64(unless);
      });
      writer.uvarint(message.bytesMax);
    },
    read: (reader) => ({
      kind: "link-copies",
      ...readLink(reader),
      keys: readList(
        reader,
        () => ({ id: reader.blob(), epoch: reader.uvarint(), unless: reader.u64() }),
        batchKeysMax,
      ),
      bytesMax: reader.uvarint(),
    }),
  }),
  "link-copies-said": reply<CopiesSaid>({
    ...{ number: 233, protocol: 3, size: "any" },
    write: (writer, { copies }) =>
      writeList(writer, copies, ({ status, digest, bytes, body }) => {
        writeOneOf(writer, replicaStatuses, status);
        writer.u64(digest);
        writer.u32(bytes);
        writer.blob(body);
      }),
    read: (reader) => ({ kind: "link-copies-said", copies: readList(reader, () => readCopy(reader), batchKeysMax) }),
  }),
  "link-store": request<StoreCopies>({
    ...{ number: 234, protocol: 3, size: "any", carries: "writes" },
    check: ({ states }, valid) => valid.ids(states),
    write(writer, message) {
      writeLink(writer, message);
      writeList(writer, message.states, ({ id, epoch, body }) => {
        writer.blob(id);
        writer.uvarint(epoch);
        writer.blob(body);
      });
    },
    read: (reader) => ({
      kind: "link-store",
      ...readLink(reader),
      states: readList(
        reader,
        () => ({ id: reader.blob(), epoch: reader.uvarint(), body: reader.blob() }),
        batchKeysMax,
      ),
    }),
  }),
  "link-stored": reply<CopiesStored>({
    ...{ number: 235, protocol: 3, size: "list" },
    write: (writer, { problems }) => writeList(writer, problems, (problem) => writer.string(problem)),
    read: (reader) => ({ kind: "link-stored", problems: readList(reader, () => reader.string(), batchKeysMax) }),
  }),
};

function writeLink(writer: Writer, { link, shape }: OfLink): void {
  writer.string(link);
  writer.u64(shape);
}

function readLink(reader: Reader): OfLink {
  return { link: reader.string(), shape: reader.u64() };
}

function writePage(writer: Writer, { entries, hasMore, keys }: FeedPage): void {
  writeList(writer, entries, ({ number, id, digest, bytes }) => {
    writeNumber(writer, number);
    writer.blob(id);
    writer.u64(digest);
    writer.u32(bytes);
  });
  writeFlags(writer, hasMore);
  writer.u32(keys);
}

function readPage(reader: Reader): FeedPage {
  const entry = (): FeedEntry => ({
    number: readNumber(reader),
    id: reader.blob(),
    digest: reader.u64(),
    bytes: reader.u32(),
  });
  return { entries: readList(reader, entry, batchKeysMax), hasMore: readFlags(reader, 1)(0), keys: reader.u32() };
}

function readCopy(reader: Reader): ShownCopy {
  return { status: readOneOf(reader, replicaStatuses), digest: reader.u64(), bytes: reader.u32(), body: reader.blob() };
}
