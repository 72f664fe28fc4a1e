/** `kvorum check`: reads every byte of every file of a store, without changing any, and reports what is damaged. */
import { wait, type Primitives, type Task } from "@kvorum/core";
import type { Disk, DiskFile } from "./disk.js";
import { joined, seededHash, type Hash64 } from "./format/hash.js";
import { decodeIndexFile } from "./format/index-file.js";
import { decodeManifest, MANIFEST } from "./format/manifest.js";
import { decodeHead, kinds, UNIT_BYTES, valueOf } from "./format/record.js";
import {
  decodeSegmentHeader,
  indexFile,
  parseName,
  SEGMENT_HEADER_BYTES,
  segmentFile,
} from "./format/segment-header.js";
import { ENTRY_WORDS, FLAG_DAMAGED, word } from "./index/entry-table.js";
import { Cursor, WHOLE_ORDER } from "./order/cursor.js";
import { RunFiles } from "./order/run-files.js";
import { RecordCache } from "./record-cache.js";
import { RecordReader, type ReadRecord } from "./record-reader.js";
import { readWhole, recover, type Recovered } from "./recovery/recover.js";
import { scanSegment } from "./recovery/scan-segment.js";

/** A current record, identified by its partition and its key's hash, that fails its checksums. */
export interface DamagedRecord {
  readonly partition: number;
  readonly hash: bigint;
}

export interface CheckReport {
  readonly segments: number;
  readonly bytes: number;
  readonly liveBytes: number;
  readonly keys: number;
  readonly facts: number;
  readonly damagedRecords: readonly DamagedRecord[];
  /** The names of the facts (metadata records) that fail their checksums. */
  readonly damagedFacts: readonly string[];
  /** Damage that cannot be attributed to one live record, as one line of text for each problem. */
  readonly problems: readonly string[];
  /**
   * The bytes after the last complete batch, left by a process that ended in the middle of a write. They are not
   * damage.
   */
  readonly tornBytes: number;
  /** The number of damaged records and unreadable ranges that hold no live data. */
  readonly deadDamage: number;
}

export function* checkStore(disk: Disk, primitives: Primitives): Task<CheckReport | "failed" | "empty"> {
  const state = yield* recover({ disk, primitives });
  if (typeof state === "string") return state === "new" ? "empty" : state;
  const problems = recoveryProblems(state);
  const hash64 = seededHash(primitives, state.salt);
  const damagedRecords = yield* checkRecords(state, hash64);
  const damagedFacts = yield* checkFacts(state, hash64);
  let deadDamage = 0;
  for (const { id } of state.segments.all) {
    const found = yield* checkSegment(disk, primitives, state, id);
    problems.push(...found.problems);
    deadDamage += found.damaged;
  }
  problems.push(...(yield* checkNames(disk, primitives, state)));
  if (!(yield* isOrderIntact(disk, hash64)))
    problems.push("the sorted index is damaged: no data is lost, and the node rebuilds it when it reaches the damage");
  const { segments, index, report } = state;
  for (const segment of segments.all) yield* wait<void>((done) => segment.release(done));
  return {
    segments: segments.all.length,
    bytes: segments.totalBytes,
    liveBytes: segments.liveBytes,
    keys: index.keys,
    facts: [...index.facts].length,
    damagedRecords,
    damagedFacts,
    problems,
    tornBytes: report.tornBytes,
    deadDamage: Math.max(0, deadDamage - damagedRecords.length - damagedFacts.length),
  };
}

function recoveryProblems({ losses, report }: Recovered): string[] {
  const problems: string[] = [];
  if (report.isAdopted)
    problems.push(
      "the manifest is damaged or gone: the next start writes it again, and keeps all segments that it finds",
    );
  else if (losses.records) problems.push("records were lost, and it is not known which");
  if (losses.facts) problems.push("facts about the node may have been lost with them");
  return problems;
}

function* checkRecords(state: Recovered, hash64: Hash64): Task<readonly DamagedRecord[]> {
  const { index, segments } = state;
  const reader = new RecordReader({ hash64, index, segments, cache: new RecordCache(0), unflushed: () => undefined });
  const damaged: DamagedRecord[] = [];
  for (const partition of index.partitions) {
    const entries = index.all(partition);
    for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
      const isKnown = ((entries[at + word.marks] as number) & FLAG_DAMAGED) !== 0;
      const record = isKnown
        ? undefined
        : yield* wait<ReadRecord | undefined>((done) => reader.read(entries, at, done));
      if (record === undefined) {
        damaged.push({ partition, hash: joined(entries[at] as number, entries[at + 1] as number) });
      }
    }
  }
  return damaged;
}

/**
 * Returns the names of the facts whose record in the log is damaged. The index serves facts from a copy in memory, so
 * this must read each record from its file.
 */
function* checkFacts({ index, segments }: Recovered, hash64: Hash64): Task<readonly string[]> {
  const damaged: string[] = [];
  for (const [name, fact] of index.facts) {
    const segment = segments.at(fact.slot);
    const at = fact.offset * UNIT_BYTES;
    const bytes = yield* wait<Uint8Array | undefined>((done) => segment.read(at, fact.units * UNIT_BYTES, done));
    const view = new DataView(bytes?.buffer ?? new ArrayBuffer(0), bytes?.byteOffset ?? 0, bytes?.byteLength ?? 0);
    const place = { segment: segment.id, offset: at };
    const head = bytes === undefined ? undefined : decodeHead(hash64, bytes, view, 0, place);
    const value = head === undefined || bytes === undefined ? undefined : valueOf(hash64, bytes, view, 0, head);
    if (value === undefined || head?.kind !== kinds.putFact || fact.value === undefined) damaged.push(name);
  }
  return damaged;
}

/**
 * Checks the parts of a segment that checking the live records does not cover: its header, its dead records and its
 * index file.
 */
function* checkSegment(
  disk: Disk,
  primitives: Primitives,
  { salt }: Recovered,
  id: number,
): Task<{ readonly problems: readonly string[]; readonly damaged: number }> {
  const name = segmentFile(id);
  const file = yield* wait<DiskFile | "absent" | "failed">((done) => disk.open(name, done));
  if (typeof file === "string")
    return { problems: [`${name} is ${file === "absent" ? "gone" : "unreadable"}`], damaged: 0 };
  const problems: string[] = [];
  const size = (yield* wait<number | undefined>((done) => file.size(done))) ?? 0;
  const header = yield* wait<Uint8Array | undefined>((done) => file.read(0, SEGMENT_HEADER_BYTES, done));
  const said = header === undefined ? undefined : decodeSegmentHeader(primitives, header);
  if (said?.segment !== id || said.salt !== salt) problems.push(`the header of ${name} is damaged`);
  const index = yield* readWhole(disk, indexFile(id));
  const listed = index === undefined ? undefined : decodeIndexFile(primitives, salt, id, index);
  if (index !== undefined && listed === undefined)
    problems.push(`${indexFile(id)} is damaged: the next start creates it again`);
  const end = Math.min(size, listed?.length ?? size);
  const { records, gaps } = yield* scanSegment(file, id, end, seededHash(primitives, salt), () => false);
  if (listed !== undefined && size < listed.length) problems.push(`${name} has lost its end`);
  yield* wait<void>((done) => file.close(done));
  // Without an index file, an unreadable range may be a torn write at the end rather than damage. Recovery has already
  // told the two apart and reported any damage, so such ranges are not counted here.
  const damaged = listed === undefined ? 0 : gaps.length;
  return { problems, damaged: damaged + records.filter(({ value }) => value === undefined).length };
}

/**
 * Reads all files of the sorted index, and returns whether they are undamaged. A store that has no sorted index yet, as
 * after a restore, counts as intact.
 */
function* isOrderIntact(disk: Disk, hash64: Hash64): Task<boolean> {
  const files = new RunFiles(disk, hash64);
  const found = yield* files.load();
  const cursor = new Cursor(
    files.runs.map((run) => run.streamedSource()),
    WHOLE_ORDER,
  );
  for (yield* cursor.seek(); cursor.current !== undefined;) if (!cursor.step()) yield* cursor.load();
  yield* files.close();
  return found !== "damaged" && !cursor.isDamaged;
}

function* checkNames(disk: Disk, primitives: Primitives, { segments }: Recovered): Task<readonly string[]> {
  const names = (yield* wait<readonly string[] | undefined>((done) => disk.list(done))) ?? [];
  const bytes = names.includes(MANIFEST) ? yield* readWhole(disk, MANIFEST) : undefined;
  if (bytes === undefined || decodeManifest(primitives, bytes) === undefined) return [];
  const known = new Set(segments.all.map(({ id }) => id));
  const left = names.filter((name) => {
    const parsed = parseName(name);
    return parsed !== undefined && !known.has(parsed.segment);
  });
  return left.map((name) => `${name} belongs to no segment of the store: a start removes it`);
}
