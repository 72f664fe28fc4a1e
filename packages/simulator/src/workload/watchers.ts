/** The watchers of a random run: of a bucket, a prefix or a key. They change their member, and are away for seconds. */
import type { Company } from "./company.js";
import { Watcher } from "./watcher.js";

/** It must be back well before check/feed.ts stops waiting for it. */
const AWAY_MS_MAX = 20_000;

export function startWatchers(all: Company, count: number, buckets: readonly string[], activeMs: number): Watcher[] {
  const { world } = all;
  return Array.from({ length: count }, (_, at) => {
    const rng = world.rng(`watcher/${at}`);
    const bucket = buckets[at % buckets.length] as string;
    const keys = at < buckets.length ? {} : rng.pick([{ prefix: "hot" }, { prefix: "once" }, { key: "hot-1" }]);
    const watcher = new Watcher(all, `watcher${at + 1}`, { bucket, key: "", prefix: "", ...keys });
    const movesShare = rng.pick([0, 0.05, 0.5]);
    const awayShare = rng.pick([0, 0.02, 0.1]);
    watcher.place = rng.below(world.names.length);
    watcher.pauseMs = () => {
      if (rng.chance(movesShare)) watcher.place = rng.below(world.names.length);
      return rng.chance(awayShare) ? rng.float() * Math.min(activeMs, AWAY_MS_MAX) : rng.float() * 100;
    };
    world.after(rng.chance(0.5) ? 0 : (rng.float() * activeMs) / 2, () => watcher.resume());
    return watcher;
  });
}
