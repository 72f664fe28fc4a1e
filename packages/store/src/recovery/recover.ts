/**
 * Rebuilds the index from the files of a directory: closed segments from their index files, and the others by reading
 * their records. It changes nothing on disk. The repairs are written afterwards (open-log.ts), so that a start can be
 * interrupted at any point and repeated.
 */
import { wait, type Primitives, type Task } from "@kvorum/core";
import type { Disk, DiskFile } from "../disk.js";
import { EntryList } from "../format/entry-list.js";
import { fingerprintOf } from "../format/fingerprint.js";
import { seededHash, type Hash64 } from "../format/hash.js";
import { decodeIndexFile, type IndexFile } from "../format/index-file.js";
import { decodeManifest, MANIFEST, type Manifest } from "../format/manifest.js";
import { decodePredecessor } from "../format/predecessor.js";
import { decodeHead, HEAD_BYTES, kinds, UNIT_BYTES, valueOf, type Head } from "../format/record.js";
import {
  decodeSegmentHeader,
  indexFile,
  parseName,
  SEGMENT_HEADER_BYTES,
  segmentFile,
} from "../format/segment-header.js";
import { KeyIndex } from "../index/key-index.js";
import { SegmentSet, type Segment } from "../segment.js";
import { expectEntries, loadEntries } from "./load-entries.js";
import { scanSegment, type ScannedRecord, type SegmentScan } from "./scan-segment.js";
import { listScan } from "./list-scan.js";
import { judgeSegment, type SegmentVerdict } from "./segment-verdict.js";

export interface RecoveryReport {
  readonly segments: number;
  /** The number of segments that had no usable index file, and were read in full. */
  scanned: number;
  /** The number of index files that exist but are damaged. */
  damagedIndexes: number;
  /** The number of segments that the manifest lists, but whose file is missing. */
  missingSegments: number;
  /** The number of bytes after the last complete batch, left by a write that was interrupted. */
  tornBytes: number;
  /** The number of records whose value is damaged, but whose key is still known. */
  damagedRecords: number;
  /** The number of unreadable ranges in which records were lost whose keys are unknown. */
  gaps: number;
  /** The manifest was damaged or missing, so all segments found were used. */
  isAdopted: boolean;
}

export interface Recovered {
  readonly salt: bigint;
  readonly nextSegment: number;
  readonly index: KeyIndex;
  readonly segments: SegmentSet;
  readonly sequence: number;
  readonly facts: number;
  readonly losses: { readonly records: boolean; readonly facts: boolean };
  /** The segments that were read in full because they had no usable index file, each with what must be repaired. */
  readonly read: readonly ReadSegment[];
  /** The last segment, if nothing was written to it. The log then continues in it, instead of in a new segment. */
  readonly empty: Segment | undefined;
  readonly report: RecoveryReport;
}

export interface ReadSegment {
  readonly segment: Segment;
  readonly verdict: SegmentVerdict;
  /**
   * The content for the segment's new index file. Before it is written, it must be limited to the records in the
   * fsynced part.
   */
  readonly file: IndexFile;
  /**
   * The intact records after the part that is known to be fsynced. They may exist only in the kernel's page cache, so
   * they are written again.
   */
  readonly unproven: readonly ScannedRecord[];
}

export type Recovery = Recovered | "new" | "failed";

interface Opened {
  readonly id: number;
  readonly file: DiskFile | undefined;
  readonly size: number;
  readonly index: IndexFile | undefined;
  /** The result of reading the segment's records. It is set only if the segment has no usable index file. */
  readonly scan: SegmentScan | undefined;
}

const DROPPED = new EntryList(new Uint32Array());
const NOTHING_THERE: SegmentScan = { records: [], gaps: [], end: 0 };

export interface RecoverOptions {
  readonly disk: Disk;
  readonly primitives: Primitives;
  /**
   * Recovery reads all index files before it loads the first one into the index. It keeps at most this many bytes of
   * their entries in memory, and reads the other files a second time.
   */
  readonly listsBytesMax?: number | undefined;
}

export function* recover(options: RecoverOptions): Task<Recovery> {
  const { disk, primitives } = options;
  const names = yield* wait<readonly string[] | undefined>((done) => disk.list(done));
  if (names === undefined) return "failed";
  const read = yield* readManifest(disk, primitives, names);
  if (read === "failed") return "failed";
  const manifest = read ?? (yield* adopt(disk, primitives, names));
  if (manifest === "new" || manifest === "failed") return manifest;
  return yield* recoverFrom(options, manifest, new Set(names), read === undefined);
}

function* readManifest(
  disk: Disk,
  primitives: Primitives,
  names: readonly string[],
): Task<Manifest | undefined | "failed"> {
  if (!names.includes(MANIFEST)) return undefined;
  const bytes = yield* readWhole(disk, MANIFEST);
  return bytes === undefined ? "failed" : decodeManifest(primitives, bytes);
}

/**
 * Builds a manifest from the directory listing, if the real one is missing or damaged. It includes every segment that
 * has either of its two files. So a segment with only an index file counts as missing, as it would with a manifest. If
 * no segment has a record, the store is new.
 */
function* adopt(disk: Disk, primitives: Primitives, names: readonly string[]): Task<Manifest | "new" | "failed"> {
  const found = [...new Set(names.flatMap((name) => parseName(name)?.segment ?? []))].sort((a, b) => a - b);
  const segments: number[] = [];
  let salt: bigint | undefined;
  for (const id of found) {
    const bytes = names.includes(segmentFile(id)) ? yield* readWhole(disk, segmentFile(id)) : new Uint8Array();
    if (bytes === undefined) return "failed";
    const header = decodeSegmentHeader(primitives, bytes);
    salt ??= header?.salt;
    if (bytes.length > SEGMENT_HEADER_BYTES || names.includes(indexFile(id))) segments.push(id);
  }
  if (segments.length === 0) return "new";
  return salt === undefined ? "failed" : { salt, nextSegment: Math.max(...found) + 1, segments };
}

function* recoverFrom(
  options: RecoverOptions,
  manifest: Manifest,
  names: ReadonlySet<string>,
  isAdopted: boolean,
): Task<Recovery> {
  const { disk, primitives } = options;
  const { salt } = manifest;
  const hash64 = seededHash(primitives, salt);
  const segments = new SegmentSet();
  const index = new KeyIndex(segments);
  index.isLoading = true;
  const report: RecoveryReport = {
    segments: manifest.segments.length,
    scanned: 0,
    damagedIndexes: 0,
    tornBytes: 0,
    damagedRecords: 0,
    gaps: 0,
    missingSegments: 0,
    isAdopted,
  };
  const opened: Opened[] = [];
  let roomBytes = options.listsBytesMax ?? Infinity;
  for (const id of manifest.segments) {
    const one = yield* openSegment(disk, primitives, salt, id, names.has(indexFile(id)), report);
    if (one === "failed") return "failed";
    if (one.index !== undefined) expectEntries(index, one.index.entries);
    roomBytes -= one.index?.entries.bytes ?? 0;
    opened.push(one.index && roomBytes < 0 ? { ...one, index: { ...one.index, entries: DROPPED } } : one);
  }
  const closedEnds = yield* readOpenings(opened, hash64);
  const losses = { records: false, facts: false };
  const counts = { sequence: 0, facts: 0 };
  const read: ReadSegment[] = [];
  let empty: Segment | undefined;
  for (const one of opened) {
    const segment = segments.add(one.id, one.file, one.index?.length ?? one.size);
    let file = one.index;
    if (file?.entries === DROPPED) {
      const bytes = yield* readWhole(disk, indexFile(one.id));
      file = bytes && decodeIndexFile(primitives, salt, one.id, bytes);
      if (file === undefined) return "failed";
    }
    if (file === undefined) {
      const scan = one.scan ?? NOTHING_THERE;
      const closedEnd = closedEnds.get(one.id) ?? endOfFollowed(one, opened);
      const scanned = judge(options, salt, segment, scan, closedEnd, counts.facts, report);
      file = scanned.file;
      if (
        one.file !== undefined &&
        one.id === manifest.segments.at(-1) &&
        scan.records.length === 0 &&
        scan.gaps.length === 0
      ) {
        empty = segment;
        continue;
      }
      read.push(scanned);
    } else {
      segment.isClosed = true;
      segment.indexBytes = file.entries.bytes;
    }
    losses.records ||= file.hasGap;
    losses.facts ||= file.lostFacts;
    const heard = loadEntries(index, segment, file.entries);
    segment.entries = undefined;
    if (heard) losses.records = losses.facts = false;
    counts.sequence = Math.max(counts.sequence, file.lastSequence);
    if (file.factsWritten > 0) counts.facts = file.factsWritten;
  }
  index.fit();
  // Without the manifest, a segment may be missing without a trace. So report a loss, which makes the node compare all
  // its records with the other replicas (I1162).
  losses.records ||= isAdopted;
  return { salt, index, segments, losses, read, empty, report, ...counts, nextSegment: manifest.nextSegment };
}

function* openSegment(
  disk: Disk,
  primitives: Primitives,
  salt: bigint,
  id: number,
  hasIndex: boolean,
  report: RecoveryReport,
): Task<Opened | "failed"> {
  const file = yield* wait<DiskFile | "absent" | "failed">((done) => disk.open(segmentFile(id), done));
  if (file === "failed") return "failed";
  const size = file === "absent" ? 0 : yield* wait<number | undefined>((done) => file.size(done));
  if (size === undefined) return "failed";
  const bytes = hasIndex ? yield* readWhole(disk, indexFile(id)) : undefined;
  const index = bytes === undefined ? undefined : decodeIndexFile(primitives, salt, id, bytes);
  if (hasIndex && index === undefined) report.damagedIndexes++;
  if (file === "absent") report.missingSegments++;
  const there = file === "absent" ? undefined : file;
  const isScanned = index === undefined && there !== undefined;
  const keepsValue = ({ kind }: Head): boolean => kind !== kinds.put && kind !== kinds.entries;
  const scan = isScanned ? yield* scanSegment(there, id, size, seededHash(primitives, salt), keepsValue) : undefined;
  return { id, file: there, size, index, scan };
}

/**
 * Finds the final lengths of the segments that have no index file, by segment id. The first record of the next segment
 * gives that length. But it counts only if its whole commit group is known to be fsynced, because the length cuts off
 * batches that were written again in that group.
 */
function* readOpenings(opened: readonly Opened[], hash64: Hash64): Task<Map<number, number>> {
  const ends = new Map<number, number>();
  const first = opened.find(({ index }) => index === undefined);
  for (const { id, file, scan } of opened) {
    if (file === undefined || first === undefined || id <= first.id) continue;
    const value = scan === undefined ? yield* firstValue(file, id, hash64) : provenOpening(scan);
    const before = value === undefined ? undefined : decodePredecessor(value);
    if (before !== undefined) ends.set(before.id, before.end);
  }
  return ends;
}

/**
 * Returns the end of a scanned segment's last record if a later segment has fsynced data, and otherwise undefined. A
 * segment is fsynced completely before anything in a later one is. So this segment's records are then all on disk, and
 * writing them again would put old values after newer ones.
 */
function endOfFollowed({ id, scan }: Opened, opened: readonly Opened[]): number | undefined {
  const isWritten = (other: Opened): boolean =>
    (other.index?.length ?? 0) > SEGMENT_HEADER_BYTES ||
    other.scan?.records.some(({ head }) => !head.isMoved && head.proven > SEGMENT_HEADER_BYTES) === true;
  // That reasoning does not hold for the output of an unfinished compaction, because the log continues in a later
  // segment while the copies are still being written.
  const isMerged = scan?.records.some(({ head }) => head.isMoved) === true;
  if (isMerged || !opened.some((other) => other.id > id && isWritten(other))) return undefined;
  const last = scan?.records.at(-1);
  return last === undefined ? undefined : last.offset + last.length;
}

function provenOpening({ records }: SegmentScan): Uint8Array | undefined {
  const first = records[0];
  if (first?.head.kind !== kinds.opened || first.offset !== SEGMENT_HEADER_BYTES) return undefined;
  return records.some(({ head }) => head.proven > first.offset) ? first.value : undefined;
}

function* firstValue(file: DiskFile, id: number, hash64: Hash64): Task<Uint8Array | undefined> {
  const offset = SEGMENT_HEADER_BYTES;
  const bytes = yield* wait<Uint8Array | undefined>((done) => file.read(offset, HEAD_BYTES + UNIT_BYTES, done));
  if (bytes === undefined || bytes.length < HEAD_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const head = decodeHead(hash64, bytes, view, 0, { segment: id, offset });
  return head?.kind === kinds.opened ? valueOf(hash64, bytes, view, 0, head) : undefined;
}

function judge(
  { primitives }: RecoverOptions,
  salt: bigint,
  segment: Segment,
  scan: SegmentScan,
  closedEnd: number | undefined,
  factsBefore: number,
  report: RecoveryReport,
): ReadSegment {
  // If the file is missing and its length unknown, assume that it held records.
  const isGone = segment.file === undefined;
  const verdict = judgeSegment(scan, isGone ? (closedEnd ?? SEGMENT_HEADER_BYTES + 1) : closedEnd, factsBefore);
  report.scanned++;
  report.tornBytes += verdict.tornBytes;
  report.gaps += verdict.gaps;
  report.damagedRecords += verdict.records.filter(({ head, value }) => !value && head.kind !== kinds.entries).length;
  segment.end = verdict.end;
  segment.isDamaged ||= verdict.gaps > 0 || verdict.records.some(({ value }) => value === undefined);
  const name = (bytes: Uint8Array): string => primitives.text.decode(bytes, 0, bytes.length);
  const isProven = ({ offset }: ScannedRecord): boolean => offset < verdict.proven;
  const entries = listScan(segment, verdict.records, fingerprintOf(primitives, salt), name);
  // Ignore the segment's opening record here. It carries the sequence number of the batch after it, which may be torn.
  const last = verdict.records.findLast(({ head }) => head.kind !== kinds.opened)?.head;
  const own = verdict.records.filter(({ head }) => !head.isMoved).at(-1)?.head;
  const file: IndexFile = {
    segment: segment.id,
    length: verdict.end,
    entries,
    hasGap: verdict.gaps > 0,
    lostFacts: verdict.lostFacts,
    factsWritten: own?.facts ?? 0,
    lastSequence: last?.sequence ?? 0,
  };
  return { segment, verdict, file, unproven: verdict.records.filter((record) => !isProven(record)) };
}

/** Returns undefined when the file cannot be read. */
export function* readWhole(disk: Disk, name: string): Task<Uint8Array | undefined> {
  const file = yield* wait<DiskFile | "absent" | "failed">((done) => disk.open(name, done));
  if (typeof file === "string") return undefined;
  const size = yield* wait<number | undefined>((done) => file.size(done));
  const bytes =
    size === undefined ? undefined : yield* wait<Uint8Array | undefined>((done) => file.read(0, size, done));
  yield* wait<void>((done) => file.close(done));
  return bytes;
}
