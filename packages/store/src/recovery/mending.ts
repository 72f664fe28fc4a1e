/**
 * The writes that complete a recovery. Batches after the last confirmed fsync may exist only in the kernel's page
 * cache, which may even drop them after a failed fsync. So they are written again to a new segment. Then each scanned
 * segment gets an index file, and its torn end is truncated. If the process ends in between, the next start finds the
 * same data.
 *
 * Reads need none of this. So on a full disk the store opens without these writes, refuses all other writes, and
 * continues when there is space (I944).
 */
import { isEmptyBatch, run, wait, type Batch, type EntryChanges, type Primitives, type Task } from "@kvorum/core";
import type { DiskError } from "../disk.js";
import { decodeEntryChanges } from "../format/entry-changes.js";
import { LISTED_WORDS, listed, EntryList } from "../format/entry-list.js";
import { joined, seededHash } from "../format/hash.js";
import { decodeHead, keyOf, kinds, valueOf, type Head } from "../format/record.js";
import type { LogWriter } from "../log-writer.js";
import type { SegmentFiles } from "../segment-files.js";
import type { ReadSegment, Recovered } from "./recover.js";

export interface MendingOptions {
  readonly state: Recovered;
  readonly files: SegmentFiles;
  readonly writer: LogWriter;
  /** Makes the store accept writes. It is called once recovery's own writes are done. */
  readonly begin: () => Task<void>;
}

export class Mending {
  readonly #options: MendingOptions;
  /** The segments that have no index file yet. */
  readonly #left: ReadSegment[];
  #hasSegment = false;
  #isRewritten = false;
  #isRunning = false;
  #isClosed = false;
  #error: DiskError = "full";
  #onEnd: (() => void) | undefined;
  isDone = false;

  constructor(options: MendingOptions) {
    this.#options = options;
    this.#left = [...options.state.read];
  }

  /**
   * Whether reads are correct before recovery's writes are done. They are not if an earlier, interrupted start has
   * rewritten only some of the last batches. Those copies of older batches would hide the later batches until
   * {@link write} has rewritten all of them.
   */
  get isReadable(): boolean {
    const lasts = this.#left.flatMap(({ unproven }) => lastSequenceOf(unproven) ?? []);
    return this.#isRewritten || lasts.every((sequence) => sequence <= (lasts.at(-1) as number));
  }

  /**
   * Performs the writes that complete the recovery. After an error, the next call resumes with the step that has
   * failed.
   */
  *write(): Task<DiskError | undefined> {
    const { state, files, writer } = this.#options;
    if (!this.#hasSegment) {
      const active = state.empty ?? (yield* files.create());
      if (typeof active === "string") return active;
      writer.begin(active);
      this.#hasSegment = true;
    }
    const error = this.#isRewritten ? undefined : yield* this.#rewrite();
    if (error !== undefined) return error;
    this.#isRewritten = true;
    for (let read; (read = this.#left[0]); this.#left.shift()) {
      const failed = yield* this.#close(read);
      if (failed !== undefined) return failed;
    }
    return undefined;
  }

  *finish(): Task<void> {
    yield* this.#options.begin();
    this.isDone = true;
  }

  /**
   * The error for a batch that arrives before recovery's writes are done. It also retries those writes. An empty batch,
   * which only waits for earlier ones, succeeds, since none is pending.
   */
  refusalOf(batch: Batch): DiskError | undefined {
    if (isEmptyBatch(batch)) return undefined;
    this.retry();
    return this.#error;
  }

  retry(): void {
    if (this.isDone || this.#isRunning || this.#isClosed || this.#error === "failed") return;
    if (this.#options.files.disk.freeBytesNow() === 0) return;
    this.#isRunning = true;
    run(this.#again(), () => {
      this.#isRunning = false;
      this.#onEnd?.();
    });
  }

  *close(): Task<void> {
    this.#isClosed = true;
    if (this.#isRunning) yield* wait<void>((done) => void (this.#onEnd = done));
  }

  *#again(): Task<void> {
    const error = yield* this.write();
    if (error === undefined) yield* this.finish();
    else this.#error = error;
  }

  *#rewrite(): Task<DiskError | undefined> {
    const { files, writer } = this.#options;
    // Collect the batches by sequence number, because an earlier start that was interrupted here may have left some of
    // them in two segments.
    const all = new Map<number, Batch>();
    for (const segment of this.#left) {
      const batches = yield* unprovenBatches(files.primitives, files.salt, segment);
      if (batches === undefined) return "failed";
      for (const [sequence, batch] of batches) all.set(sequence, batch);
    }
    // Write them all in one commit group, together with the record that gives their old segment's final length. So
    // either both are on disk, or neither is.
    for (const sequence of [...all.keys()].toSorted((a, b) => a - b))
      writer.replay(all.get(sequence) as Batch, sequence);
    return yield* wait<DiskError | undefined>((done) => writer.apply({}, done));
  }

  *#close({ segment, verdict, file }: ReadSegment): Task<DiskError | undefined> {
    const { files } = this.#options;
    const entries = provenOnly(file.entries, verdict.proven);
    const length = verdict.proven;
    const failed = yield* files.alone(() => files.writeIndex({ ...file, entries, length }));
    if (failed !== undefined) return failed;
    segment.isClosed = true;
    segment.end = length;
    if (segment.file !== undefined && verdict.tornBytes + verdict.end - length > 0) {
      yield* wait<DiskError | undefined>((done) => segment.file?.truncate(length, done));
    }
    return undefined;
  }
}

function lastSequenceOf(records: ReadSegment["unproven"]): number | undefined {
  return records.findLast(({ head }) => head.kind !== kinds.opened)?.head.sequence;
}

function provenOnly(entries: EntryList, proven: number): EntryList {
  const { words, length, facts } = entries;
  let kept = 0;
  while (kept < length && (words[kept * LISTED_WORDS + listed.offset] as number) * 16 < proven) kept++;
  const list = new EntryList(words, kept);
  list.facts.push(...facts.filter(({ offset }) => offset * 16 < proven));
  return list;
}

/**
 * Reads the complete batches after the part of a segment that is known to be fsynced. Returns them by sequence number,
 * or undefined if the read fails.
 */
function* unprovenBatches(
  primitives: Primitives,
  salt: bigint,
  { segment, verdict, unproven }: ReadSegment,
): Task<ReadonlyMap<number, Batch> | undefined> {
  const { proven, end } = verdict;
  if (unproven.length === 0 || segment.file === undefined) return new Map();
  const bytes = yield* wait<Uint8Array | undefined>((done) => segment.read(proven, end - proven, done));
  if (bytes === undefined) return undefined;
  const hash64 = seededHash(primitives, salt);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const batches = new Map<number, Batch>();
  let parts: BatchParts = newParts();
  for (const { offset } of unproven) {
    const at = offset - proven;
    const head = decodeHead(hash64, bytes, view, at, { segment: segment.id, offset });
    const value = head === undefined ? undefined : valueOf(hash64, bytes, view, at, head);
    // The scan has just read this record intact, so a failure now means that the disk is failing.
    if (head === undefined || value === undefined) return undefined;
    addTo(parts, primitives, head, keyOf(bytes, at, head), value);
    if (!head.isLast) continue;
    if (head.kind !== kinds.opened) batches.set(head.sequence, parts);
    parts = newParts();
  }
  return batches;
}

type BatchParts = { [Part in "drops" | "records" | "meta"]: NonNullable<Batch[Part]>[number][] } & {
  heard?: true;
  entries?: EntryChanges;
};

function newParts(): BatchParts {
  return { drops: [], records: [], meta: [] };
}

function addTo(parts: BatchParts, primitives: Primitives, head: Head, key: Uint8Array, value: Uint8Array): void {
  const { partition, mark, tag } = head;
  const name = (): string => primitives.text.decode(key, 0, key.length);
  const record = { partition, hash: joined(head.hashHigh, head.hashLow), key };
  switch (head.kind) {
    case kinds.put:
      parts.records.push({ ...record, value, digest: joined(head.digestHigh, head.digestLow), mark, tag });
      break;
    case kinds.remove:
      parts.records.push({ ...record, value: undefined });
      break;
    case kinds.drop:
      parts.drops.push(partition);
      break;
    case kinds.putFact:
      parts.meta.push({ name: name(), value });
      break;
    case kinds.removeFact:
      parts.meta.push({ name: name(), value: undefined });
      break;
    case kinds.entries:
      parts.entries = decodeEntryChanges(value);
      break;
    case kinds.heard:
      parts.heard = true;
      break;
    default:
    // The opening record belongs to the segment, not to a batch.
  }
}
