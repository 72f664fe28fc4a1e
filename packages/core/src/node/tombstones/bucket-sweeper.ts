/**
 * Removes the records of deleted buckets from this node's store, in all partitions, including those that it keeps as a
 * fallback. They need no tombstones, because the bucket's deletion itself makes replicas reject old copies
 * (replica/deleted-buckets.ts).
 */
import { stampMs } from "../../base/hlc.js";
import { allCountedAs, isRegister, keyIdOfBytes, keyKinds, type KeyId, type KeyKind } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { isItemsBucket, SYSTEM_BUCKET } from "../../base/names.js";
import { all, noteFailure, Signal, wait, waitFor, type Task } from "../../base/task.js";
import type { Storage } from "../../ports/storage.js";
import { valued } from "../../versions/key-state.js";
import type { PutCommand } from "../../wire/messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { BucketTags } from "../replica/bucket-tags.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import type { OverwrittenValues } from "../replica/overwritten-values.js";
import { Pacing } from "../replica/pacing.js";
import { walkKeys, type BucketKeysParts } from "./bucket-keys.js";
import { loadSwept, sweptMark } from "./swept-marks.js";

export interface BucketSweeperOptions extends BucketKeysParts {
  readonly storage: Storage;
  readonly tags: BucketTags;
  readonly deleted: DeletedBuckets;
  readonly overwritten: OverwrittenValues;
}

/**
 * How many records of a deleted bucket are removed in one step. The removals of a step share one fsync, and requests
 * are served between steps.
 */
const PACE = { records: 512, bytes: Infinity };
/**
 * How many records are read concurrently. This limits memory, since the size of a value is known only after it has been
 * read.
 */
const READS_AT_ONCE = 16;
/**
 * The pause before this node tries again to remove the records of deleted buckets, after the disk has refused some of
 * the removals.
 */
const RETRY_MS = 5_000;
/**
 * If a full disk refuses to remove some records of a deleted bucket, they are retried after each of these pauses in
 * turn. Compaction gradually frees the space of the records that were removed before, so waiting is better than
 * beginning the scan of the bucket again.
 */
const REFUSED_PAUSES_MS = [20, 100, 500, 1_000, 2_000];

export class BucketSweeper {
  readonly #options: BucketSweeperOptions;
  /** The deleted buckets whose records the next sweep must remove. */
  #due = new Set<string>();
  readonly #added = new Signal();
  readonly #pacing: Pacing;
  #hasFailed = false;
  /**
   * Whether the running removal of deleted buckets' records has skipped a damaged record. The removal is then not
   * stored as complete, so the buckets are scanned again after the next restart.
   */
  #hasDoubts = false;
  /**
   * Runs a DELETE in the same way as a client's request. It is needed for keys that outlive their bucket's deletion
   * because their timestamp is in the future. The node sets this function when its parts are connected.
   */
  deleteVersions: (command: PutCommand, done: () => void) => void = (_, done) => done();

  constructor(options: BucketSweeperOptions) {
    this.#options = options;
    this.#pacing = new Pacing(options.environment.clock, PACE);
  }

  *run(): Task {
    for (const bucket of yield* loadSwept(this.#options.storage, this.#options.deleted)) {
      this.#due.delete(bucket);
      this.#finish(bucket);
    }
    for (;;) {
      let pauseMs = 0;
      if (this.#due.size === 0) yield* this.#added.wait(undefined);
      else if (!(yield* this.#pass())) {
        yield* noteFailure("not all removals have reached the disk");
        pauseMs = RETRY_MS;
      }
      yield* this.#pacing.rest(pauseMs, "the next pass");
    }
  }

  add(bucket: string): void {
    this.#options.deleted.unswept.add(bucket);
    this.#due.add(bucket);
    this.#added.wake();
  }

  isDue(bucket: string): boolean {
    return this.#options.deleted.unswept.has(bucket);
  }

  /**
   * Removes the records of all deleted buckets that are waiting. Returns false if that has not succeeded and must be
   * repeated.
   */
  *#pass(): Task<boolean> {
    const { storage, replica, deleted, overwritten } = this.#options;
    const buckets = [...this.#due];
    this.#due = new Set();
    this.#hasFailed = this.#hasDoubts = false;
    const marks = buckets.map((bucket) => sweptMark(deleted, bucket));
    const { rollbacks } = replica.writer;
    for (const bucket of buckets) for (const kind of keyKinds) yield* this.#sweep(bucket, kind);
    yield* this.#sweep(SYSTEM_BUCKET, "plain");
    // A deleted DynamoDB table's change stream is stored in the internal system bucket, and must be removed too. The
    // streams of other tables are also there and may be large, so keys are filtered by their ids before their records
    // are read.
    if (buckets.some(isItemsBucket))
      yield* this.#sweep(SYSTEM_BUCKET, "ordered-consistent", (id) => deleted.deletions.isDropped(id));
    const isHistoryGone = yield* wait<boolean>((done) => overwritten.removeDeleted(done));
    const error = yield* wait((done) => storage.apply({}, done));
    // The removal of the deleted buckets does not count as done if a full disk has rolled back any write meanwhile.
    // That may have restored one of their records at a place that the scan had already passed.
    const isDone = isHistoryGone && error === undefined && !this.#hasFailed && rollbacks === replica.writer.rollbacks;
    if (isDone && !this.#hasDoubts) storage.apply({ entries: { removed: [], added: marks } }, () => {});
    for (const bucket of buckets) {
      if (!isDone) this.#due.add(bucket);
      // A bucket that was deleted again while its records were being removed is in `#due` again, and needs another
      // scan.
      if (!this.#due.has(bucket)) this.#finish(bucket);
    }
    return isDone;
  }

  #finish(bucket: string): void {
    this.#options.deleted.unswept.delete(bucket);
    for (const name of allCountedAs(bucket)) this.#releaseTag(name);
  }

  *#sweep(bucket: string, kind: KeyKind, only?: (id: Uint8Array) => boolean): Task {
    const take = (ids: readonly Uint8Array[]): Task => this.#removePatiently(bucket, only ? ids.filter(only) : ids);
    if (yield* walkKeys(this.#options, { pacing: this.#pacing, bucket, kind, take })) this.#hasDoubts = true;
  }

  /**
   * Returns a DELETE command for a key that has survived its bucket's deletion because it was written while a clock was
   * far ahead. Its timestamp is then later than the deletion's, so it needs an ordinary tombstone. Such a key is
   * recognized by timestamps that are still in the future, which a write after the deletion would not have.
   *
   * That test relies on this node's clock. So it is made only if the clock agrees with the timestamp of the deletion,
   * which was just made. Otherwise this node's own clock might be the wrong one.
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

  /**
   * Removes these records of a deleted bucket, and retries those that a full disk refuses, for as long as the retries
   * make progress. Any that remain are left to the next scan of the bucket.
   */
  *#removePatiently(bucket: string, ids: readonly Uint8Array[]): Task {
    let refused = yield* this.#remove(bucket, ids);
    for (let at = 0; refused.length > 0 && at < REFUSED_PAUSES_MS.length && !this.#hasFailed;) {
      yield* this.#pacing.rest(REFUSED_PAUSES_MS[at] as number, "space on the disk");
      const { length } = refused;
      refused = yield* this.#remove(bucket, refused);
      at = refused.length < length ? 0 : at + 1;
    }
    this.#hasFailed ||= refused.length > 0;
  }

  /**
   * Removes from these keys the versions that were deleted along with `bucket`, and returns the ids for which the disk
   * has refused that. It moves on to the next key as soon as a record has been read, without waiting for its write, so
   * that all writes share an fsync.
   */
  *#remove(bucket: string, ids: readonly Uint8Array[]): Task<readonly Uint8Array[]> {
    const ended = new Signal();
    const refused: Uint8Array[] = [];
    let open = ids.length;
    const reads = ids.map((id) =>
      waitFor(undefined, (onRead, owner) =>
        owner.start(this.#removeOne(bucket, id, onRead), (isStored) => {
          if (!isStored) refused.push(id);
          if (--open === 0) ended.wake();
        }),
      ),
    );
    yield* all(reads, READS_AT_ONCE);
    yield* ended.until("the disk", () => open === 0);
    return refused;
  }

  /**
   * Removes from one key the versions that were deleted along with `bucket`, and returns false if the disk has refused
   * that. `Replica.modify` already hides those versions when it passes the record. So it is enough to store the record
   * as it is passed, or to remove it if no version is left.
   */
  *#removeOne(bucket: string, id: Uint8Array, onRead: () => void): Task<boolean> {
    const { environment, replica } = this.#options;
    const key = keyIdOfBytes(environment.primitives, environment.identity.partitions, id);
    let deletes: PutCommand[] = [];
    const status = yield* wait<StoredStatus | "left">((done) => {
      const decide = (held: Held): Decided => {
        onRead();
        const left = recordOf(held);
        if (left !== undefined && !isRegister(id)) deletes = this.#deleteIfAhead(bucket, key, left.body);
        if (left !== undefined || held.kind !== "unknown" || !held.damaged) return left ?? { remove: true };
        // A damaged record is left alone, since it may have contained writes from after the bucket's deletion. It will
        // be repaired from the other owners, and that repair stores no version from before the deletion.
        done("left");
        return undefined;
      };
      replica.modify(key, decide, done);
    });
    if (status === "left") this.#hasDoubts = true;
    for (const each of deletes) yield* waitFor("the delete of a key", (done) => this.deleteVersions(each, done));
    return status === "durable" || status === "left";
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
