/** A list contains each key that exists the whole time exactly once, and no key that was deleted before it began (I22). */
import type { Excuse } from "../excuses.js";
import type { Listing, Operation } from "../history.js";
import {
  describe,
  endsSomething,
  ifFallbacksCounted,
  ifRunTwice,
  isByMajority,
  wasAttempted,
  type Bench,
  type Checker,
} from "./checker.js";
import { Losses } from "./losses.js";

export function lists(bench: Bench): Checker {
  const losses = new Losses();
  return {
    event: (event) => losses.event(event, bench.world.nowMs),
    end: () => {
      for (const listing of bench.history.listings)
        for (const operations of bench.history.keys.values()) check(bench, losses, listing, operations);
    },
  };
}

function check(bench: Bench, losses: Losses, listing: Listing, ofKey: readonly Operation[]): void {
  const { bucket, key } = ofKey[0] as Operation;
  if (bucket !== listing.bucket) return;
  const report = (what: string, excuse?: Excuse): void => {
    const when = `${listing.startMs.toFixed(1)}–${listing.endMs.toFixed(1)} ms`;
    bench.report("lists-are-exact", `the list of ${bucket} through ${listing.node}, ${when}, ${what}`, excuse);
  };
  const attempted = ofKey.filter((each) => wasAttempted(each) && each.startMs <= listing.endMs);
  const binding = attempted.filter(
    (each) => each.outcome === "done" && each.endMs < listing.startMs && isByMajority(each),
  );
  const ifMissed = (write: Operation): Excuse => ifFallbacksCounted(write) || losses.excuse(write);
  const times = listing.keys.filter((each) => each === key).length;
  if (!key.startsWith(listing.prefix)) return times > 0 ? report(`has ${key} under ${listing.prefix}`) : undefined;
  if (times > 1) report(`has ${key} ${times} times`);
  if (times === 0) {
    if (!attempted.some(endsSomething)) for (const put of binding) report(`misses ${describe(put)}`, ifMissed(put));
    return;
  }
  const puts = attempted.filter(({ kind }) => kind === "put");
  const endsAll = (each: Operation): boolean =>
    each.kind === "delete" && !each.lww && puts.every((put) => bench.past.has(each, put));
  for (const deleted of binding.filter(endsAll)) {
    const excuse = puts.reduce((first, put) => first || ifRunTwice(bench, put), ifMissed(deleted));
    report(`has ${key} after ${describe(deleted)}`, excuse);
  }
}
