/**
 * Counts expired keys and conflicts, which the store's index by hash does not know. It adds up their entries in the
 * sorted index, without reading any record (I568). A conflict's entry is counted at once, and an expiry's entry when
 * its time has come.
 */
import { BucketNames } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import { sleep, type Task } from "../../base/task.js";
import { dueIn, idInDue, lanes, traits } from "../../ordering/due-entries.js";
import { ALL_PENDING, openIn } from "../../ordering/open-entries.js";
import { spaces } from "../../ordering/spaces.js";
import { Counts } from "../replica/counts.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import { ExpiryCursor, type CursorParts } from "./expiry-cursor.js";

export interface EntryCountOptions extends CursorParts {
  readonly stats: PartitionStats;
  /** Called with a register's ID when its value expires. */
  readonly onExpired: (id: Uint8Array) => void;
}

const LOOK_MS = 1_000;

export class EntryCount {
  readonly #options: EntryCountOptions;
  readonly #names: BucketNames;
  readonly #scope: Scope;
  /**
   * A background task counts the expired keys and conflicts, by first reading all past entries in the sorted index, and
   * then following new ones. This is the `Scope` of the task whose counts the node currently reports. To count again
   * from scratch, a second task is started, which replaces this one only when it has read all past entries.
   */
  #shown: Scope | undefined;
  #isCounting = false;
  #isInDoubt = false;

  constructor(options: EntryCountOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
    this.#names = new BucketNames(options.stats.primitives);
  }

  start(): void {
    this.#scope.start(this.#run());
  }

  /**
   * Schedules counting the expired keys and conflicts again from scratch. Call it when their entries in the sorted
   * index have changed other than by a write, or when the clock has gone back.
   */
  recount(): void {
    this.#isInDoubt = true;
  }

  *#run(): Task {
    const { environment, stats } = this.#options;
    for (;;) {
      if (!this.#isCounting && (this.#isInDoubt || !stats.ofEntries.isWhole())) this.#count();
      yield* sleep(environment.clock, LOOK_MS, undefined);
    }
  }

  #count(): void {
    const { order, stats, onExpired } = this.#options;
    const { base } = order;
    const partitions = new Map<number, Counts>();
    const scope = this.#scope.child();
    const cursor = new ExpiryCursor(this.#options, {
      span: ALL_PENDING,
      afterMs: -1,
      onPassed: (entry) => {
        this.#add(partitions, entry, 1);
        // This task counts expired keys. It first reads the index entries of all past expiries. After that, it is the
        // task whose counts the node reports (`#shown`), and it follows new expiries as they happen. Only for those new
        // ones does it have a register's expired value deleted. Such a delete needs a consensus round with the other
        // owners, which may not be known yet just after a restart, when the past expiries are read. Those older values
        // are left to the garbage collection of tombstones.
        if (this.#shown === scope && dueIn(entry).lane === lanes.register) onExpired(idInDue(entry));
      },
      onChange: (entry, isAdded) => this.#add(partitions, entry, isAdded ? 1 : -1),
      onCaughtUp: () => {
        if (this.#shown === scope) return;
        this.#shown?.stop();
        this.#shown = scope;
        this.#isCounting = false;
        stats.ofEntries = { partitions, isWhole: () => order.base === base };
      },
    });
    this.#isInDoubt = false;
    this.#isCounting = true;
    scope.start(cursor.run());
  }

  #add(partitions: Map<number, Counts>, entry: Uint8Array, by: number): void {
    const open = entry[0] === spaces.open ? openIn(entry) : undefined;
    const { partition, traits: bits } = open ?? dueIn(entry);
    if (bits === 0) return;
    const bucket = this.#names.countedAs(open?.id ?? idInDue(entry));
    const counts = partitions.getOrInsertComputed(partition, () => new Counts());
    if ((bits & traits.dead) !== 0) counts.add(bucket, "dead", by);
    if ((bits & traits.stale) !== 0) counts.add(bucket, "stale", by);
    // Update the bucket's three counts of keys with concurrent versions:
    // - `conflict`: reads show several values.
    // - `disputed`: reads show several values, or a value that is concurrent with a delete.
    // - `hidden`: a concurrent delete hides the values.
    //
    // The sorted index has an entry for each key with several versions (parsed here as `open`), which adds the key to
    // these counts. An entry for an expiry (`open` is undefined) takes the key out again, for example when one of two
    // siblings expires.
    for (const trait of ["conflict", "disputed", "hidden"] as const)
      if ((bits & traits[trait]) !== 0) counts.add(bucket, trait, open === undefined ? -by : by);
  }
}
