/**
 * Removes the records of deleted buckets from this node's store, in all partitions, also those that it keeps for other
 * members. They need no tombstones: the deletion itself keeps old copies out (replica/deleted-buckets.ts).
 */
import { stampMs } from "../../base/hlc.js";
import { allCountedAs, isRegister, keyIdOfBytes, keyKinds, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { inSeries, repeat } from "../../base/repeat.js";
import type { Storage } from "../../ports/storage.js";
import { valued } from "../../versions/key-state.js";
import type { PutCommand } from "../../wire/messages.js";
import type { BucketTags } from "../replica/bucket-tags.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import type { OverwrittenValues } from "../replica/overwritten-values.js";
import { PacedScan } from "../replica/paced-scan.js";
import { walkBucket, type BucketKeysParts, type BucketWalk } from "./bucket-keys.js";
import { loadSwept, sweptMark } from "./swept-marks.js";

export interface BucketSweeperOptions extends BucketKeysParts {
  readonly storage: Storage;
  readonly tags: BucketTags;
  readonly deleted: DeletedBuckets;
  readonly overwritten: OverwrittenValues;
}

/** So many removals share one flush. Requests are served between two such steps. */
const PACE = { records: 512, bytes: Infinity };
/** Values may be large, and only their reads tell. */
const READS_AT_ONCE = 16;
/** After a disk has refused a removal. */
const RETRY_MS = 5_000;

export class BucketSweeper {
  readonly #options: BucketSweeperOptions;
  /** The deleted buckets that wait for the next pass. */
  #due = new Set<string>();
  #isRunning = true;
  readonly #paced: PacedScan;
  #hasFailed = false;
  /** Whether the pass has left out a damaged record. Then the next start repeats it. */
  #hasDoubts = false;
  /** Carries out a DELETE as a client's. The node sets this when it is composed. */
  deleteVersions: (command: PutCommand, done: () => void) => void = (_, done) => done();

  constructor(options: BucketSweeperOptions) {
    this.#options = options;
    this.#paced = new PacedScan(options.environment.clock, PACE);
  }

  start(): void {
    loadSwept(this.#options.storage, this.#options.deleted, (buckets) => {
      for (const bucket of buckets) {
        this.#due.delete(bucket);
        this.#finish(bucket);
      }
      this.#pass();
    });
  }

  stop(): void {
    this.#paced.stop();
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
    this.#paced.after(delayMs, () => this.#pass());
  }

  #pass(): void {
    const { storage, replica, deleted, overwritten } = this.#options;
    const buckets = [...this.#due];
    this.#isRunning = buckets.length > 0;
    if (buckets.length === 0) return;
    this.#due = new Set();
    this.#hasFailed = this.#hasDoubts = false;
    const marks = buckets.map((bucket) => sweptMark(deleted, bucket));
    const { setbacks } = replica.writer;
    const end = (isKept: boolean): void => {
      // A write that was undone may have put an old record back behind the walk.
      const isDone = isKept && !this.#hasFailed && setbacks === replica.writer.setbacks;
      if (isDone && !this.#hasDoubts) storage.apply({ entries: { removed: [], added: marks } }, () => {});
      for (const bucket of buckets) {
        if (!isDone) this.#due.add(bucket);
        if (!this.#due.has(bucket)) this.#finish(bucket);
      }
      this.#passAfter(isDone ? 0 : RETRY_MS);
    };
    const walks = buckets.flatMap((bucket) => keyKinds.map((kind) => ({ bucket, kind })));
    walks.push({ bucket: SYSTEM_BUCKET, kind: "plain" });
    const flush = (isKept: boolean): void => storage.apply({}, (error) => end(isKept && error === undefined));
    inSeries(
      walks,
      (walk, next) => this.#sweep(walk, next),
      () => overwritten.removeDeleted(flush),
    );
  }

  #finish(bucket: string): void {
    this.#options.deleted.unswept.delete(bucket);
    for (const name of allCountedAs(bucket)) this.#releaseTag(name);
  }

  #sweep({ bucket, kind }: Pick<BucketWalk, "bucket" | "kind">, done: () => void): void {
    const onStep: BucketWalk["onStep"] = (ids, goOn) => this.#remove(bucket, [...ids], goOn);
    walkBucket(this.#options, { paced: this.#paced, bucket, kind, onStep }, (hasDoubts) => {
      this.#hasDoubts ||= hasDoubts;
      done();
    });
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

  #remove(bucket: string, ids: Uint8Array[], done: () => void): void {
    let waiting = ids.length;
    if (waiting === 0) return done();
    const one = (): void => {
      if (--waiting === 0) done();
    };
    for (let reader = 0; reader < READS_AT_ONCE; reader++) {
      repeat((again) => {
        const id = ids.shift();
        if (id !== undefined) this.#removeOne(bucket, id, again, one);
      });
    }
  }

  /** The replica shows a record without its deleted versions, so storing what it shows removes them. */
  #removeOne(bucket: string, id: Uint8Array, onRead: () => void, done: () => void): void {
    const { environment, replica } = this.#options;
    const key = keyIdOfBytes(environment.primitives, environment.identity.partitions, id);
    let deletes: PutCommand[] = [];
    const decide = (held: Held): Decided => {
      onRead();
      const left = recordOf(held);
      if (left !== undefined && !isRegister(id)) deletes = this.#deleteIfAhead(bucket, key, left.body);
      if (left !== undefined || held.kind !== "unknown" || !held.damaged) return left ?? { remove: true };
      // It may have contained later writes. Its repair stores no deleted version.
      this.#hasDoubts = true;
      done();
      return undefined;
    };
    replica.modify(key, decide, (status) => {
      this.#hasFailed ||= status !== "durable";
      inSeries(deletes, this.deleteVersions, done);
    });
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
