/**
 * Gives stored records the entries that they lack: after an upgrade, a restore or damage, and for a new index. It reads them in the
 * order of their hashes, which no merge of the log changes, and stores its progress in the batch of the entries (I558).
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

/** What one step has read. */
interface Read {
  readonly entries: readonly Uint8Array[];
  /** The marks of the damaged records. */
  readonly damaged: readonly Marked[];
  /** The hash at which the next step begins. Undefined after the last record. */
  readonly next: bigint | undefined;
}

/** What one step writes, in one batch. */
interface Change {
  /** The count of rollbacks before the step has read anything. */
  readonly rollbacks: number;
  readonly removed?: readonly Uint8Array[];
  readonly entries?: readonly Uint8Array[];
  readonly marks?: readonly Marked[];
  readonly onSaved?: (() => void) | undefined;
}

/** How often the definitions are compared with the indexes. */
const LOOK_MS = 1_000;
/** The pauses between steps that find no room grow to this. */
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
      // If a write was undone or the order was lost meanwhile, what the step has read is void, and it reads again.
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

  /** Reads what the next step needs. Gives undefined if there is nothing to write. */
  *#prepare(turn: number, refusals: number): Task<Change | undefined> {
    const all = this.#options.builds.all();
    const open = all.filter(({ isBuilt }) => !isBuilt);
    // The builds take turns, so that a small table's index does not wait for a large one's.
    const build = open[turn % open.length];
    if (build === undefined) return yield* this.#recheck(all);
    if (build.retired !== "no")
      return yield* this.#remove(build, Math.ceil(REMOVALS_AT_ONCE / 4 ** Math.min(refusals, 5)));
    return yield* this.#advance(
      open.filter(({ retired, nextHash }) => retired === "no" && nextHash === build.nextHash),
    );
  }

  /** Adds the entries of the next records. Builds that have come equally far share their reads. */
  *#advance(builds: readonly Build[]): Task<Change> {
    const rollbacks = this.#rollbacks;
    const { entries, damaged, next } = yield* this.#read(builds, (builds[0] as Build).nextHash, HASH_MAX);
    const marks = builds.map((build): Marked => [build, build.mark(next === undefined ? "built" : "reached", next)]);
    const removed = this.#encoded(builds.map(({ progress }) => progress));
    const onSaved = next === undefined ? this.#options.onBuilt : undefined;
    return { rollbacks, removed, entries, marks: [...damaged, ...marks], onSaved };
  }

  /** Removes the mark of a damaged record that has been repaired, written or deleted since. */
  *#recheck(builds: readonly Build[]): Task<Change | undefined> {
    const marks = builds.flatMap((build) =>
      [...build.damaged.values()].slice(0, RECHECKS_AT_ONCE).map((mark): Marked => [build, mark]),
    );
    for (const [build, mark] of marks) {
      const rollbacks = this.#rollbacks;
      const { entries, damaged } = yield* this.#read([build], mark.hash, mark.hash);
      const forget = (): void => void build.damaged.delete(mark.hash);
      if (damaged.length === 0) return { rollbacks, removed: this.#encoded([mark]), entries, onSaved: forget };
      // The record is still damaged. Its mark moves to the end of the queue, so that all marks get their turn.
      forget();
      build.saved(mark);
    }
    return undefined;
  }

  /** Removes a retired index. Its marks go last, so that a start continues the removal. `most`: fewer entries while the disk refuses. */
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
   * Reads one step of records. Keys that are written meanwhile are left out, because such a write adds all their entries
   * itself (entry-writer.ts). That ends with this task, so the caller must apply the result before it waits again.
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
    // A step goes on into the next partitions until it is full, so that a small bucket needs few steps.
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

  /** New work ends the rest early. It is announced in the middle of a write, so the next step still waits for a timer. */
  *#rest(delayMs: number, what: string | undefined): Task {
    const { environment, builds } = this.#options;
    function* newWork(): Task {
      yield* builds.work.wait(undefined);
      yield* sleep(environment.clock, 0, "its next step");
    }
    yield* first(sleep(environment.clock, delayMs, what), newWork());
  }

  /** Rises when a full disk undoes writes, and when the order is lost. */
  get #rollbacks(): number {
    return this.#options.replica().writer.retryReasons + this.#options.storage.orderLosses;
  }

  #encoded(marks: readonly (BuildMark | undefined)[]): Uint8Array[] {
    const { text } = this.#options.environment.primitives;
    return marks.filter((mark) => mark !== undefined).map((mark) => encodeMark(text, mark));
  }
}

/** Undefined if the records of all buckets are needed. */
function bucketsOf(builds: readonly Build[]): ReadonlySet<string> | undefined {
  const names = new Set(builds.map(({ counted }) => counted));
  return names.has("") ? undefined : names;
}
