/**
 * A shard of a change stream is a sequence of numbered *pages*, each a register that is written only once. One more
 * register, the shard's *anchor*, says which page numbers are in use. All of these registers expire, so a stream that
 * is no longer used leaves nothing behind (decision 77).
 */
import { MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { Occasion, RegisterFunction, RegisterStep } from "../operation.js";
import type { Published } from "./outbox.js";

/** One change of a register, as a page of a stream stores it. */
export interface StreamChange {
  /** A hash of the changed register's ID. Together with `version`, it identifies this change. */
  readonly hash: bigint;
  readonly version: Ballot;
  readonly record: Uint8Array;
}

export interface Page {
  /** When the page was appended to its shard, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly entries: readonly StreamChange[];
}

export interface Anchor {
  /**
   * The first page of this stream shard has the number `start + 1`. `start` is derived from the time at which the shard
   * began, so a shard that expires and begins again never reuses a page number.
   */
  readonly start: number;
  /**
   * All pages of the stream's shard up to this number have been written. A few more may exist, because the register
   * that stores this number (the shard's *anchor*) is not updated for each page.
   */
  readonly length: number;
}

/**
 * The TTLs of the registers that make up a shard of a change stream: its numbered pages of changes, and its *anchor*,
 * which stores the number of the last page (`length`).
 *
 * The anchor is not updated for each page, so a few pages above `length` may exist, written within seconds of the
 * anchor's last update. Only their existence shows that their numbers are taken. If they expired before the anchor,
 * those numbers would be used again (I480). So pages live longer than the anchor, by far more than clocks may differ.
 */
const ANCHOR_LIFE_MS = limits.streamRetentionMs + 30 * 60_000;
const PAGE_LIFE_MS = limits.streamRetentionMs + 60 * 60_000;
/**
 * A new shard of a change stream starts its page numbers at the time in milliseconds, multiplied by this. No shard can
 * write so many pages per millisecond, because each waits for an fsync. So a shard that expires and begins again starts
 * above all its old page numbers.
 */
const PAGES_PER_MS = 1_000;
const FORMAT = 1;

/**
 * The number at which a shard of a change stream starts numbering its pages, if it begins at the time `atMs`. Page
 * numbers start from the clock and not from 0, so that a shard which expires and begins again reuses no number. A shard
 * that begins at this time or later has only pages above this number.
 */
export function firstPageAt(atMs: number): number {
  return Math.floor(atMs) * PAGES_PER_MS;
}

export function nameOf({ hash, version: { epoch, round, n } }: Pick<StreamChange, "hash" | "version">): string {
  return `${hash}.${epoch}.${round}.${n}`;
}

/**
 * How many of these changes, counted from the first, fit into one page of a stream. The first always does, however
 * large it is.
 */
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

/**
 * Writes a page of a stream if it does not exist yet, and otherwise returns the existing one. So if several nodes try
 * to append the same page number, exactly one succeeds (I478).
 */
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

/**
 * Creates the anchor of a stream's shard, which is the register that says which page numbers are in use. If the anchor
 * exists, this updates it and restarts its TTL. The argument is the number of the shard's last page, as the caller has
 * just read it. The caller gets the anchor back.
 */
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

/** Removes from a register's outbox the changes that have been published to the stream. */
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

/**
 * Decodes a page of a change stream from the value of its register.
 * @throws MalformedError if the bytes are not a page
 */
export function decodePage(text: TextCodec, bytes: Uint8Array): Page {
  const reader = readerOf(text, bytes);
  return { atMs: reader.uvarint(), entries: readEntries(reader) };
}

/**
 * Decodes which page numbers a stream's shard has used, from the value of the register that stores them (its anchor).
 * @throws MalformedError if the bytes are not an anchor
 */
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

/**
 * Decodes the changes of items that one page of a change stream holds.
 * @throws MalformedError if the bytes are cut off, a version is invalid, or there are more changes than a page may have
 */
export function readEntries(reader: Reader): StreamChange[] {
  return Array.from({ length: reader.count(12, limits.streamPageChangesMax) }, () => ({
    hash: reader.u64(),
    version: readBallot(reader),
    record: reader.blob(),
  }));
}
