/** Counts what the store's index does not tell: expired keys and conflicts. It sums the entries that its cursor has passed (I568). */
import { BucketNames } from "../../base/key-id.js";
import { dueIn, idInDue, lanes, traits } from "../../ordering/due-entries.js";
import { ALL_PENDING, openIn } from "../../ordering/open-entries.js";
import { spaces } from "../../ordering/spaces.js";
import { Counts } from "../replica/counts.js";
import { PacedScan } from "../replica/paced-scan.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import { ExpiryCursor, type CursorParts } from "./expiry-cursor.js";

export interface EntryCountOptions extends CursorParts {
  readonly stats: PartitionStats;
  /** Gets each register when its value expires. */
  readonly onExpired: (id: Uint8Array) => void;
}

const LOOK_MS = 1_000;

export class EntryCount {
  readonly #options: EntryCountOptions;
  readonly #names: BucketNames;
  readonly #paced: PacedScan;
  /** The numbers of the last count are kept up to date and shown until the next one has caught up. */
  #shown: ExpiryCursor | undefined;
  #next: ExpiryCursor | undefined;
  #isInDoubt = false;

  constructor(options: EntryCountOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.stats.primitives);
    this.#paced = new PacedScan(options.environment.clock);
  }

  start(): void {
    if (this.#next === undefined && (this.#isInDoubt || !this.#options.stats.ofEntries.isWhole())) this.#count();
    this.#paced.after(LOOK_MS, () => this.start());
  }

  /** Entries have changed without a write, or the time has gone back. */
  recount(): void {
    this.#isInDoubt = true;
  }

  stop(): void {
    for (const each of [this.#paced, this.#shown, this.#next]) each?.stop();
  }

  #count(): void {
    const { order, stats, onExpired } = this.#options;
    const { base } = order;
    const partitions = new Map<number, Counts>();
    const cursor = new ExpiryCursor(this.#options, {
      span: ALL_PENDING,
      afterMs: -1,
      onPassed: (entry) => {
        this.#add(partitions, entry, 1);
        // What has expired before the count is left to the reaper: after a start, the other owners may not be known yet.
        if (this.#shown === cursor && dueIn(entry).lane === lanes.register) onExpired(idInDue(entry));
      },
      onChange: (entry, isAdded) => this.#add(partitions, entry, isAdded ? 1 : -1),
      onCaughtUp: () => {
        if (this.#next !== cursor) return;
        this.#shown?.stop();
        [this.#shown, this.#next] = [cursor, undefined];
        stats.ofEntries = { partitions, isWhole: () => order.base === base };
      },
    });
    this.#isInDoubt = false;
    this.#next = cursor;
    cursor.start();
  }

  #add(partitions: Map<number, Counts>, entry: Uint8Array, by: number): void {
    const open = entry[0] === spaces.open ? openIn(entry) : undefined;
    const { partition, traits: bits } = open ?? dueIn(entry);
    if (bits === 0) return;
    const bucket = this.#names.countedAs(open?.id ?? idInDue(entry));
    const counts = partitions.get(partition) ?? new Counts();
    partitions.set(partition, counts);
    if ((bits & traits.dead) !== 0) counts.add(bucket, "dead", by);
    // An expiry can only end these.
    for (const trait of ["conflict", "disputed", "hidden"] as const)
      if ((bits & traits[trait]) !== 0) counts.add(bucket, trait, open === undefined ? -by : by);
  }
}
