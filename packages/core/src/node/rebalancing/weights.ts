/**
 * Estimates how much data this node has in each partition that it owns, to show what a change of the members would
 * move. Keys are counted in the index, bytes are estimated from a sample.
 */
import { wait, type Task } from "../../base/task.js";
import { HASH_MAX, type IndexEntry, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import { INDEX_PACE } from "../replica/scan-step.js";
import { Pacing } from "../replica/pacing.js";
import type { Replica } from "../replica/replica.js";

const SAMPLES_A_PARTITION = 16;

type Weights = MessageOf<"weighed">["partitions"];

export interface WeighOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly placements: Placements;
  readonly replica: Replica;
}

export function* weighPartitions({ environment, storage, placements, replica }: WeighOptions): Task<Weights> {
  const pacing = new Pacing(environment.clock, INDEX_PACE);
  const weights: Weights[number][] = [];
  for (const partition of placements.owned) {
    let keys = 0;
    let samples = 0;
    let sampled = 0;
    const walk = pacing.byHash<IndexEntry>(
      (from, visit, done) => storage.scanIndex(partition, from, HASH_MAX, visit, done),
      () => keys++,
    );
    while (yield* walk.next());
    const sample = ({ key, value }: StoredRecord): boolean => {
      sampled += key.length + value.length;
      return ++samples < SAMPLES_A_PARTITION;
    };
    if (keys > 0) yield* wait((done) => replica.scan(partition, 0n, HASH_MAX, sample, done));
    weights.push({ partition, keys, bytes: samples === 0 ? 0 : Math.round((sampled / samples) * keys) });
  }
  return weights;
}
