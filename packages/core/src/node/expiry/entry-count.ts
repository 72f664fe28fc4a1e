/**
 * Counts expired keys and conflicts, which the store's own key index does not know. It adds up their entries in the
 * sorted index as their times pass, without reading any record (I568).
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
   * The `Scope` of the background task whose counts of expired keys and conflicts the node currently reports. When they
   * are counted again from scratch, this task keeps its counts up to date until the new one has caught up with the
   * present.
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
        // Have a register's expired value deleted only if it expires after this count has caught up with the present.
        // Values that expired earlier are left to the garbage collection of tombstones, because just after a restart
        // the other owners may not be known yet.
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
    const counts = partitions.get(partition) ?? new Counts();
    partitions.set(partition, counts);
    if ((bits & traits.dead) !== 0) counts.add(bucket, "dead", by);
    if ((bits & traits.stale) !== 0) counts.add(bucket, "stale", by);
    // A key gets these three properties, which all concern concurrent versions, from its entry in the space `open`. An
    // expiry can only end them, for example when one of two siblings expires. So an expiry's entry (`open` is
    // undefined) counts with the opposite sign.
    for (const trait of ["conflict", "disputed", "hidden"] as const)
      if ((bits & traits[trait]) !== 0) counts.add(bucket, trait, open === undefined ? -by : by);
  }
}
