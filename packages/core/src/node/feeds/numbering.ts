/**
 * Assigns change feed numbers to the records that a bucket already had before it had a follower. The bucket's feed can
 * be read meanwhile, but reports that it has more entries until the numbering is done.
 */
import { allCountedAs, type KeyId } from "../../base/key-id.js";
import { all, IDLE, noteFailure, Signal, wait, type Task } from "../../base/task.js";
import { HASH_MAX, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import { YES } from "../membership/facts/facts.js";
import type { Follower, Followers } from "../membership/followers.js";
import type { BucketTags } from "../replica/bucket-tags.js";
import { Pacing } from "../replica/pacing.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";

export interface NumberingOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly tags: BucketTags;
  readonly stats: PartitionStats;
  readonly buckets: Buckets;
  readonly followers: Followers;
}

/**
 * The prefix of the names of flags on disk, one for each follower. When a follower is created, its buckets' existing
 * records have no feed numbers, and a background job assigns them. The flag says that this job has finished.
 *
 * A flag for each bucket would not do, because writes get feed numbers only while their bucket is followed. The records
 * that are written between two followers must still be numbered.
 */
const PREFIX = "numbered/";
const PACE = { records: 256, bytes: 1024 * 1024 };
const RETRY_MS = 5_000;

export class Numbering {
  readonly #options: NumberingOptions;
  readonly #pacing: Pacing;
  readonly #done = new Set<string>();
  /** The buckets that are known to be numbered. Every follower asks at each read, and a bucket may have hundreds. */
  readonly #doneBuckets = new Set<string>();

  constructor(options: NumberingOptions) {
    this.#options = options;
    this.#pacing = new Pacing(options.environment.clock, PACE);
    options.followers.onChange(() => this.#doneBuckets.clear());
  }

  *run(): Task {
    const { followers } = this.#options;
    const changed = new Signal();
    followers.onChange(() => changed.wake());
    yield* this.#loadMarks();
    for (;;) {
      const follower = followers.of().find(({ id }) => !this.#done.has(PREFIX + id));
      if (follower === undefined) {
        yield* changed.wait(IDLE);
        continue;
      }
      yield* this.#pacing.rest(0, "its turn");
      if (yield* this.#number(follower)) this.#done.add(PREFIX + follower.id);
      else {
        yield* noteFailure(`the disk did not take the numbers for the ${follower.kind} ${follower.name}`);
        yield* this.#pacing.rest(RETRY_MS, "the next attempt");
      }
    }
  }

  isDone(bucket: string): boolean {
    if (this.#doneBuckets.has(bucket)) return true;
    const isDone = this.#options.followers.of(bucket).some(({ id }) => this.#done.has(PREFIX + id));
    if (isDone) this.#doneBuckets.add(bucket);
    return isDone;
  }

  /**
   * Loads the flags on disk that say for which followers all records of their buckets have a feed number. It also deletes
   * the flags of followers that were removed.
   */
  *#loadMarks(): Task {
    const { storage, followers } = this.#options;
    const known = new Set(followers.of().map(({ id }) => PREFIX + id));
    const unknown: string[] = [];
    const visit = (name: string): unknown => (known.has(name) ? this.#done.add(name) : unknown.push(name));
    yield* wait<void>((done) => storage.scanMeta(PREFIX, visit, done));
    if (unknown.length > 0) storage.apply({ meta: unknown.map((name) => ({ name, value: undefined })) }, () => {});
  }

  /**
   * Gives a feed number to every record in the follower's buckets that lacks one, and then stores a flag on disk that says
   * so. Returns false if the disk has refused a write meanwhile, since a record may then still be without its number.
   */
  *#number({ id, buckets }: Follower): Task<boolean> {
    const { environment, storage, replica, stats } = this.#options;
    const counted = new Set(buckets.filter((bucket) => !this.isDone(bucket)).flatMap(allCountedAs));
    const { rollbacks } = replica.writer;
    for (let partition = 0; counted.size > 0 && partition < environment.identity.partitions; partition++) {
      if (stats.mayHave(partition, counted)) yield* this.#numberPartition(partition, counted);
      if (replica.writer.rollbacks !== rollbacks) return false;
    }
    return (yield* wait((done) => storage.apply({ meta: [{ name: PREFIX + id, value: YES }] }, done))) === undefined;
  }

  *#numberPartition(partition: number, counted: ReadonlySet<string>): Task {
    const { storage, replica, tags, buckets } = this.#options;
    const found: KeyId[] = [];
    const walk = this.#pacing.byHash<StoredRecord>(
      (from, visit, done) =>
        storage.scan(partition, from, HASH_MAX, visit, replica.reporting(partition, done), tags.filterOf(counted)),
      (stored) => {
        const record = counted.has(buckets.nameOf(stored.key)) ? replica.decode(stored) : undefined;
        if (record && record.number === undefined) found.push({ partition, hash: stored.hash, id: stored.key.slice() });
      },
    );
    const number = (key: KeyId): Task<boolean> => wait((done) => replica.renumber(key, undefined, done));
    while (yield* walk.next()) yield* all(found.splice(0).map(number));
  }
}
