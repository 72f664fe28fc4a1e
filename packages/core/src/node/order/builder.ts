/**
 * Gives stored records the entries that they lack: after an upgrade, a restore or damage, and for a new index. It reads them in the
 * order of their hashes, which no merge of the log changes, and stores its progress in the batch of the entries (I558).
 */
import { equalBytes } from "../../base/bytes.js";
import { partitionOf } from "../../base/key-id.js";
import { repeat } from "../../base/repeat.js";
import { spanUnder } from "../../ordering/span.js";
import { HASH_MAX, type Scanned, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import { NO_TAG, type BucketTags } from "../replica/bucket-tags.js";
import { scanStep, type Scan } from "../replica/paced-scan.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import { encodeMark, type BuildMark } from "./build-marks.js";
import type { Build, Builds } from "./builds.js";
import type { BuildWindow, EntryWriter } from "./entry-writer.js";

export interface BuilderOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Pick<Replica, "decode" | "reporting" | "writer">;
  readonly stats: Pick<PartitionStats, "mayHave">;
  readonly tags: BucketTags;
  readonly builds: Builds;
  readonly entries: EntryWriter;
  readonly onBuilt: () => void;
}

/** The entries of some records, the marks of the damaged ones, and the hash behind them unless the scan has ended. */
type Read = (entries: Uint8Array[], damaged: readonly Marked[], next: bigint | undefined) => void;
type Marked = readonly [Build, BuildMark];

/** How often the definitions are compared with the indexes. */
const LOOK_MS = 1_000;
/** A step that finds no room takes the deletes of its flush with it, so the pauses between such steps grow to this. */
const REFUSED_PAUSE_MAX_MS = 10_000;
const REMOVALS_AT_ONCE = 2_048;
const RECHECKS_AT_ONCE = 256;

export class Builder {
  readonly #options: BuilderOptions;
  /** Set while it waits for its next step. */
  #cancel: (() => void) | undefined;
  #isStopped = false;
  #steps = 0;
  #refusals = 0;

  constructor(options: BuilderOptions) {
    this.#options = options;
    options.builds.onWork = () => this.#cancel && this.#stepAfter(0);
  }

  start(): void {
    this.#step();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #stepAfter(delayMs: number): void {
    this.#cancel?.();
    if (!this.#isStopped) this.#cancel = this.#options.environment.clock.after(delayMs, () => this.#step());
  }

  #step(): void {
    this.#cancel = undefined;
    const all = this.#options.builds.all();
    const open = all.filter(({ isBuilt }) => !isBuilt);
    // In turns, so that a small table's index does not wait for a large one's.
    const build = open[this.#steps++ % open.length];
    if (build === undefined) this.#recheck(all);
    else if (build.retired !== "no") this.#remove(build);
    else this.#advance(open.filter(({ retired, nextHash }) => retired === "no" && nextHash === build.nextHash));
  }

  /** Builds that have come equally far share their reads. */
  #advance(builds: readonly Build[]): void {
    const save = this.#beginChange();
    this.#read(builds, (builds[0] as Build).nextHash, HASH_MAX, (entries, damaged, next) => {
      const marks = builds.map((build): Marked => [build, build.mark(next === undefined ? "built" : "reached", next)]);
      const outdated = this.#encoded(builds.map(({ progress }) => progress));
      save(outdated, entries, [...damaged, ...marks], next === undefined ? this.#options.onBuilt : undefined);
    });
  }

  /** One step. `done` must apply the entries at once, before a write can outdate them. */
  #read(builds: readonly Build[], from: bigint, to: bigint, done: Read): void {
    const { environment, replica, tags, entries } = this.#options;
    const first = partitionOf(from, environment.identity.partitions);
    const window: BuildWindow = (entries.window = { first, last: first - 1, written: new Map() });
    const found: { hash: bigint; id: Uint8Array; own: Uint8Array[] }[] = [];
    const damaged: Marked[] = [];
    const noteDamage = (hash: bigint, tag = NO_TAG): void => {
      const concerned = builds.filter(({ counted }) => counted === "" || (tags.bucketOf(tag) ?? counted) === counted);
      for (const build of concerned) damaged.push([build, build.damaged.get(hash) ?? build.mark("damaged", hash, tag)]);
    };
    const visit = (stored: StoredRecord): void => {
      const { partition, hash, key: id } = stored;
      const record = replica.decode(stored);
      if (record === undefined) noteDamage(hash, tags.tagFor(id));
      else found.push({ hash, id, own: entries.entriesIn({ partition, hash, id }, record, builds) });
    };
    scanStep(this.#scanOf(builds, from, to, window, noteDamage), visit, (next) => {
      entries.window = undefined;
      const current = found.filter(
        ({ hash, id }) => window.written.get(hash)?.some((other) => equalBytes(id, other)) !== true,
      );
      done(
        current.flatMap(({ own }) => own),
        damaged,
        next,
      );
    });
  }

  /** A scan over all partitions between two hashes, so that a small bucket needs few steps. It widens the window as it goes. */
  #scanOf(
    builds: readonly Build[],
    from: bigint,
    to: bigint,
    window: BuildWindow,
    onDamage: (hash: bigint, tag?: number) => void,
  ): Scan<StoredRecord> {
    const { environment, storage, replica, stats, tags } = this.#options;
    const only = bucketsOf(builds);
    const last = partitionOf(to, environment.identity.partitions);
    return (visit, done) => {
      let isWanted = true;
      const take = (record: StoredRecord): boolean => (isWanted = visit(record));
      repeat((again) => {
        if (!isWanted || window.last === last || this.#isStopped) return done({ damaged: 0 });
        const partition = ++window.last;
        if (only !== undefined && !stats.mayHave(partition, only)) return again();
        const end = replica.reporting(partition, (damage: Scanned) => {
          damage.hashes?.forEach((hash, at) => onDamage(hash, damage.tags?.[at]));
          again();
        });
        storage.scan(partition, partition === window.first ? from : 0n, to, take, end, only && tags.filterOf(only));
      });
    };
  }

  /** Removes the mark of a damaged record that has been repaired, written or deleted since. */
  #recheck(builds: readonly Build[]): void {
    const marks = builds.flatMap((build) =>
      [...build.damaged.values()].slice(0, RECHECKS_AT_ONCE).map((mark): Marked => [build, mark]),
    );
    repeat((again) => {
      const [build, mark] = marks.shift() ?? [];
      if (build === undefined || mark === undefined || this.#isStopped) return this.#stepAfter(LOOK_MS);
      const save = this.#beginChange();
      this.#read([build], mark.hash, mark.hash, (entries, damaged) => {
        if (damaged.length === 0)
          return save(this.#encoded([mark]), entries, [], () => build.damaged.delete(mark.hash));
        // To the end of the line.
        build.damaged.delete(mark.hash);
        build.saved(mark);
        again();
      });
    });
  }

  /** The marks of a retired index go last, so that a start continues the removal. */
  #remove(build: Build): void {
    const { storage, builds } = this.#options;
    const save = this.#beginChange();
    const retired = build.mark("retired");
    if (build.retired === "unsaved") return save([], [], [[build, retired]]);
    storage.range(spanUnder(build.head), REMOVALS_AT_ONCE, (entries) => {
      const marks = [retired, build.mark("begun"), build.progress, ...build.damaged.values()];
      if (entries === undefined) this.#stepAfter(LOOK_MS);
      else if (entries.length > 0) save(entries, [], []);
      else save(this.#encoded(marks), [], [], () => builds.forget(build));
    });
  }

  /** Returns what saves a step's result and starts the next step. It saves nothing if what the step has read was undone or lost since. */
  #beginChange() {
    const { storage, replica } = this.#options;
    const [{ setbacks }, { orderLosses }] = [replica.writer, storage];
    return (
      removed: readonly Uint8Array[],
      entries: Uint8Array[],
      marks: readonly Marked[],
      then?: () => void,
    ): void => {
      if (this.#isStopped || setbacks !== replica.writer.setbacks || orderLosses !== storage.orderLosses)
        return this.#stepAfter(0);
      const added = entries.concat(this.#encoded(marks.map(([, mark]) => mark)));
      storage.apply({ entries: { removed, added, isBulk: entries.length > 0 } }, (error) => {
        if (error !== undefined) return this.#stepAfter(Math.min(REFUSED_PAUSE_MAX_MS, LOOK_MS * ++this.#refusals));
        this.#refusals = 0;
        for (const [build, mark] of marks) build.saved(mark);
        this.#stepAfter(0);
        then?.();
      });
    };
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
