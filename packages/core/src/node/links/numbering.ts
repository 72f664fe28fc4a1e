/** Numbers the records that a bucket had before it was linked. Its feed can be read meanwhile, but has no end yet. */
import { allCountedAs, type KeyId } from "../../base/key-id.js";
import { inSeries, together } from "../../base/repeat.js";
import type { SiteLink } from "../../links/link.js";
import { HASH_MAX, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import { YES } from "../membership/facts.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { BucketTags } from "../replica/bucket-tags.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import { PacedScan, type HashWalk } from "../replica/paced-scan.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";

export interface NumberingOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly tags: BucketTags;
  readonly stats: PartitionStats;
  readonly buckets: Buckets;
  readonly linkFacts: LinkFacts;
}

/** The mark names the link, because writes keep a bucket numbered exactly as long as this member knows a link of it. */
const PREFIX = "numbered/";
const PACE = { records: 256, bytes: 1024 * 1024 };
const RETRY_MS = 5_000;

export class Numbering {
  readonly #options: NumberingOptions;
  readonly #paced: PacedScan;
  readonly #done = new Set<string>();
  #isBusy = true;

  constructor(options: NumberingOptions) {
    this.#options = options;
    this.#paced = new PacedScan(options.environment.clock, PACE);
  }

  start(): void {
    const { storage, linkFacts } = this.#options;
    const known = new Set(linkFacts.all().map(({ id }) => PREFIX + id));
    const unknown: string[] = [];
    const visit = (name: string): unknown => (known.has(name) ? this.#done.add(name) : unknown.push(name));
    linkFacts.listeners.add(() => this.#isBusy || this.#next());
    storage.scanMeta(PREFIX, visit, () => {
      if (unknown.length > 0) storage.apply({ meta: unknown.map((name) => ({ name, value: undefined })) }, () => {});
      this.#next();
    });
  }

  stop(): void {
    this.#paced.stop();
  }

  isDone(bucket: string): boolean {
    return this.#options.linkFacts.of(bucket).some(({ id }) => this.#done.has(PREFIX + id));
  }

  #next(): void {
    const link = this.#options.linkFacts.all().find(({ id }) => !this.#done.has(PREFIX + id));
    this.#isBusy = link !== undefined;
    if (link !== undefined) this.#paced.after(0, () => this.#number(link));
  }

  #number({ id, terms }: SiteLink): void {
    const { environment, storage, replica, stats } = this.#options;
    const counted = new Set(terms.buckets.filter((bucket) => !this.isDone(bucket)).flatMap(allCountedAs));
    const partitions = Array.from({ length: counted.size === 0 ? 0 : environment.identity.partitions }, (_, at) => at);
    const { setbacks } = replica.writer;
    const isUndone = (): boolean => replica.writer.setbacks !== setbacks;
    const again = (): void => this.#paced.after(RETRY_MS, () => this.#next());
    const work = (partition: number, next: () => void): void =>
      !isUndone() && stats.mayHave(partition, counted)
        ? this.#paced.byHash(this.#walk(partition, counted), next)
        : next();
    inSeries(partitions, work, () => {
      if (isUndone()) return again();
      storage.apply({ meta: [{ name: PREFIX + id, value: YES }] }, (error) => {
        if (error !== undefined) return again();
        this.#done.add(PREFIX + id);
        this.#next();
      });
    });
  }

  #walk(partition: number, counted: ReadonlySet<string>): HashWalk<StoredRecord> {
    const { storage, replica, tags, buckets } = this.#options;
    const found: KeyId[] = [];
    return {
      scan: (from, visit, done) =>
        storage.scan(partition, from, HASH_MAX, visit, replica.reporting(partition, done), tags.filterOf(counted)),
      visit(stored) {
        const record = counted.has(buckets.nameOf(stored.key)) ? replica.decode(stored) : undefined;
        if (record && record.number === undefined) found.push({ partition, hash: stored.hash, id: stored.key.slice() });
      },
      onStep: (goOn) =>
        together(
          found.splice(0),
          (key, done) => this.#keep(key, done),
          () => goOn(),
        ),
    };
  }

  /** A record that is kept as it is gets the number that it lacks. */
  #keep(key: KeyId, done: () => void): void {
    const decide = (held: Held): Decided => {
      if (recordOf(held) === undefined) done();
      return recordOf(held);
    };
    this.#options.replica.modify(key, decide, done);
  }
}
