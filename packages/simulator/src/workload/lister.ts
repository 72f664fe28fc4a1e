/** Lists a bucket's keys through one member, page by page, for check/lists.ts. */
import type { History } from "../history.js";
import type { SimulatedWorld } from "../world/simulated-world.js";

const PAGE_KEYS = 50;
const PAGE_MS = 1_000;
/** A list asks for every partition, so a run has only a few. */
const LISTS_MAX = 3;
const DELAY_MAX_MS = 300;

/** `done` receives whether the list has reached its end. It is not called if the member dies. */
export function listKeys(
  { world, history }: { readonly world: SimulatedWorld; readonly history: History },
  by: string,
  bucket: string,
  done: (isComplete: boolean) => void,
  prefix = "",
): void {
  const { node, process } = world.member(by);
  const startMs = world.nowMs;
  const keys: string[] = [];
  const page = (cursor?: string): void =>
    node?.listKeys(
      { bucket, prefix, limit: PAGE_KEYS, ...(cursor !== undefined && { cursor }) },
      PAGE_MS,
      (outcome) => {
        if (!outcome.ok) return done(false);
        keys.push(...outcome.value.keys);
        if (outcome.value.cursor !== null) return page(outcome.value.cursor);
        history.listings.push({ node: by, bucket, prefix, keys, startMs, endMs: world.nowMs });
        done(true);
      },
    );
  process?.run(() => page());
}

/** Lists through members that have just started or learned of a new ring: those may have missed changes of owners. */
export function listThroughLatecomers(world: SimulatedWorld, history: History, buckets: readonly string[]): () => void {
  const rng = world.rng("lister");
  let lists = buckets.length === 0 ? LISTS_MAX : 0;
  return world.on((event) => {
    if ((event.kind !== "up" && event.kind !== "ring") || lists >= LISTS_MAX || rng.below(3) > 0) return;
    lists++;
    const own = rng.fork(`prefix/${lists}`);
    const prefix = own.chance(0.5) ? history.operations.at(-1)?.key.slice(0, 1 + own.below(6)) : "";
    world.after(rng.below(DELAY_MAX_MS), () =>
      listKeys({ world, history }, event.node, rng.pick(buckets), () => {}, prefix),
    );
  });
}
