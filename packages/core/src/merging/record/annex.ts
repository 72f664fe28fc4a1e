/**
 * The annex is the part of a change record that releases before 0.4 skip (design/formats/changes.md). It has the names of
 * the entries' writers, and the provenance of lists and texts. A write by such a release drops the whole annex, so an
 * annex can be missing, but never out of date.
 */
import { MalformedError, Reader, Writer, u32At, type TextCodec } from "../../base/bytes.js";
import type { MergeVersion } from "../types.js";
import { checksumOf } from "./checksum.js";
import { check, Decoder } from "./decoder.js";
import { Encoder } from "./encoder.js";
import { PLACED } from "./notes.js";
import { NO_MARKS } from "./marks.js";
import { asRevision1, GONE_MAX, originOf, type Provenance, type Run } from "./provenance.js";
import { NO_RECEIPTS } from "./receipts.js";
import type { ChangeNode } from "./record.js";
import { eachDecodedChild } from "./stored-children.js";
import { ORDER } from "./trail.js";

/**
 * The number of the annex's format, which is also its last byte. An annex is stored directly after the receipts of a
 * record's increments, and a receipt always ends with an ASCII digit. So the last byte of the two together shows
 * whether there is an annex.
 */
const FORMAT = 1;
/**
 * An annex begins with two zero bytes, so that older releases ignore it. It is stored directly after the receipts of a
 * record's increments, each of which begins with its size. Code that scans the receipts reads the zeros as the size 0,
 * and stops.
 */
const HEAD_BYTES = 2;
/** The last bytes of an annex: its checksum (4), its size (4) and its format (1). */
const TAIL_BYTES = 9;

/**
 * A generous estimate of the encoded size of one `Run` (consecutive items that one write has inserted) in a provenance.
 * It is used to allocate the annex's buffer in advance, because growing the buffer costs more than writing ten runs.
 */
const RUN_BYTES = 20;

/**
 * The fields of a provenance's `Run` (consecutive items with the same history) that hold lists of dots. An encoded run
 * begins with flags. Bit `i` is set if field `i` of this list is stored, and an empty field is not stored.
 */
const MARKED = ["born", "changed", "gap", "disputed"] as const;
const INDEX = 16;
const COUNT = 32;
const NAME = 64;
/** The run has a `source`. Releases before 0.7 ignore this flag, and their writes drop it. */
const SOURCE = 128;

/**
 * An annex stores each provenance with the path of its list or text. The fields that release 0.5 has added (revision 2
 * of the format) follow as a second provenance, whose path is only this name. No record has a node at that path, so
 * release 0.4 skips it.
 */
const REVISION_2 = "+2";
/** In the same way, a third provenance has the arrivals and computations of a list, if there are any (notes.ts). */
const NOTES = "+3";

/**
 * An annex also stores which write last moved each element of a list with ids, in the form of a provenance. Each
 * provenance is stored with a path. For these moves, that is the path of the list's order, with `+m` as one more step.
 * No record has a node at such a path, so earlier releases skip the moves, and drop them when they write.
 */
const MOVES = "+m";
/**
 * The version's lineage is stored as a provenance too, whose path leads to no node. Its `since` has the births, and its
 * `isExact` says whether the document was revived.
 */
const LINEAGE = "+b";
/** So are the record's inserters (inserters.ts), in the field `gone`. They come first, so that they can be read alone. */
const INSERTERS = "+g";

/**
 * Names the client that made a range of a record's entries: those whose timestamps are later than the previous span's
 * `stamp`, up to and including this `stamp`.
 */
export interface WriterSpan {
  readonly stamp: number;
  readonly writer: string | undefined;
}

/**
 * Encodes a change record's annex, which has the names of its writers and the provenance of its lists and texts. The
 * result is empty if there is nothing to store. What does not fit into `room` bytes is left out, the longest
 * provenances first. A list without its provenance cannot be merged item by item, which can cause a needless conflict,
 * but never a wrong merge.
 */
export function encodeAnnex(
  root: ChangeNode,
  writers: readonly WriterSpan[],
  room: number,
  text: TextCodec,
): Uint8Array {
  const found = provenancesIn(root, []);
  const { lineage, inserters: gone = [] } = root;
  if (lineage !== undefined) {
    const provenance = { ...madeUp([]), since: lineage.births, isExact: lineage.isRevived };
    found.unshift({ tokens: [ORDER, LINEAGE], provenance });
  }
  if (gone.length > 0) found.unshift({ tokens: [ORDER, INSERTERS], provenance: { ...madeUp([]), gone } });
  // A record that has a reordered list gets an annex even if there is nothing to put into it. Where a merge cannot
  // otherwise choose between two orders of a list, it prefers that of a version which has reordered the list
  // (`moversFirst` in read/orders.ts). It does so only for records with an annex, which releases before 0.4 never
  // wrote, so that their siblings still merge as they always did.
  if (found.length + writers.length === 0 && !hasMove(root)) return NO_RECEIPTS;
  const writer = new Writer(
    text,
    found.reduce((bytes, { provenance }) => bytes + RUN_BYTES * provenance.runs.length, 64),
  );
  writer.u16(0);
  writeSpans(writer, writers);
  if (writer.length + TAIL_BYTES > room) return NO_RECEIPTS;
  const encoder = new Encoder(writer, 0);
  let end = writer.length;
  for (const { tokens, provenance } of found.sort((a, b) => a.provenance.runs.length - b.provenance.runs.length)) {
    writeProvenance(writer, encoder, tokens.at(-1) === ORDER ? [...tokens, MOVES] : tokens, asRevision1(provenance));
    if (provenance.revision === 2) writeProvenance(writer, encoder, [REVISION_2], additionsOf(provenance));
    const notes = notesOf(provenance);
    if (notes !== undefined) writeProvenance(writer, encoder, [NOTES], notes);
    if (writer.length + TAIL_BYTES > room) break;
    end = writer.length;
  }
  writer.length = end;
  writer.u32(checksumOf(writer.view(), end, 0));
  writer.u32(end + TAIL_BYTES);
  writer.u8(FORMAT);
  return writer.view();
}

/**
 * The size in bytes of a change record's annex, or 0 if the record has none. An encoded record may begin with a section
 * that precedes its tree of entries, and `front` is that section. It has the receipts of the increments of counters,
 * followed by the annex, whose last bytes give its size.
 */
export function annexBytes(front: Uint8Array): number {
  const size = front.at(-1) === FORMAT && front.length >= TAIL_BYTES ? u32At(front, front.length - 5) : 0;
  return size >= HEAD_BYTES + TAIL_BYTES && size <= front.length ? size : 0;
}

/**
 * Decodes from a record's annex which client made which of the record's entries. The result is empty if the annex is
 * missing or damaged.
 */
export function writersIn(annex: Uint8Array, text: TextCodec): readonly WriterSpan[] {
  try {
    return annex.length === 0 ? [] : readSpans(readerOf(annex, text));
  } catch (error) {
    if (error instanceof MalformedError) return [];
    throw error;
  }
}

/** Decodes the inserters from a record's annex. The result is empty if the annex is missing or damaged. */
export function insertersIn(annex: Uint8Array, version: MergeVersion, text: TextCodec): readonly number[] {
  if (annex.length === 0) return [];
  try {
    const reader = readerOf(annex, text);
    readSpans(reader);
    const [first, second] = reader.remaining > 0 ? readTokens(reader) : [];
    if (first !== ORDER || second !== INSERTERS) return [];
    return readProvenance(reader, new Decoder(reader, version, NO_RECEIPTS, 0)).gone;
  } catch (error) {
    if (error instanceof MalformedError) return [];
    throw error;
  }
}

/**
 * Decodes the provenances in a change record's annex, and attaches each to its entry in the record's tree, `root`.
 *
 * @throws MalformedError if the annex has a wrong checksum, or its bytes do not follow the format.
 */
export function attachProvenances(root: ChangeNode, annex: Uint8Array, version: MergeVersion, text: TextCodec): void {
  if (annex.length === 0) return;
  const reader = readerOf(annex, text);
  readSpans(reader);
  const decoder = new Decoder(reader, version, NO_RECEIPTS, 0);
  let node: ChangeNode | undefined;
  while (reader.remaining > 0) {
    const tokens = readTokens(reader);
    if (tokens.at(-1) === MOVES) tokens.pop();
    const extended = tokens[0] === REVISION_2 ? withAdditions : tokens[0] === NOTES ? withNotes : undefined;
    if (extended === undefined)
      node = tokens.reduce<ChangeNode | undefined>((at, token) => at?.children?.get(token), root);
    const { forgotten } = decoder;
    const read = readProvenance(reader, decoder);
    if (tokens[0] === ORDER && tokens[1] === LINEAGE && forgotten === decoder.forgotten && read.since.length > 0)
      root.lineage = { births: read.since, isRevived: read.isExact };
    if (node?.entry === undefined) continue;
    const provenance = extended ? node.entry.provenance && extended(node.entry.provenance, read) : read;
    // A provenance identifies each item by the exact dot of the write that inserted it. If the version's vector clock
    // was pruned and has lost one of these dots, the decoder substitutes a later dot, and counts that in `forgotten`.
    // The identities are then wrong, so the provenance is dropped, and the next write starts a new one.
    node.entry = { ...node.entry, provenance: forgotten === decoder.forgotten ? provenance : undefined };
  }
}

function readerOf(annex: Uint8Array, text: TextCodec): Reader {
  const end = annex.length - TAIL_BYTES;
  check(u32At(annex, end) === checksumOf(annex, end, 0));
  return new Reader(text, annex, HEAD_BYTES, end);
}

function readTokens(reader: Reader): string[] {
  return Array.from({ length: reader.count() }, () => reader.string());
}

function hasMove(node: ChangeNode): boolean {
  let isFound = false;
  eachDecodedChild(node, (child, token) => (isFound ||= token === ORDER || hasMove(child)));
  return isFound;
}

interface Found {
  readonly tokens: readonly string[];
  readonly provenance: Provenance;
}

/**
 * Collects the provenances in a change record, each with its path. A large record is decoded lazily, and its undecoded
 * nodes are skipped here. None of them has a provenance, because {@link attachProvenances} has decoded every node that
 * has one.
 */
function provenancesIn(node: ChangeNode, tokens: string[], found: Found[] = []): Found[] {
  const { entry, children } = node;
  if (entry?.provenance !== undefined && children === undefined)
    found.push({ tokens: [...tokens], provenance: entry.provenance });
  eachDecodedChild(node, (child, token) => {
    tokens.push(token);
    provenancesIn(child, tokens, found);
    tokens.pop();
  });
  return found;
}

function writeSpans(writer: Writer, spans: readonly WriterSpan[]): void {
  const names: (string | undefined)[] = [undefined];
  let last = 0;
  writer.uvarint(spans.length);
  for (const { stamp, writer: name } of spans) {
    writer.uvarint(stamp - last);
    last = stamp;
    const known = names.indexOf(name);
    writer.uvarint(known < 0 ? names.push(name) - 1 : known);
    if (known < 0) writer.string(name as string);
  }
}

function readSpans(reader: Reader): WriterSpan[] {
  const names: (string | undefined)[] = [undefined];
  const spans: WriterSpan[] = [];
  for (let left = reader.count(2), stamp = 0; left > 0; left--) {
    stamp += reader.uvarint();
    const known = reader.uvarint();
    check(known <= names.length);
    if (known === names.length) names.push(reader.string());
    spans.push({ stamp, writer: names[known] });
  }
  return spans;
}

/**
 * Release 0.5 has added two fields to a provenance (revision 2 of its format): `reordered`, the writes that last
 * reordered the list, and for each run of items `firstBorn`, the write that first inserted a moved item. So that the
 * encoder of revision 1 can write them, this packs them into the fields of a second, made-up provenance:
 *
 * - `reordered` goes into its field `since`.
 * - Each original run that has a `firstBorn` gives one run. `firstBorn` goes into that run's field `born`, and `index`
 *   says which original run it belongs to.
 */
function additionsOf({ reordered, runs: all }: Provenance): Provenance {
  const runs = all.flatMap(({ firstBorn, changed }, at) =>
    firstBorn === undefined ? [] : { ...originOf(firstBorn, at), changed, count: 1 },
  );
  return { ...madeUp(runs), since: reordered };
}

function madeUp(runs: readonly Run[]): Provenance {
  return { revision: 1, since: NO_MARKS, isExact: false, lineEnds: NO_MARKS, reordered: NO_MARKS, gone: [], runs };
}

function withAdditions(provenance: Provenance, additions: Provenance): Provenance {
  const runs = [...provenance.runs];
  for (const { index, born: firstBorn, changed } of additions.runs) {
    check(index < runs.length);
    runs[index] = { ...(runs[index] as Run), firstBorn, changed };
  }
  return { ...provenance, revision: 2, reordered: additions.since, runs };
}

/**
 * Packs the notes that need more than a flag into a made-up provenance, with one run for each run that has such a note.
 * Its `index` is the number of that run, its `count` the `source`, and its `name` the name of the computation.
 */
function notesOf({ runs: all }: Provenance): Provenance | undefined {
  const runs: Run[] = [];
  for (let at = 0; at < all.length; at++) {
    const { source, computedBy } = all[at] as Run;
    if (source > PLACED || computedBy !== 0)
      runs.push({ ...originOf(NO_MARKS, at), name: computedBy, count: source || 1 });
  }
  return runs.length === 0 ? undefined : madeUp(runs);
}

function withNotes(provenance: Provenance, notes: Provenance): Provenance {
  const runs = [...provenance.runs];
  for (const { index, name: computedBy, count } of notes.runs) {
    const run = runs[index];
    check(run !== undefined);
    runs[index] = { ...run, source: run.source && count, computedBy };
  }
  return { ...provenance, runs };
}

function writeProvenance(writer: Writer, encoder: Encoder, tokens: readonly string[], provenance: Provenance): void {
  const { since, isExact, lineEnds, gone, runs } = provenance;
  writer.uvarint(tokens.length);
  for (const token of tokens) writer.string(token);
  writer.u8(Number(isExact));
  encoder.marks(since);
  encoder.marks(lineEnds);
  writer.uvarint(gone.length);
  for (const tag of gone) writer.u32(tag);
  writer.uvarint(runs.length);
  for (const run of runs) {
    const { index, count } = run;
    const marked = MARKED.reduce((flags, name, bit) => flags | (run[name].length > 0 ? 1 << bit : 0), 0);
    const numbered = (index === 0 ? 0 : INDEX) | (count === 1 ? 0 : COUNT) | (run.name === 0 ? 0 : NAME);
    writer.u8(marked | numbered | (run.source === 0 ? 0 : SOURCE));
    for (const name of MARKED) if (run[name].length > 0) encoder.marks(run[name]);
    if (index !== 0) writer.uvarint(index);
    if (count !== 1) writer.uvarint(count);
    if (run.name !== 0) writer.u32(run.name);
  }
}

function readProvenance(reader: Reader, decoder: Decoder): Provenance {
  const isExact = reader.u8() === 1;
  const since = decoder.marks();
  const lineEnds = decoder.marks();
  const gone = Array.from({ length: reader.count(4, GONE_MAX) }, () => reader.u32());
  const runs: Run[] = [];
  for (let left = reader.count(); left > 0; left--) {
    const flags = reader.u8();
    const marks = (bit: number): Run["born"] => (flags & (1 << bit) ? decoder.marks() : NO_MARKS);
    const born = marks(0);
    const changed = marks(1);
    const gap = marks(2);
    const disputed = marks(3);
    const index = flags & INDEX ? reader.uvarint() : 0;
    const count = flags & COUNT ? reader.uvarint() : 1;
    check(count > 0);
    runs.push({
      born,
      index,
      name: flags & NAME ? reader.u32() : 0,
      firstBorn: undefined,
      changed,
      gap,
      disputed,
      source: flags & SOURCE ? PLACED : 0,
      computedBy: 0,
      count,
    });
  }
  return { revision: 1, since, isExact, lineEnds, reordered: NO_MARKS, gone, runs };
}
