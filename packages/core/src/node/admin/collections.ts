/**
 * Finds the keys of ordered buckets of which this node has the most items, for the risk report (I405). The index has no
 * names, so items are counted by the first 16 bits of their hashes, and a sample of records tells whose they are.
 */
import { hashesBeside, isItem, namesOf, partitionOf } from "../../base/key-id.js";
import { shownNames, SYSTEM_BUCKET } from "../../base/names.js";
import type { StoredRecord } from "../../ports/storage.js";
import { COLLECTIONS_NAMED, type CollectionSize } from "../../replication/risk.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

export interface CollectionsOptions {
  readonly environment: Environment;
  readonly placements: Pick<Placements, "isOwner">;
  readonly stats: PartitionStats;
  readonly replica: Replica;
  readonly states: States;
}

const SAMPLE_ITEMS = 256;
/** Tombstones and plain keys may lie between the items. */
const SAMPLE_RECORDS_MAX = 2_048;

/** The keys that were found among the `items` of one range of hashes. */
interface Sampled {
  readonly items: number;
  readonly collections: readonly CollectionSize[];
}

export class Collections {
  readonly #options: CollectionsOptions;
  /** By the range's first hash. The console asks every few seconds. */
  #sampled = new Map<bigint, Sampled>();

  constructor(options: CollectionsOptions) {
    this.#options = options;
  }

  largest(done: (collections: readonly CollectionSize[]) => void): void {
    const { stats, placements } = this.#options;
    const blocks = stats.fullestBlocks((partition) => placements.isOwner(partition), 2 * COLLECTIONS_NAMED);
    const sampled = new Map<bigint, Sampled>();
    const finish = (): void => {
      this.#sampled = sampled;
      const all = [...sampled.values()].flatMap(({ collections }) => collections);
      const shown = all.filter(({ bucket }) => bucket !== SYSTEM_BUCKET && !stats.hidden.has(bucket));
      done(shown.sort((a, b) => b.items - a.items).slice(0, COLLECTIONS_NAMED));
    };
    if (blocks.length === 0) return finish();
    for (const { hash, items } of blocks) {
      const take = (found: Sampled): void => {
        if (sampled.set(hash, found).size === blocks.length) finish();
      };
      const known = this.#sampled.get(hash);
      if (known !== undefined && Math.abs(known.items - items) < items / SAMPLE_ITEMS) take(known);
      else this.#sample(hash, items, take);
    }
  }

  #sample(hash: bigint, items: number, done: (sampled: Sampled) => void): void {
    const { environment, replica, states } = this.#options;
    const { primitives, identity, clock } = environment;
    const found = new Map<string, CollectionSize>();
    let [records, live] = [0, 0];
    let isCut = false;
    const take = (stored: StoredRecord): boolean => {
      const body = isItem(stored.key) ? replica.decode(stored)?.body : undefined;
      if (body !== undefined && states.liveCount(body, clock.wallMs()) > 0) {
        const { bucket, key } = namesOf(primitives, stored.key);
        const name = shownNames({ bucket, key });
        found.set(name, { bucket, key, items: (found.get(name)?.items ?? 0) + 1 });
        live++;
      }
      isCut = live >= SAMPLE_ITEMS || ++records >= SAMPLE_RECORDS_MAX;
      return !isCut;
    };
    const { from, to } = hashesBeside(hash);
    replica.scan(partitionOf(hash, identity.partitions), from, to, take, () => {
      const scale = isCut ? items / live : 1;
      done({
        items,
        collections: [...found.values()].map((each) => ({ ...each, items: Math.round(scale * each.items) })),
      });
    });
  }
}
