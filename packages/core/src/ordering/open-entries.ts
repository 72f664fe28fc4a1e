/** The space `open`: keys with several versions, and registers with an intent or an outbox, each by id (docs/formats/order.md). */
import { Reader, Writer } from "../base/bytes.js";
import type { KeyId } from "../base/key-id.js";
import { noText } from "../base/no-text.js";
import { idInDue } from "./due-entries.js";
import { spaces } from "./spaces.js";
import { spanUnder, type Span } from "./span.js";

/** `swept` belongs to no record (tombstones/swept-marks.ts). */
export const openKinds = { conflict: 0, unfinished: 1, swept: 2 } as const;

/** All entries of records in `due` and `open`, which are neighbours. */
export const ALL_PENDING: Span = {
  from: /* @__PURE__ */ Uint8Array.of(spaces.due),
  to: /* @__PURE__ */ Uint8Array.of(spaces.open, openKinds.swept),
  reverse: false,
};

/** One of several versions of a key. */
export interface VersionSummary {
  /** Milliseconds since the epoch. */
  readonly writtenAtMs: number;
  /** Infinity for a version that stays. */
  readonly expiresAtMs: number;
  readonly deleted: boolean;
}

export interface Open {
  readonly id: Uint8Array;
  readonly partition: number;
  readonly traits: number;
  /** In the order of their writing. */
  readonly versions: readonly VersionSummary[];
}

export interface Conflict {
  /** Values that are shown. */
  readonly live: number;
  /** Whether a delete raced an update. */
  readonly deleted: boolean;
  /** Milliseconds since the epoch: when the second oldest of the versions was written. */
  readonly sinceMs: number;
}

const END = 0;
const ESCAPE = 1;
const writer = /* @__PURE__ */ new Writer(noText);

/** The entries of the ids that begin with `idPrefix`. */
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

/** Several values are a conflict, and with `deletes` so is one that raced a delete. */
export function isConflict({ live, deleted }: Conflict, deletes: boolean): boolean {
  return live > 1 || (deletes && live === 1 && deleted);
}

/** The bytes 0 and 1 are escaped, so that entries compare like their ids though a payload follows. */
function writeHead(kind: number, id: Uint8Array): void {
  writer.reset();
  writer.u8(spaces.open);
  writer.u8(kind);
  for (const byte of id) {
    if (byte <= ESCAPE) writer.u8(ESCAPE);
    writer.u8(byte <= ESCAPE ? byte + 1 : byte);
  }
}
