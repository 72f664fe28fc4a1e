/** Watching a bucket (decision 74): the serving node asks each member for its changes, and a client asks the serving node for a page. */
import type { Keys } from "../base/names.js";
import type { Reader, Writer } from "../base/bytes.js";
import { readBallot, writeBallot, type Ballot } from "../consensus/ballot.js";
import { readFlags, readList, writeFlags, writeList } from "./codec-parts.js";
import { getMessages, type Got } from "./get-messages.js";
import { clientRequest, reply, request, unserved } from "./descriptor.js";

/** Says that a member's copy of a key has changed. It has no value: the serving node reads the key. */
export interface Notice {
  /** Grows with each notice of the member, until it restarts. */
  readonly number: number;
  readonly id: Uint8Array;
  /** The size of the member's state. */
  readonly bytes: number;
  /** Of a state with siblings: its digest. */
  readonly digest?: bigint | undefined;
  /** Of a register: its version, and whether that is a delete. */
  readonly version?: Ballot | undefined;
  readonly isDeleted?: boolean | undefined;
  /** Set if nothing was written, but a value has expired at this time. */
  readonly expiredAtMs?: number | undefined;
}

export interface AskChanges {
  readonly kind: "changes";
  readonly bucket: string;
  /** The start of the member to which `after` belongs. 0 asks for no notices, only for the newest number. */
  readonly boot: number;
  readonly after: number;
  /** How long the member may wait for a change. */
  readonly waitMs: number;
}

export interface Changed {
  readonly kind: "changed";
  readonly boot: number;
  /** The member has all notices above this number. */
  readonly floor: number;
  /** The number at which it learned that the bucket was deleted; 0 if it has not. */
  readonly deletedAt: number;
  /** The notices are all that it has above `after`, up to `upTo`. */
  readonly after: number;
  readonly upTo: number;
  readonly notices: readonly Notice[];
  readonly more: boolean;
}

/** Which keys are watched. An empty text stands for no condition. With `key`, the prefix is that of sort keys. */
export interface WatchScope {
  readonly bucket: string;
  readonly key: string;
  readonly prefix: string;
}

export interface ClientWatch extends WatchScope {
  readonly kind: "client-watch";
  /** Of the last page. Empty to begin: the page then has only the cursor. */
  readonly cursor: string;
  /** After this time without a change, the page is empty. */
  readonly waitMs: number;
}

export interface KeyChange {
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string | undefined;
  /** The key as a read shows it. It has no value if it was deleted. */
  readonly got: Got;
}

export interface ClientWatched {
  readonly kind: "client-watched";
  /** Whether changes may be missing before `cursor`. The page then has none. */
  readonly isReset: boolean;
  readonly changes: readonly KeyChange[];
  readonly cursor: string;
}

/** What a caller needs to watch. Without a key it learns which keys there are. */
export function rightsToWatch({ key }: Pick<WatchScope, "key">): readonly ("read" | "list")[] {
  return key === "" ? ["read", "list"] : ["read"];
}

export function keysToWatch({ key, prefix }: Pick<WatchScope, "key" | "prefix">): Keys {
  return key === "" ? { prefix } : { key };
}

function writeNotice(writer: Writer, { number, id, bytes, digest, version, isDeleted, expiredAtMs }: Notice): void {
  writer.uvarint(number);
  writer.blob(id);
  writer.uvarint(bytes);
  writeFlags(writer, digest !== undefined, version !== undefined, isDeleted === true, expiredAtMs !== undefined);
  if (digest !== undefined) writer.u64(digest);
  if (version !== undefined) writeBallot(writer, version);
  if (expiredAtMs !== undefined) writer.uvarint(expiredAtMs);
}

function readNotice(reader: Reader): Notice {
  const [number, id, bytes, has] = [reader.uvarint(), reader.blob(), reader.uvarint(), readFlags(reader, 4)];
  const digest = has(0) ? reader.u64() : undefined;
  const version = has(1) ? readBallot(reader) : undefined;
  const expiredAtMs = has(3) ? reader.uvarint() : undefined;
  return { number, id, bytes, digest, version, isDeleted: has(2) || undefined, expiredAtMs };
}

export const watchMessages = {
  changes: /* @__PURE__ */ request<AskChanges>({
    number: 170,
    size: "small",
    carries: "no-state",
    check: ({ bucket }, valid) => valid.bucket(bucket),
    write(writer, { bucket, boot, after, waitMs }) {
      writer.string(bucket);
      for (const number of [boot, after, waitMs]) writer.uvarint(number);
    },
    read: (reader) => ({
      kind: "changes",
      bucket: reader.string(),
      boot: reader.uvarint(),
      after: reader.uvarint(),
      waitMs: reader.uvarint(),
    }),
  }),
  changed: /* @__PURE__ */ reply<Changed>({
    number: 171,
    size: "list",
    check: ({ notices }, valid) => valid.ids(notices),
    write(writer, { boot, floor, deletedAt, after, upTo, notices, more }) {
      for (const number of [boot, floor, deletedAt, after, upTo]) writer.uvarint(number);
      writeList(writer, notices, (notice) => writeNotice(writer, notice));
      writeFlags(writer, more);
    },
    read: (reader) => ({
      kind: "changed",
      boot: reader.uvarint(),
      floor: reader.uvarint(),
      deletedAt: reader.uvarint(),
      after: reader.uvarint(),
      upTo: reader.uvarint(),
      notices: readList(reader, () => readNotice(reader)),
      more: readFlags(reader, 1)(0),
    }),
  }),
  "client-watch": /* @__PURE__ */ clientRequest<ClientWatch>({
    number: 172,
    size: "small",
    // And `list` without a key (`rightsToWatch`).
    needs: "read",
    write(writer, { bucket, key, prefix, cursor, waitMs }) {
      for (const text of [bucket, key, prefix, cursor]) writer.string(text);
      writer.uvarint(waitMs);
    },
    read: (reader) => ({
      kind: "client-watch",
      bucket: reader.string(),
      key: reader.string(),
      prefix: reader.string(),
      cursor: reader.string(),
      waitMs: reader.uvarint(),
    }),
  }),
  "client-watched": /* @__PURE__ */ unserved<ClientWatched>({
    number: 173,
    size: "any",
    write(writer, { isReset, changes, cursor }) {
      writeFlags(writer, isReset);
      writeList(writer, changes, ({ key, sort, got }) => {
        writer.string(key);
        writeFlags(writer, sort !== undefined);
        if (sort !== undefined) writer.string(sort);
        getMessages.got.write(writer, got);
      });
      writer.string(cursor);
    },
    read: (reader, protocol) => ({
      kind: "client-watched",
      isReset: readFlags(reader, 1)(0),
      changes: readList(reader, () => ({
        key: reader.string(),
        sort: readFlags(reader, 1)(0) ? reader.string() : undefined,
        got: getMessages.got.read(reader, protocol),
      })),
      cursor: reader.string(),
    }),
  }),
};
