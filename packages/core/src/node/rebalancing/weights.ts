/**
 * Estimates how much data this node has in each partition that it owns, to show what a change of the members would
 * move. Keys are counted in the index, bytes are estimated from a sample.
 */
import { inSeries } from "../../base/repeat.js";
import { HASH_MAX, type IndexEntry, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import { INDEX_PACE, PacedScan, type HashWalk } from "../replica/paced-scan.js";
import type { Replica } from "../replica/replica.js";

const SAMPLES_A_PARTITION = 16;

type Weights = MessageOf<"weighed">["partitions"];

export interface WeighOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly placements: Placements;
  readonly replica: Replica;
}

export function weighPartitions(options: WeighOptions, done: (weights: Weights) => void): void {
  const { environment, storage, placements, replica } = options;
  const paced = new PacedScan(environment.clock, INDEX_PACE);
  const weights: Weights[number][] = [];
  const weigh = (partition: number, next: () => void): void => {
    let [keys, samples, sampled] = [0, 0, 0];
    const count: HashWalk<IndexEntry> = {
      scan: (from, visit, scanned) => storage.scanIndex(partition, from, HASH_MAX, visit, scanned),
      visit: () => keys++,
    };
    const sample = ({ key, value }: StoredRecord): boolean => {
      sampled += key.length + value.length;
      return ++samples < SAMPLES_A_PARTITION;
    };
    const end = (): void => {
      weights.push({ partition, keys, bytes: samples === 0 ? 0 : Math.round((sampled / samples) * keys) });
      next();
    };
    paced.byHash(count, () => (keys === 0 ? end() : replica.scan(partition, 0n, HASH_MAX, sample, end)));
  };
  inSeries(placements.owned, weigh, () => done(weights));
}
