/**
 * The background job that builds indexes: it adds the entries that stored records lack in the sorted index, after an
 * upgrade, a restore or damage, and for a new secondary index.
 *
 * It reads the records in the order of their key hashes, which compaction of the log does not change. It stores its
 * progress in the same batch as the entries, so it can resume after a crash (I558).
 */
import { equalBytes } from "../../base/bytes.js";
import { partitionOf } from "../../base/key-id.js";
import { first, IDLE, noteFailure, sleep, wait, waitFor, type Cancel, type Task } from "../../base/task.js";
import { spanUnder } from "../../ordering/span.js";
import { HASH_MAX, type Scanned, type Storage, type StorageError, type StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import { NO_TAG, type BucketTags } from "../replica/bucket-tags.js";
import { scanStep } from "../replica/scan-step.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import { encodeMark, type BuildMark } from "./build-marks.js";
import type { Build, Builds } from "./builds.js";
import type { BuildWindow, EntryWriter } from "./entry-writer.js";

export interface BuilderOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: () => Replica;
  readonly stats: Pick<PartitionStats, "mayHave">;
  readonly tags: BucketTags;
  readonly builds: Builds;
  readonly entries: EntryWriter;
  readonly onBuilt: () => void;
}

type Marked = readonly [Build, BuildMark];

/**
 * An index is built in steps, each of which reads the next few stored records. This is what one step has found: the
 * index entries of those records, and which records were damaged.
 */
interface Read {
  readonly entries: readonly Uint8Array[];
  /**
   * For each record that could not be read, and each index that therefore lacks its entries, a `BuildMark` to store. It
   * makes the builder try that record again later.
   */
  readonly damaged: readonly Marked[];
  /** The key hash of the record at which the next step of the build begins. Undefined if all records have been read. */
  readonly next: bigint | undefined;
}

/** What one step of the builder writes to the sorted index, in one batch. */
interface Change {
  /**
   * An index is built in steps, each of which reads some records and then writes one `Change`. This is how often the
   * store had rolled back writes or lost the sorted index (`Builder.#rollbacks`) before the records were read. If that
   * count has grown since, they may be stale, and the change must not be written.
   */
  readonly rollbacks: number;
  readonly removed?: readonly Uint8Array[];
  readonly entries?: readonly Uint8Array[];
  readonly marks?: readonly Marked[];
  readonly onSaved?: (() => void) | undefined;
}

/** How often the index builder, while it has nothing to do, checks whether a bucket has gained or lost an index. */
const LOOK_MS = 1_000;
/**
 * The longest pause before the index builder tries again after the disk has refused one of its writes. The pause grows
 * with each refusal.
 */
const REFUSED_PAUSE_MAX_MS = 10_000;
const REMOVALS_AT_ONCE = 2_048;
const RECHECKS_AT_ONCE = 256;

export class Builder {
  readonly #options: BuilderOptions;

  constructor(options: BuilderOptions) {
    this.#options = options;
  }

  *run(): Task {
    for (let turn = 0, refusals = 0; ; turn++) {
      const change = yield* this.#prepare(turn, refusals);
      if (change === undefined) {
        yield* this.#rest(LOOK_MS, IDLE);
        continue;
      }
      // `change` has what the next step of an index build is to write. If the store has rolled back writes or lost the
      // sorted index since that step began to read its records, the change may be stale. Skip it, and read again.
      if (change.rollbacks === this.#rollbacks) {
        const error = yield* this.#save(change);
        refusals = error === undefined ? 0 : refusals + 1;
        if (error !== undefined) {
          yield* noteFailure(error === "full" ? "the disk is full" : "the disk has failed");
          yield* this.#rest(Math.min(REFUSED_PAUSE_MAX_MS, LOOK_MS * refusals), "space on the disk");
          continue;
        }
      }
      yield* this.#rest(0, "its next step");
    }
  }

  /**
   * Chooses the builder's next step, and reads the data for it. Returns what must be written, or undefined if there is
   * nothing to do.
   */
  *#prepare(turn: number, refusals: number): Task<Change | undefined> {
    const all = this.#options.builds.all();
    const open = all.filter(({ isBuilt }) => !isBuilt);
    // The builds alternate, so that the index of a small table does not wait for that of a large one.
    const build = open[turn % open.length];
    if (build === undefined) return yield* this.#recheck(all);
    if (build.retired !== "no")
      return yield* this.#remove(build, Math.ceil(REMOVALS_AT_ONCE / 4 ** Math.min(refusals, 5)));
    return yield* this.#advance(
      open.filter(({ retired, nextHash }) => retired === "no" && nextHash === build.nextHash),
    );
  }

  /**
   * Reads the next few stored records, and returns what must be written for them: their index entries, and the new
   * progress of each of the `builds`. Records are read in the order of their key hashes, and these builds have all
   * reached the same hash, so they can share one read.
   */
  *#advance(builds: readonly Build[]): Task<Change> {
    const rollbacks = this.#rollbacks;
    const { entries, damaged, next } = yield* this.#read(builds, (builds[0] as Build).nextHash, HASH_MAX);
    const marks = builds.map((build): Marked => [build, build.mark(next === undefined ? "built" : "reached", next)]);
    const removed = this.#encoded(builds.map(({ progress }) => progress));
    const onSaved = next === undefined ? this.#options.onBuilt : undefined;
    return { rollbacks, removed, entries, marks: [...damaged, ...marks], onSaved };
  }

  /**
   * Reads again the records that were damaged when an index build came to them, and that therefore lack their index
   * entries. For the first one that has since been repaired, overwritten or deleted, it returns a change that adds its
   * entries, if any, and removes the stored note of the damage (its `damaged` mark).
   */
  *#recheck(builds: readonly Build[]): Task<Change | undefined> {
    const marks = builds.flatMap((build) =>
      [...build.damaged.values()].slice(0, RECHECKS_AT_ONCE).map((mark): Marked => [build, mark]),
    );
    for (const [build, mark] of marks) {
      const rollbacks = this.#rollbacks;
      const { entries, damaged } = yield* this.#read([build], mark.hash, mark.hash);
      const forget = (): void => void build.damaged.delete(mark.hash);
      if (damaged.length === 0) return { rollbacks, removed: this.#encoded([mark]), entries, onSaved: forget };
      // The record is still damaged. Only the first few damaged records of a build are checked each time, so move this
      // one to the end of `build.damaged`, to let the others be checked too.
      forget();
      build.saved(mark);
    }
    return undefined;
  }

  /**
   * Returns the next write in removing a dropped index. The sorted index has small notes (*marks*) on each index's
   * state, such as how far it is built. The removal has three stages:
   *
   * 1. Write a mark that says that the index is dropped.
   * 2. Remove the index's entries, at most `most` in one write. The caller lowers that number while the disk refuses
   *    writes.
   * 3. Remove all of the index's marks.
   *
   * So a node that restarts in between finds the marks, and continues the removal.
   */
  *#remove(build: Build, most: number): Task<Change | undefined> {
    const { storage, builds } = this.#options;
    const rollbacks = this.#rollbacks;
    const retired = build.mark("retired");
    if (build.retired === "unsaved") return { rollbacks, marks: [[build, retired]] };
    const removed = yield* wait<readonly Uint8Array[] | undefined>((done) =>
      storage.range(spanUnder(build.head), most, done),
    );
    if (removed === undefined) {
      yield* noteFailure("the entries of a dropped index could not be read");
      return undefined;
    }
    if (removed.length > 0) return { rollbacks, removed };
    const marks = [retired, build.mark("begun"), build.progress, ...build.damaged.values()];
    return { rollbacks, removed: this.#encoded(marks), onSaved: () => builds.forget(build) };
  }

  /**
   * Reads as many stored records as fit into one step of an index build, with key hashes between `from` and `to`, and
   * computes their entries in the indexes of `builds`.
   *
   * Keys that are written during the read are left out, because such a write adds all of the key's entries itself
   * (entry-writer.ts). Once this task has returned, writes are no longer tracked in that way. If one then changed a key
   * before the result is stored, the result would add the entries of the key's old value. So the caller must pass the
   * result to the store before it waits for anything.
   */
  *#read(builds: readonly Build[], from: bigint, to: bigint): Task<Read> {
    const { environment, storage, replica, stats, tags, entries } = this.#options;
    const { partitions } = environment.identity;
    const only = bucketsOf(builds);
    const start = partitionOf(from, partitions);
    const window: BuildWindow = { first: start, last: start - 1, written: new Map() };
    const found: { hash: bigint; id: Uint8Array; own: Uint8Array[] }[] = [];
    const damaged: Marked[] = [];
    const noteDamage = (hash: bigint, tag = NO_TAG): void => {
      const concerned = builds.filter(({ counted }) => counted === "" || (tags.bucketOf(tag) ?? counted) === counted);
      for (const build of concerned) damaged.push([build, build.damaged.get(hash) ?? build.mark("damaged", hash, tag)]);
    };
    const visit = (stored: StoredRecord): void => {
      const { partition, hash, key: id } = stored;
      const record = replica().decode(stored);
      if (record === undefined) noteDamage(hash, tags.tagFor(id));
      else found.push({ hash, id, own: entries.entriesIn({ partition, hash, id }, record, builds) });
    };
    // An index is built in steps, each of which reads a limited number of records. This scans one partition after
    // another, and passes each record to `take`, which returns false when the step has read enough. A step that stopped
    // at the end of each partition would make even a small bucket need many steps.
    function* scanPartitions(take: (record: StoredRecord) => boolean): Task<Scanned> {
      let hasRoom = true;
      const each = (record: StoredRecord): boolean => (hasRoom = take(record));
      for (const last = partitionOf(to, partitions); window.last < last;) {
        const partition = ++window.last;
        if (only !== undefined && !stats.mayHave(partition, only)) continue;
        const begin = partition === start ? from : 0n;
        const filter = only && tags.filterOf(only);
        const damage = yield* wait<Scanned>((done) =>
          storage.scan(partition, begin, to, each, replica().reporting(partition, done), filter),
        );
        damage.hashes?.forEach((hash, at) => noteDamage(hash, damage.tags?.[at]));
        if (!hasRoom) break;
      }
      return { damaged: 0 };
    }

    entries.window = window;
    try {
      const next = yield* waitFor<bigint | undefined>(undefined, (done, owner) => {
        let cancel: Cancel | undefined;
        scanStep((take, end) => (cancel = owner.start(scanPartitions(take), end)), visit, done);
        return cancel;
      });
      const current = found.filter(
        ({ hash, id }) => window.written.get(hash)?.some((other) => equalBytes(id, other)) !== true,
      );
      return { entries: current.flatMap(({ own }) => own), damaged, next };
    } finally {
      entries.window = undefined;
    }
  }

  *#save({ removed = [], entries = [], marks = [], onSaved }: Change): Task<StorageError | undefined> {
    const added = entries.concat(this.#encoded(marks.map(([, mark]) => mark)));
    const batch = { entries: { removed, added, isBulk: entries.length > 0 } };
    const error = yield* wait<StorageError | undefined>((done) => this.#options.storage.apply(batch, done));
    if (error !== undefined) return error;
    for (const [build, mark] of marks) build.saved(mark);
    onSaved?.();
    return undefined;
  }

  /**
   * Pauses the index builder for `delayMs`, or until there is a new index to build or to remove. That event can be
   * signaled in the middle of a write, so the builder then continues from a timer, after that write.
   */
  *#rest(delayMs: number, what: string | undefined): Task {
    const { environment, builds } = this.#options;
    function* newWork(): Task {
      yield* builds.work.wait(undefined);
      yield* sleep(environment.clock, 0, "its next step");
    }
    yield* first(sleep(environment.clock, delayMs, what), newWork());
  }

  /**
   * A counter that increases whenever a full disk makes the store roll back writes, and whenever the sorted index is
   * lost. If it changes while the builder reads records, what the builder has read may be stale.
   */
  get #rollbacks(): number {
    return this.#options.replica().writer.rollbacks + this.#options.storage.orderLosses;
  }

  #encoded(marks: readonly (BuildMark | undefined)[]): Uint8Array[] {
    const { text } = this.#options.environment.primitives;
    return marks.filter((mark) => mark !== undefined).map((mark) => encodeMark(text, mark));
  }
}

/** The buckets whose records these builds need. Undefined if they need the records of all buckets. */
function bucketsOf(builds: readonly Build[]): ReadonlySet<string> | undefined {
  const names = new Set(builds.map(({ counted }) => counted));
  return names.has("") ? undefined : names;
}
