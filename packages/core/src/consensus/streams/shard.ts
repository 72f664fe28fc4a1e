/**
 * A shard of a stream is a sequence of pages, each a register that is written once. Its anchor is one more register,
 * which says where to look for them. All of them expire, so a stream that is not used any more leaves nothing (decision 77).
 */
import { MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Occasion, RegisterFunction, RegisterStep } from "../operation.js";
import type { Published } from "./outbox.js";

/** One change in a page. */
export interface StreamChange {
  /** Of the register's id. With the version, it tells this change from all others. */
  readonly hash: bigint;
  readonly version: Ballot;
  readonly record: Uint8Array;
}

export interface Page {
  /** When it was appended, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly entries: readonly StreamChange[];
}

export interface Anchor {
  /** The first page has the next number. It is a time, so that a shard which has expired never uses a number again. */
  readonly start: number;
  /** The pages up to this one were written. A few more may follow. */
  readonly length: number;
}

/**
 * The pages behind an anchor's length are written within seconds of its last renewal. They must outlive it, or their
 * numbers would seem free (I480). The difference is far more than clocks may differ.
 */
const ANCHOR_LIFE_MS = limits.streamRetentionMs + 30 * 60_000;
const PAGE_LIFE_MS = limits.streamRetentionMs + 60 * 60_000;
/** More than a shard can get, because each page waits for a flush. */
const PAGES_PER_MS = 1_000;
const FORMAT = 1;

/** A shard that begins at this time or later has only pages above this number. */
export function firstPageAt(atMs: number): number {
  return Math.floor(atMs) * PAGES_PER_MS;
}

export function nameOf({ hash, version: { epoch, round, n } }: Pick<StreamChange, "hash" | "version">): string {
  return `${hash}.${epoch}.${round}.${n}`;
}

/** How many of the entries, from the first, make one page: at least one. */
export function countFitting(entries: Iterable<Pick<StreamChange, "record">>): number {
  let count = 0;
  let bytes = 0;
  for (const { record } of entries) {
    bytes += record.length;
    if (count === limits.streamPageChangesMax || (count > 0 && bytes > limits.streamPageBytesMax)) break;
    count++;
  }
  return count;
}

/** Writes the page, or shows the one that is there. So of all who append to a shard of one length, one succeeds (I478). */
export const CREATE_PAGE: RegisterFunction<readonly StreamChange[]> = {
  name: "stream-page",
  apply(content, entries, occasion) {
    if (content.value !== undefined) return { kind: "shown" };
    return stored(occasion, PAGE_LIFE_MS, (writer) => {
      writer.uvarint(Math.floor(occasion.nowMs));
      writeEntries(writer, entries);
    });
  },
  write: writeEntries,
  read: readEntries,
};

/** Creates or prolongs an anchor, and shows it. The argument is the shard's length as it was just read. */
export const RENEW_ANCHOR: RegisterFunction<number> = {
  name: "stream-anchor",
  apply({ value }, length, occasion) {
    const old = value && decodeAnchor(occasion.primitives.text, value.bytes);
    const start = old?.start ?? Math.max(length, firstPageAt(occasion.nowMs), 1);
    const step = stored(occasion, ANCHOR_LIFE_MS, (writer) => {
      writer.uvarint(start);
      writer.uvarint(Math.max(old?.length ?? start, length));
    });
    return { ...step, shows: true };
  },
  write: (writer, length) => writer.uvarint(length),
  read: (reader) => reader.uvarint(),
};

/** Removes what is published from a register's outbox. */
export const EMPTY_OUTBOX: RegisterFunction<Published> = {
  name: "stream-published",
  runsInDoubt: true,
  apply: (_, published) => ({ kind: "done", published }),
  write(writer, { shard, upTo }) {
    writer.string(shard);
    writeBallot(writer, upTo);
  },
  read: (reader) => ({ shard: reader.string(), upTo: readBallot(reader) }),
};

function stored(occasion: Occasion, lifeMs: number, write: (writer: Writer) => void): RegisterStep & { kind: "done" } {
  const writer = new Writer(occasion.primitives.text);
  writer.u8(FORMAT);
  write(writer);
  const expiresAtMs = Math.ceil(occasion.nowMs) + lifeMs;
  const value = { bytes: writer.view(), contentType: "", expiresAtMs, writer: undefined };
  return { kind: "done", next: { version: occasion.ballot, value, intent: undefined } };
}

/** @throws MalformedError */
export function decodePage(text: TextCodec, bytes: Uint8Array): Page {
  const reader = readerOf(text, bytes);
  return { atMs: reader.uvarint(), entries: readEntries(reader) };
}

/** @throws MalformedError */
export function decodeAnchor(text: TextCodec, bytes: Uint8Array): Anchor {
  const reader = readerOf(text, bytes);
  return { start: reader.uvarint(), length: reader.uvarint() };
}

function readerOf(text: TextCodec, bytes: Uint8Array): Reader {
  const reader = new Reader(text, bytes);
  if (reader.u8() !== FORMAT) throw new MalformedError("not a part of a stream");
  return reader;
}

export function writeEntries(writer: Writer, entries: readonly StreamChange[]): void {
  writer.uvarint(entries.length);
  for (const { hash, version, record } of entries) {
    writer.u64(hash);
    writeBallot(writer, version);
    writer.blob(record);
  }
}

/** @throws MalformedError */
export function readEntries(reader: Reader): StreamChange[] {
  return Array.from({ length: reader.count(12, limits.streamPageChangesMax) }, () => ({
    hash: reader.u64(),
    version: readBallot(reader),
    record: reader.blob(),
  }));
}
