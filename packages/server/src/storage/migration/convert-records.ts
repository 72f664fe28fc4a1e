/**
 * Migrates a store of the first release (on-disk format 2), by rewriting each record in the current format. The storage
 * makes each batch atomic, and a converted record is recognised, so a run may end at any point and the next one does
 * the rest.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  Format2Records,
  HASH_MAX,
  type Primitives,
  type RecordWrite,
  type Scanned,
  type StorageError,
  type StoredRecord,
} from "@kvorum/core";
import type { OpenedStorage } from "../open-storage.js";

export interface Conversion {
  /** The number of records that this run has converted. */
  readonly records: number;
  readonly unreadable: number;
  /** The storage error that ended the run early, if there was one. */
  readonly error: StorageError | undefined;
}

export interface ConvertOptions {
  readonly onProgress: (records: number, share: number) => void;
  readonly batchBytes?: number;
}

/**
 * The size of one batch of converted records. It is large enough that fsyncs cost little, and small enough for a disk
 * that is nearly full.
 */
const BATCH_BYTES = 512 * 1024;
const FULL_PAUSE_MS = 100;
/**
 * When the disk is full, the migration of records retries its write after short pauses, while the log's compaction
 * frees space. It gives up after this many attempts in a row during which the log has not shrunk.
 */
const FULL_ATTEMPTS = 20;

export async function convertRecords(
  opened: OpenedStorage,
  primitives: Primitives,
  { onProgress, batchBytes = BATCH_BYTES }: ConvertOptions,
): Promise<Conversion> {
  const { storage } = opened;
  const old = await new Promise<Format2Records>((done) => Format2Records.load(primitives, storage, done));
  let records = 0;
  let unreadable = 0;
  let batch: RecordWrite[] = [];
  let bytes = 0;
  let fromHash = 0n;
  const visit = (record: StoredRecord): boolean => {
    // When a full batch interrupts the scan, it resumes at this hash and not after it, because another key may have the
    // same hash.
    fromHash = record.hash;
    const write = old.convert(record);
    if (write === undefined) return true;
    batch.push(write);
    bytes += record.key.length + record.value.length;
    return bytes < batchBytes;
  };
  for (let partition = 0; partition < old.partitions;) {
    const { damaged } = await new Promise<Scanned>((done) => storage.scan(partition, fromHash, HASH_MAX, visit, done));
    unreadable += damaged;
    const isFull = bytes >= batchBytes;
    if (!isFull) {
      partition = partition + 1;
      fromHash = 0n;
    }
    if (batch.length > 0 && (isFull || partition === old.partitions)) {
      const error = await written(opened, batch);
      if (error !== undefined) return { records, unreadable, error };
      records += batch.length;
      batch = [];
      bytes = 0;
    }
    onProgress(records, partition / old.partitions);
  }
  return { records, unreadable, error: undefined };
}

/**
 * Writes one batch. If the disk is full and the engine is the log, it waits for compaction to reclaim the space of the
 * replaced records, and tries again, as long as the log keeps shrinking.
 */
async function written(
  { storage, stats }: OpenedStorage,
  records: readonly RecordWrite[],
): Promise<StorageError | undefined> {
  // These records only replace others, so like deletes they may use the disk space that the store holds in reserve.
  const batch = { records, reserve: "tombstone" } as const;
  let diskBytes = stats?.().diskBytes;
  for (let attempts = 1; ; attempts++) {
    const error = await new Promise<StorageError | undefined>((done) => storage.apply(batch, done));
    if (error !== "full" || stats === undefined || attempts === FULL_ATTEMPTS) return error;
    await sleep(FULL_PAUSE_MS);
    const now = stats().diskBytes;
    // Only a new minimum of the log's size counts as progress, because a compaction that fails for lack of space also
    // changes the size.
    if (now < (diskBytes as number)) {
      diskBytes = now;
      attempts = 0;
    }
  }
}
