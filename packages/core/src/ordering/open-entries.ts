/**
 * The part of the sorted index called `open`. It lists, by id, the keys with several versions, and the registers that
 * have an unfinished transaction's intent or unpublished stream changes (design/formats/order.md).
 */
import { Reader, Writer } from "../base/bytes.js";
import type { KeyId } from "../base/key-id.js";
import { noText } from "../base/no-text.js";
import { idInDue } from "./due-entries.js";
import { spaces } from "./spaces.js";
import { spanUnder, type Span } from "./span.js";

/**
 * The kinds of entry in the part of the sorted index called `open`:
 *
 * - `conflict`: a key with several versions.
 * - `unfinished`: a register that has a transaction's pending write (an intent), or changes that are not yet published
 *   to its table's stream.
 * - `swept`: belongs to no record, and says that all records of a deleted bucket were removed
 *   (tombstones/swept-marks.ts).
 */
export const openKinds = { conflict: 0, unfinished: 1, swept: 2 } as const;

/**
 * The range of the sorted index that lists all records for which something is pending. It covers two adjacent parts of
 * the index: all of `due` (expiries and garbage collection), and those entries of `open` that belong to records
 * (conflicts, and unfinished transactions or stream changes).
 */
export const ALL_PENDING: Span = {
  from: /* @__PURE__ */ Uint8Array.of(spaces.due),
  to: /* @__PURE__ */ Uint8Array.of(spaces.open, openKinds.swept),
  reverse: false,
};

/** What the sorted index stores about each version of a key that has several. */
export interface VersionSummary {
  /** When the version was written, in milliseconds since the epoch. */
  readonly writtenAtMs: number;
  /** When the version expires, in milliseconds since the epoch, or Infinity if it never does. */
  readonly expiresAtMs: number;
  readonly deleted: boolean;
}

export interface Open {
  readonly id: Uint8Array;
  readonly partition: number;
  readonly traits: number;
  /** The key's versions, in the order in which they were written. */
  readonly versions: readonly VersionSummary[];
}

export interface Conflict {
  /** The number of the key's values that have not expired. */
  readonly live: number;
  /** Whether one of the concurrent versions is a delete that conflicts with an update. */
  readonly deleted: boolean;
  /**
   * When the conflict began, in milliseconds since the epoch. That is when the second oldest of the unexpired versions
   * was written.
   */
  readonly sinceMs: number;
}

const END = 0;
const ESCAPE = 1;
const writer = /* @__PURE__ */ new Writer(noText);

/**
 * The sorted index has a space called `open`, mainly for keys on which something remains to be done: a conflict to
 * resolve, or a transaction or stream change to finish. `kind` selects one of these lists (see `openKinds`). This
 * returns the range of that list's entries for all key ids that begin with `idPrefix`.
 */
export function openSpan(kind: number, idPrefix: Uint8Array = new Uint8Array()): Span {
  writeHead(kind, idPrefix);
  return spanUnder(writer.take());
}

export function openEntry(kind: number, key: KeyId, traits: number, versions: Open["versions"]): Uint8Array {
  writeHead(kind, key.id);
  writer.u8(END);
  writer.u16(key.partition);
  writer.u8(traits);
  let lastMs = 0;
  for (const { writtenAtMs, expiresAtMs, deleted } of versions) {
    writer.uvarint(2 * (writtenAtMs - lastMs) + Number(deleted));
    writer.uvarint(expiresAtMs === Infinity ? 0 : expiresAtMs);
    lastMs = writtenAtMs;
  }
  return writer.take();
}

export function openIn(entry: Uint8Array): Open {
  let end = 2;
  let length = 0;
  for (; end < entry.length && entry[end] !== END; length++) end += entry[end] === ESCAPE ? 2 : 1;
  const id = new Uint8Array(length);
  for (let from = 2, to = 0; to < length; from++)
    id[to++] = entry[from] === ESCAPE ? (entry[++from] as number) - 1 : (entry[from] as number);
  const reader = new Reader(noText, entry);
  reader.moveTo(end + 1, entry.length);
  const partition = reader.u16();
  const traits = reader.u8();
  const versions: VersionSummary[] = [];
  for (let writtenAtMs = 0; reader.remaining > 0;) {
    const step = reader.uvarint();
    writtenAtMs += Math.floor(step / 2);
    versions.push({ writtenAtMs, expiresAtMs: reader.uvarint() || Infinity, deleted: step % 2 === 1 });
  }
  return { id, partition, traits, versions };
}

export function idInPending(entry: Uint8Array): Uint8Array {
  return entry[0] === spaces.due ? idInDue(entry) : openIn(entry).id;
}

export function conflictAt(versions: Open["versions"], nowMs: number): Conflict {
  let live = 0;
  let shown = 0;
  let sinceMs = 0;
  let isDeleted = false;
  for (const { expiresAtMs, deleted, writtenAtMs } of versions) {
    if (expiresAtMs <= nowMs) continue;
    if (deleted) isDeleted = true;
    else live++;
    if (++shown === 2) sinceMs = writtenAtMs;
  }
  return { live, deleted: isDeleted, sinceMs };
}

/**
 * Whether a key counts as being in conflict: it has several live values or, if `deletes` is set, one live value that is
 * concurrent with a delete.
 */
export function isConflict({ live, deleted }: Conflict, deletes: boolean): boolean {
  return live > 1 || (deletes && live === 1 && deleted);
}

/**
 * Writes the beginning of an entry in the sorted index's space `open`, which lists keys with a conflict or an
 * unfinished transaction, into the shared `writer`. That is the byte for the space, a byte for why the key is listed
 * (`kind`, one of `openKinds`), and the key's id. The bytes 0 and 1 in the id are escaped, so that a 0 can end it.
 * Entries then sort like their ids, even though more data follows.
 */
function writeHead(kind: number, id: Uint8Array): void {
  writer.reset();
  writer.u8(spaces.open);
  writer.u8(kind);
  for (const byte of id) {
    if (byte <= ESCAPE) writer.u8(ESCAPE);
    writer.u8(byte <= ESCAPE ? byte + 1 : byte);
  }
}
