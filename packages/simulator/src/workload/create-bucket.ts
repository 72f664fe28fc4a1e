/** Creates a bucket whose keys are of another kind than plain ones. */
import type { BucketChange } from "@kvorum/core";
import type { World } from "../world/world.js";

const CREATE_MS = 60_000;
const ASK_AGAIN_MS = 200;

/** Lets time pass until all members know the bucket. Returns false if they do not. */
export function createBucket(world: World, bucket: string, change: BucketChange): boolean {
  const nodes = world.standing.flatMap((name) => world.node(name) ?? []);
  let isAsked = false;
  let isCreated = false;
  const ask = (): boolean => {
    if (isAsked) return isCreated;
    isAsked = true;
    nodes[0]?.setBucketConfig(bucket, change, ({ ok }) => {
      isCreated = ok;
      if (!ok) world.after(ASK_AGAIN_MS, () => (isAsked = false));
    });
    return isCreated;
  };
  return world.until(ask, CREATE_MS);
}
