/** The bytes of a change record (design/formats/changes.md). */
import { CopyPool, MalformedError, Reader, Writer, u32At, type TextCodec } from "../../base/bytes.js";
import type { MergeVersion } from "../types.js";
import { annexBytes, attachProvenances, encodeAnnex, type WriterSpan } from "./annex.js";
import { checksumOf } from "./checksum.js";
import { readCompact, writeCompact } from "./compact.js";
import { Decoder } from "./decoder.js";
import { hasEarlierValue } from "./earlier-values.js";
import { Encoder, ownReceiptOf, type Measures } from "./encoder.js";
import { hasName, NO_RECEIPTS, joined } from "./receipts.js";
import type { ChangeNode } from "./record.js";
import { annexBytesMax, recordBytesMax } from "./room.js";
import type { Skimmer } from "./skimming.js";
import { eachDecodedEntry } from "./stored-children.js";

const FORMAT = 1;
/**
 * The first byte of a record that has a *front*: the receipts of its increments, followed by its annex. The front is
 * stored before the record and outside its checksum, so that receipts can be searched and copied without decoding the
 * record.
 */
const WITH_RECEIPTS = 2;
const COMPACT = 3;
const RECEIPTS_AT = 5;
const CHECK_BYTES = 4;
/**
 * A record of this size or more is skimmed: scanned once, and decoded only where a write needs it (skimming.ts). For a
 * shorter record, decoding everything is faster.
 */
const SKIMMED_BYTES_MIN = 512;

/**
 * What a record tells of the values that its version no longer has:
 * - `nothing`.
 * - `names`: it names removed members or elements, and has no earlier value.
 * - `values`: it may have earlier values, as all records of releases before 0.7 may.
 */
export type Disclosure = "nothing" | "names" | "values";

/**
 * A record states its {@link Disclosure} after its receipts, so that a read need not decode it. A receipt ends with a
 * digit, and all releases stop searching the receipts at two zeros.
 */
const DISCLOSURES: Readonly<Record<Disclosure, Uint8Array>> = {
  nothing: /* @__PURE__ */ Uint8Array.of(0, 0),
  names: /* @__PURE__ */ Uint8Array.of(0, 0, 2),
  values: NO_RECEIPTS,
};
/** A record of this size has room only for the entry of a creation, so it needs no statement. */
const BARE_BYTES_MAX = 20;

const writers = /* @__PURE__ */ new WeakMap<TextCodec, Writer>();
const copies = /* @__PURE__ */ new CopyPool();

export interface Encoding {
  /**
   * The timestamp of the record's newest entry, or a later one. Each entry's timestamp is encoded as its distance from
   * this one. The entries of the write that is being recorded do not count, because that write has no timestamp yet.
   */
  readonly newest: number;
  /** The size in bytes of the value that the change record belongs to. */
  readonly valueBytes: number;
  readonly text: TextCodec;
}

/**
 * Encodes the tree of a change record. The receipts of its increments and its annex are not included: {@link withFront}
 * puts them before these bytes. `isCompact` selects a smaller format, which writes equal entries only once
 * (compact.ts). Release 0.2 cannot read that format, and ignores such a record.
 */
export function encodeRecord(
  root: ChangeNode,
  { newest, valueBytes, text }: Encoding,
  isCompact = false,
  measures: Measures = { sizes: [], marksMax: 0 },
): Uint8Array {
  const writer = writers.get(text) ?? new Writer(text);
  writer.reset();
  writer.u8(isCompact ? COMPACT : FORMAT);
  writer.uvarint(newest);
  if (isCompact) writeCompact(writer, root, newest, text);
  else new Encoder(writer, newest, measures).node(root, writer.length);
  writer.u32(checksumOf(writer.view(), writer.length, valueBytes));
  // Allocating a buffer costs as much as writing a small record, so a small buffer is kept for the next call.
  if (writer.capacity <= 4096) writers.set(text, writer);
  else writers.delete(text);
  return copies.copy(writer.view());
}

/**
 * Completes the encoded `record` of the tree `root` by prepending two parts: the receipts of its counters' increments,
 * in the order in which the totals are encoded, and its annex, which has the writers' names and the provenances. Between
 * them it states the record's {@link Disclosure}. `undecoded` is that of the entries which were copied without decoding.
 */
export function withFront(
  root: ChangeNode,
  record: Uint8Array,
  writers: readonly WriterSpan[],
  { valueBytes, text }: Omit<Encoding, "newest">,
  undecoded: Disclosure = "nothing",
): Uint8Array {
  const parts: Uint8Array[] = [];
  let disclosure = undecoded;
  eachDecodedEntry(root, (entry) => {
    const { tally, isAbsent, isShallow } = entry;
    if (tally !== undefined) parts.push(...tally.totals.map(({ receipts }) => receipts), ownReceiptOf(tally));
    if (hasEarlierValue(entry)) disclosure = "values";
    else if (disclosure === "nothing" && (isAbsent || isShallow === true)) disclosure = "names";
  });
  const stated = record.length > BARE_BYTES_MAX ? DISCLOSURES[disclosure] : NO_RECEIPTS;
  const room = annexBytesMax(valueBytes, record.length + RECEIPTS_AT + stated.length);
  const annex = encodeAnnex(root, writers, room, text);
  return inFrontOf(record, [...parts, annex.length > 0 ? DISCLOSURES[disclosure] : stated, annex]);
}

export function disclosureOf(changes: Uint8Array | undefined): Disclosure {
  if (changes === undefined || changes.length <= BARE_BYTES_MAX) return "nothing";
  const last = beforeAnnex(changes).at(-1);
  return last === 0 ? "nothing" : last === 2 ? "names" : "values";
}

function beforeAnnex(changes: Uint8Array | undefined): Uint8Array {
  const front = frontOf(changes);
  return front.length === 0 ? front : front.subarray(0, front.length - annexBytes(front));
}

function inFrontOf(record: Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  const size = parts.reduce((bytes, { length }) => bytes + length, 0);
  if (size === 0) return record;
  return joined([Uint8Array.of(WITH_RECEIPTS, size >>> 24, size >>> 16, size >>> 8, size), ...parts, record]);
}

function frontOf(changes: Uint8Array | undefined): Uint8Array {
  if (changes?.[0] !== WITH_RECEIPTS || changes.length < RECEIPTS_AT) return NO_RECEIPTS;
  return changes.subarray(RECEIPTS_AT, RECEIPTS_AT + u32At(changes, 1));
}

/** The bytes of all receipts in an encoded change record. They let a retried increment be recognized. */
export function receiptsIn(changes: Uint8Array | undefined): Uint8Array {
  const bytes = beforeAnnex(changes);
  return bytes.length === 0 ? bytes : bytes.subarray(0, bytes.length - DISCLOSURES[disclosureOf(changes)].length);
}

export function annexIn(changes: Uint8Array | undefined): Uint8Array {
  const front = frontOf(changes);
  return front.length === 0 ? front : front.subarray(front.length - annexBytes(front));
}

/**
 * The version without its record's annex, which is how a release before 0.4 reads it. The annex has the identities of
 * the items in lists and texts, so those values can then only be compared as wholes.
 */
export function withoutAnnex<V extends MergeVersion>(version: V): V {
  const { changes } = version;
  const receipts = receiptsIn(changes);
  const { length } = annexIn(changes);
  if (changes === undefined || length === 0) return version;
  return { ...version, changes: inFrontOf(changes.subarray(RECEIPTS_AT + frontOf(changes).length), [receipts]) };
}

/** Whether one of these versions has already applied an increment of the write with the idempotency key `name`. */
export function hasReceipt(versions: readonly Pick<MergeVersion, "changes">[], name: Uint8Array): boolean {
  return versions.some(({ changes }) => hasName(receiptsIn(changes), name));
}

/**
 * Decodes a version's change record. A record is encoded before its write has a dot and a timestamp, so it has
 * placeholders for them, which this fills in. Returns undefined if the version has no record, or a damaged one.
 *
 * A write that will change few entries passes the class `Skimmer`, a lazy decoder, so that the other entries are not
 * decoded.
 */
export function decodeRecord(
  version: MergeVersion,
  text: TextCodec,
  Skimming?: typeof Skimmer,
): ChangeNode | undefined {
  const { value } = version;
  const front = frontOf(version.changes);
  const changes = front.length === 0 ? version.changes : version.changes?.subarray(RECEIPTS_AT + front.length);
  if (changes?.[0] !== FORMAT && changes?.[0] !== COMPACT) return undefined;
  const end = changes.length - CHECK_BYTES;
  if (end < 0 || u32At(changes, end) !== checksumOf(changes, end, value.length)) {
    return undefined;
  }
  try {
    const reader = new Reader(text, changes, 1, end);
    const receipts = receiptsIn(version.changes);
    // Lazy decoding (skimming) saves nothing for a record that is above its usual size limit. Each write must then
    // decode and measure all its entries anyway, to decide which to keep (fitting.ts).
    const isWorthSkimming = changes[0] === FORMAT && end >= SKIMMED_BYTES_MIN && end < recordBytesMax(value.length);
    let root: ChangeNode;
    if (Skimming !== undefined && isWorthSkimming) root = new Skimming(reader, version, receipts).root();
    else {
      const decoder = new Decoder(reader, version, receipts);
      root = changes[0] === COMPACT ? readCompact(reader, decoder, value.length) : decoder.node(0);
      reader.finish();
    }
    attachProvenances(root, annexIn(version.changes), version, text);
    return root.entry === undefined ? undefined : root;
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
