/**
 * Removes the records of deleted buckets from this node's store, in all partitions, also those that it keeps for other
 * members. They need no tombstones: the deletion itself keeps old copies out (replica/deleted-buckets.ts).
 */
import { stampMs } from "../../base/hlc.js";
import { allCountedAs, isRegister, namesOf, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { HASH_MAX, type Storage, type StoredRecord } from "../../ports/storage.js";
import { valued } from "../../versions/key-state.js";
import type { PutCommand } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { BucketTags } from "../replica/bucket-tags.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import type { OverwrittenValues } from "../replica/overwritten-values.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";

export interface BucketSweeperOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly stats: PartitionStats;
  readonly tags: BucketTags;
  readonly deleted: DeletedBuckets;
  readonly overwritten: OverwrittenValues;
}

/** So many removals share one flush. Requests are served between two such steps. */
const KEYS_AT_ONCE = 512;
/** After a disk has refused a removal. */
const RETRY_MS = 5_000;

export class BucketSweeper {
  readonly #options: BucketSweeperOptions;
  /** The deleted buckets that wait for the next pass. */
  #due = new Set<string>();
  #isRunning = true;
  #isStopped = false;
  #hasFailed = false;
  /** Carries out a DELETE as a client's. The node sets this when it is composed. */
  deleteVersions: (command: PutCommand, done: () => void) => void = (_, done) => done();

  constructor(options: BucketSweeperOptions) {
    this.#options = options;
  }

  /** A node does not record which deletions it has carried out, so it repeats those that it knows at its start. */
  start(): void {
    this.#pass();
  }

  stop(): void {
    this.#isStopped = true;
  }

  add(bucket: string): void {
    this.#options.deleted.unswept.add(bucket);
    this.#due.add(bucket);
    if (!this.#isRunning) this.#passAfter(0);
  }

  isDue(bucket: string): boolean {
    return this.#options.deleted.unswept.has(bucket);
  }

  #passAfter(delayMs: number): void {
    this.#isRunning = true;
    this.#options.environment.clock.after(delayMs, () => this.#pass());
  }

  #pass(): void {
    const { deleted, overwritten } = this.#options;
    const buckets = this.#due;
    this.#isRunning = buckets.size > 0;
    if (buckets.size === 0) return;
    this.#due = new Set();
    this.#hasFailed = false;
    const end = (isKept: boolean): void => {
      const isDone = isKept && !this.#hasFailed;
      for (const bucket of buckets) {
        if (!isDone) this.#due.add(bucket);
        if (this.#due.has(bucket)) continue;
        deleted.unswept.delete(bucket);
        for (const name of allCountedAs(bucket)) this.#releaseTag(name);
      }
      this.#passAfter(isDone ? 0 : RETRY_MS);
    };
    const names = new Set([...[...buckets].flatMap(allCountedAs), SYSTEM_BUCKET]);
    this.#sweepFrom(0, 0n, names, () => overwritten.removeDeleted(end));
  }

  #sweepFrom(first: number, fromHash: bigint, buckets: ReadonlySet<string>, done: () => void): void {
    const { environment, storage, stats, tags, deleted, replica } = this.#options;
    const { identity, clock, primitives } = environment;
    if (this.#isStopped) return;
    let partition = first;
    while (partition < identity.partitions && !stats.mayHave(partition, buckets)) partition++;
    if (partition === identity.partitions) return done();
    const found: KeyId[] = [];
    const deletes: PutCommand[] = [];
    let seen = 0;
    let nextHash: bigint | undefined;
    let lastHash: bigint | undefined;
    const take = (stored: StoredRecord): boolean => {
      const { hash, key: id } = stored;
      if (++seen > KEYS_AT_ONCE && hash !== lastHash) {
        nextHash = hash;
        return false;
      }
      lastHash = hash;
      const { bucket } = namesOf(primitives, id);
      const body = buckets.has(bucket) ? replica.decode(stored)?.body : undefined;
      if (body === undefined) return true;
      const key = { partition, hash, id: id.slice() };
      const left = deleted.remainsOf(id, body);
      if (left !== body) found.push(key);
      if (left !== undefined && !isRegister(id)) deletes.push(...this.#deleteIfAhead(bucket, key, left));
      return true;
    };
    const next = (): void => {
      if (nextHash === undefined) this.#sweepFrom(partition + 1, 0n, buckets, done);
      else this.#sweepFrom(partition, nextHash, buckets, done);
    };
    const scanned = (): void => this.#remove(found, deletes, () => void clock.after(0, next));
    storage.scan(partition, partition === first ? fromHash : 0n, HASH_MAX, take, scanned, tags.filterOf(buckets));
  }

  /**
   * A key that was written while the clock was far ahead has a stamp that the deletion does not cover. It gets an ordinary
   * tombstone, but only while the deletion is so recent that this node's clock is evidently not the wrong one.
   */
  #deleteIfAhead(bucket: string, key: KeyId, body: Uint8Array): PutCommand[] {
    const { environment, deleted } = this.#options;
    const { states, deletions } = deleted;
    const nowMs = environment.clock.wallMs();
    if (Math.abs(nowMs - stampMs(deletions.deletedAt(bucket))) > limits.clockSkewMaxMs) return [];
    const state = states.decode(body);
    const values = valued(state);
    if (values.length === 0 || values.some(({ stamp }) => stampMs(stamp) <= nowMs + limits.clockSkewMaxMs)) return [];
    const manner = { w: undefined, sloppy: true, ifAbsent: false, operation: undefined, hops: 0 };
    const context = states.sealContextOf(key, state);
    return [{ kind: "put", id: key.id, value: undefined, contentType: "", context, ...manner }];
  }

  #remove(keys: readonly KeyId[], deletes: readonly PutCommand[], done: () => void): void {
    let waiting = keys.length + deletes.length + 1;
    const one = (isKept: boolean): void => {
      this.#hasFailed ||= !isKept;
      if (--waiting === 0) done();
    };
    for (const key of keys) this.#options.replica.removeDeleted(key, one);
    for (const command of deletes) this.deleteVersions(command, () => one(true));
    one(true);
  }

  #releaseTag(bucket: string): void {
    const { environment, storage, stats, tags } = this.#options;
    const only = new Set([bucket]);
    const isUnused = (): boolean => {
      for (let partition = 0; partition < environment.identity.partitions; partition++)
        if (stats.mayHave(partition, only)) return false;
      return true;
    };
    tags.release(bucket, storage, isUnused);
  }
}
