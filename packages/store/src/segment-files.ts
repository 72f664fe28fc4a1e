/**
 * Creates, replaces and deletes the files of a store. The directory can be recovered after each single step, so a power
 * cut may come at any time.
 */
import { assert, limits, wait, type Primitives, type Task } from "@kvorum/core";
import type { Disk, DiskError, DiskFile } from "./disk.js";
import { EntryList, LISTED_WORDS, listed } from "./format/entry-list.js";
import {
  decodeIndexFile,
  encodeIndexFile,
  ENTRIES_AT_ONCE,
  type IndexFile,
  type Interruptible,
} from "./format/index-file.js";
import { encodeManifest, MANIFEST } from "./format/manifest.js";
import { kinds } from "./format/record.js";
import {
  encodeSegmentHeader,
  indexFile,
  parseName,
  SEGMENT_HEADER_BYTES,
  segmentFile,
} from "./format/segment-header.js";
import type { KeyIndex } from "./index/key-index.js";
import { readWhole } from "./recovery/recover.js";
import type { Counts } from "./batch-writer.js";
import type { Segment, SegmentSet } from "./segment.js";
import { TaskQueue } from "./task-queue.js";

const QUARANTINED = ".bad";
const TEMPORARY = /\.tmp$/;

export class SegmentFiles {
  readonly #queue = new TaskQueue();
  /**
   * Segments that were removed from the store, but whose files cannot be deleted yet, because the manifest on disk may
   * still list them.
   */
  readonly #leaving: Segment[] = [];

  constructor(
    readonly disk: Disk,
    readonly primitives: Primitives,
    readonly salt: bigint,
    readonly segments: SegmentSet,
    public nextSegment: number,
    /** Calls `go` after other pending events of the process have been handled. */
    readonly pause: (go: () => void) => void,
  ) {}

  /** Runs `steps` under a lock, so that two changes of the manifest never overlap. */
  *alone<T>(steps: () => Task<T>): Task<T> {
    return yield* wait<T>((done) => this.#queue.run(steps, done));
  }

  /** Creates an empty segment. The manifest names it before anything is written to it. */
  *create(): Task<Segment | DiskError> {
    const id = this.nextSegment++;
    assert(
      this.segments.all.every((segment) => segment.id < id),
      "a new segment has the highest number",
    );
    const file = yield* wait<DiskFile | DiskError>((done) => this.disk.create(segmentFile(id), done));
    if (typeof file === "string") return file;
    const header = encodeSegmentHeader(this.primitives, id, this.salt);
    let error = yield* wait<DiskError | undefined>((done) => file.append(header, done));
    error ??= yield* wait<DiskError | undefined>((done) => file.flush(done));
    error ??= yield* wait<DiskError | undefined>((done) => this.disk.flushFolder(done));
    let segment: Segment | undefined;
    if (error === undefined) {
      segment = this.segments.add(id, file, SEGMENT_HEADER_BYTES);
      error = yield* this.writeManifest();
      if (error === undefined) return segment;
      this.segments.remove(segment);
    }
    yield* wait<void>((done) => file.close(done));
    yield* wait<DiskError | undefined>((done) => this.disk.remove(segmentFile(id), done));
    if (segment !== undefined) this.segments.gone(segment);
    return error;
  }

  /** Writes the manifest, which makes the current set of segments durable. */
  *writeManifest(): Task<DiskError | undefined> {
    return yield* replaceFile(this.disk, MANIFEST, this.manifest());
  }

  manifest(): Uint8Array {
    const { salt, nextSegment } = this;
    return encodeManifest(this.primitives, { salt, nextSegment, segments: this.segments.all.map(({ id }) => id) });
  }

  /** Writes the index file of a segment that is complete and flushed. */
  *close(segment: Segment, counts: Counts, index: KeyIndex): Task<DiskError | undefined> {
    assert(segment.entries !== undefined, "a segment is closed once");
    const entries = yield* this.#withPauses(withoutReplaced(segment.entries, segment, index));
    const file: IndexFile = {
      segment: segment.id,
      length: segment.end,
      entries,
      factsWritten: counts.facts,
      lastSequence: counts.sequence,
      hasGap: false,
      lostFacts: false,
    };
    const error = yield* this.writeIndex(file);
    if (error === undefined) {
      segment.isClosed = true;
      segment.entries = undefined;
    }
    return error;
  }

  *writeIndex(file: IndexFile): Task<DiskError | undefined> {
    const name = indexFile(file.segment);
    const bytes = yield* this.#withPauses(encodeIndexFile(this.primitives, this.salt, file));
    const error = yield* replaceFile(this.disk, name, bytes);
    const segment = this.segments.all.find(({ id }) => id === file.segment);
    if (error === undefined && segment !== undefined) segment.indexBytes = file.entries.bytes;
    return error;
  }

  *#withPauses<T>(work: Interruptible<T>): Task<T> {
    for (;;) {
      const next = work.next();
      if (next.done === true) return next.value;
      yield* wait<void>((done) => this.pause(done));
    }
  }

  *readIndex(segment: Segment): Task<IndexFile | undefined> {
    const bytes = yield* readWhole(this.disk, indexFile(segment.id));
    return bytes === undefined ? undefined : decodeIndexFile(this.primitives, this.salt, segment.id, bytes);
  }

  /**
   * Removes segments without live records from the manifest, then deletes their files. A damaged segment is renamed to `.bad` and kept for
   * examination, unless its space is needed. After an error, the next call deletes these files too.
   */
  *discard(discarded: readonly Segment[], isSpaceShort: boolean): Task<DiskError | undefined> {
    for (const segment of discarded) this.segments.remove(segment);
    this.#leaving.push(...discarded);
    const error = yield* this.writeManifest();
    if (error !== undefined) return error;
    const segments = this.#leaving.splice(0);
    for (const segment of segments) {
      yield* wait<void>((done) => segment.release(done));
      const name = segmentFile(segment.id);
      if (segment.isDamaged) yield* wait((done) => this.disk.rename(name, `${name}${QUARANTINED}`, done));
      else yield* wait((done) => this.disk.remove(name, done));
      yield* wait((done) => this.disk.remove(indexFile(segment.id), done));
      this.segments.gone(segment);
    }
    if (segments.some(({ isDamaged }) => isDamaged))
      yield* this.thinOut(isSpaceShort ? 0 : limits.quarantinedSegmentsMax);
    return undefined;
  }

  /** Whether a {@link discard} has failed, and must be repeated. */
  get hasLeaving(): boolean {
    return this.#leaving.length > 0;
  }

  *closeAll(): Task<void> {
    for (const segment of [...this.segments.all, ...this.#leaving]) yield* wait<void>((done) => segment.release(done));
  }

  /**
   * Deletes the oldest of the damaged segments that were kept for examination (`.bad` files), so that at most `most`
   * remain.
   */
  *thinOut(most: number): Task<void> {
    const names = (yield* wait<readonly string[] | undefined>((done) => this.disk.list(done))) ?? [];
    const aside = names.filter((name) => name.endsWith(QUARANTINED)).toSorted();
    const gone = aside.slice(0, Math.max(0, aside.length - most));
    for (const name of gone) yield* wait((done) => this.disk.remove(name, done));
  }

  /** Deletes files that the manifest does not name, left by a process that ended between two steps. */
  *clean(): Task<void> {
    const names = (yield* wait<readonly string[] | undefined>((done) => this.disk.list(done))) ?? [];
    const known = new Set(this.segments.all.map(({ id }) => id));
    for (const name of names) {
      const parsed = parseName(name);
      const isLeft = parsed === undefined ? TEMPORARY.test(name) : !known.has(parsed.segment);
      if (isLeft) yield* wait((done) => this.disk.remove(name, done));
    }
  }
}

/** Replaces a file atomically: by a flushed temporary file and a rename. */
export function* replaceFile(disk: Disk, name: string, bytes: Uint8Array): Task<DiskError | undefined> {
  const temporary = `${name}.tmp`;
  const file = yield* wait<DiskFile | DiskError>((done) => disk.create(temporary, done));
  if (typeof file === "string") return file;
  let error = yield* wait<DiskError | undefined>((done) => file.append(bytes, done));
  error ??= yield* wait<DiskError | undefined>((done) => file.flush(done));
  yield* wait<void>((done) => file.close(done));
  if (error === "full") yield* wait((done) => disk.remove(temporary, done));
  error ??= yield* wait<DiskError | undefined>((done) => disk.rename(temporary, name, done));
  error ??= yield* wait<DiskError | undefined>((done) => disk.flushFolder(done));
  return error;
}

/**
 * Returns the list for a segment's index file without the puts that a later record in the same segment has replaced.
 * That is safe because the whole segment is durable by now.
 */
function* withoutReplaced(entries: EntryList, segment: Segment, index: KeyIndex): Interruptible<EntryList> {
  const kept = new EntryList();
  for (let from = 0; from < entries.length; from += ENTRIES_AT_ONCE) {
    if (from > 0) yield;
    keepCurrent(entries.words, from, Math.min(entries.length, from + ENTRIES_AT_ONCE), segment.slot, index, kept);
  }
  kept.facts.push(...lastOfEach(entries));
  return kept;
}

function keepCurrent(
  words: Uint32Array,
  from: number,
  to: number,
  slot: number,
  index: KeyIndex,
  kept: EntryList,
): void {
  for (let at = from * LISTED_WORDS; at < to * LISTED_WORDS; at += LISTED_WORDS) {
    const partitionAndKind = words[at + listed.partitionAndKind] as number;
    if ((partitionAndKind & 0xffff) === kinds.put) {
      const offset = index.offsetIn(slot, partitionAndKind >>> 16, words, at);
      if (offset >= 0 && offset !== words[at + listed.offset]) continue;
    }
    kept.add(words, at);
  }
}

function lastOfEach({ facts }: EntryList): EntryList["facts"] {
  return [...new Map(facts.map((fact) => [fact.name, fact])).values()];
}
