/** Named writes of a few keys: two counters, a document that grows, and one that is overwritten. */
import { createBucket } from "../../workload/create-bucket.js";
import { PATCHED as bucket, TOTALS } from "../../world/world.js";
import { type RetryingWorkload, type Stage, Unanswered } from "../stage.js";
import { Counter, RULES } from "./counter.js";
import { Fields } from "./fields.js";
import { NamedWrites } from "./named-writes.js";
import { Overwriter } from "./overwriter.js";

/** More increments than a register's state names, and than an available counter keeps receipts of. */
const BURSTS = { consistent: 140, available: 700 };

/** `isLax`: one copy is enough for a patch, so both sides of a split go on. */
export function keys(stage: Stage, isLax: boolean): RetryingWorkload {
  const { world } = stage;
  const drawn = world.rng("retrier/keys");
  const burst = drawn.pick(["available", "consistent", "consistent", "consistent", "none"] as const);
  // Known gap: a counter that drops receipts does not wait for a fallback that is down.
  const manner = isLax && { quorum: drawn.pick(["one", "one", "quorum"] as const), sloppy: burst !== "available" };
  const writes = new NamedWrites(stage);
  const counters = {
    available: new Counter(writes, { bucket, key: "count", ...manner }),
    consistent: new Counter(writes, { bucket: TOTALS, key: "count" }),
  };
  const shared = [counters.available, counters.consistent, new Fields(writes, { bucket, key: "fields", ...manner })];
  const overwriter = new Overwriter(writes, { bucket, key: "overwritten" });
  return {
    get acknowledged() {
      return writes.all.filter(({ outcome }) => outcome === "done").length;
    },
    async prepare() {
      if (!createBucket(world, bucket, { merge: RULES }) || !createBucket(world, TOTALS, { consistency: "consistent" }))
        throw new Unanswered("the buckets could not be created");
    },
    step: (rng, client) => (client === 0 ? overwriter : rng.pick([counters.available, ...shared])).step(rng),
    beside: async (rng) => burst !== "none" && counters[burst].burst(rng, BURSTS[burst]),
    async judge(rng) {
      await Promise.all([overwriter, ...shared].map((each) => each.judge(rng)));
    },
  };
}
