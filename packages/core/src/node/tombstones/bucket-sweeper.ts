/**
 * Removes the records of deleted buckets from this node's store, in all partitions, also those that it keeps for other
 * members. They need no tombstones: the deletion itself keeps old copies out (replica/deleted-buckets.ts).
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

/** So many removals share one flush. Requests are served between two such steps. */
const PACE = { records: 512, bytes: Infinity };
/** Bounds the memory, since the size of a value is known only when it has been read. */
const READS_AT_ONCE = 16;
/** After a disk has refused a removal. */
const RETRY_MS = 5_000;
/** The same within a pass. The log gives the space of earlier removals back as it merges, so the pass waits, and goes on where it is. */
const REFUSED_PAUSES_MS = [20, 100, 500, 1_000, 2_000];

export class BucketSweeper {
  readonly #options: BucketSweeperOptions;
  /** The deleted buckets that wait for the next pass. */
  #due = new Set<string>();
  readonly #added = new Signal();
  readonly #pacing: Pacing;
  #hasFailed = false;
  /** Whether the pass has left out a damaged record. Then the next start repeats it. */
  #hasDoubts = false;
  /** Carries out a DELETE as a client's. The node sets this when it is composed. */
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

  /** Sweeps all buckets that are due. Gives false if that must be repeated. */
  *#pass(): Task<boolean> {
    const { storage, replica, deleted, overwritten } = this.#options;
    const buckets = [...this.#due];
    this.#due = new Set();
    this.#hasFailed = this.#hasDoubts = false;
    const marks = buckets.map((bucket) => sweptMark(deleted, bucket));
    const { retryReasons } = replica.writer;
    for (const bucket of buckets) for (const kind of keyKinds) yield* this.#sweep(bucket, kind);
    yield* this.#sweep(SYSTEM_BUCKET, "plain");
    // The streams of other tables are there too, and may be large, so their pages are not read.
    if (buckets.some(isItemsBucket))
      yield* this.#sweep(SYSTEM_BUCKET, "ordered-consistent", (id) => deleted.deletions.isDropped(id));
    const isHistoryGone = yield* wait<boolean>((done) => overwritten.removeDeleted(done));
    const error = yield* wait((done) => storage.apply({}, done));
    // A write that was undone may have put an old record back behind the walk.
    const isDone =
      isHistoryGone && error === undefined && !this.#hasFailed && retryReasons === replica.writer.retryReasons;
    if (isDone && !this.#hasDoubts) storage.apply({ entries: { removed: [], added: marks } }, () => {});
    for (const bucket of buckets) {
      if (!isDone) this.#due.add(bucket);
      // A bucket that was deleted again during the pass is due again.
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

  /** Repeats refused removals as long as some succeed. The others wait for the next pass. */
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

  /** The next removal begins as soon as a record has been read, so that the writes of all share a flush. Gives the ids that the disk has refused. */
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

  /** The replica shows a record without its deleted versions, so storing what it shows removes them. */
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
        // A damaged record stays, since it may have contained later writes. Its repair stores no deleted version.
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
