/** With R + W > N, a read misses no operation that had ended before it began, and shows nothing that such an operation had replaced. */
import type { Excuse } from "../excuses.js";
import type { Operation } from "../history.js";
import {
  describe,
  ifFallbacksCounted,
  ifRunTwice,
  isByMajority,
  overlap,
  shown,
  type Bench,
  type Checker,
} from "./checker.js";
import { mustExist } from "./expiry.js";
import { Losses } from "./losses.js";
import { stands } from "./lost-writes.js";

export function staleReads(bench: Bench): Checker {
  const losses = new Losses();
  return {
    event: (event) => losses.event(event, bench.world.nowMs),
    end: () => {
      for (const operations of bench.history.keys.values()) {
        for (const read of operations)
          if (read.kind === "get" && read.outcome === "done") check(bench, losses, operations, read);
      }
    },
  };
}

function check(bench: Bench, losses: Losses, operations: readonly Operation[], read: Operation): void {
  for (const earlier of operations) {
    if (earlier.startMs > read.startMs) break;
    const isBefore = earlier.kind !== "get" && earlier.outcome === "done" && earlier.endMs < read.startMs;
    // Majorities must meet however the number of owners has changed between the two.
    const meet = (isByMajority(earlier) && isByMajority(read)) || overlap(bench, read, earlier.needed, read.needed);
    if (!isBefore || !meet) continue;
    const excuse = ifFallbacksCounted(earlier, read) || losses.excuse(earlier);
    if (earlier.kind === "put") checkSeen(bench, operations, read, earlier, excuse);
    checkReplaced(bench, read, earlier, excuse);
  }
}

function checkSeen(
  bench: Bench,
  operations: readonly Operation[],
  read: Operation,
  write: Operation,
  excuse: Excuse,
): void {
  if (stands(bench, write, read.returned)) return;
  const missed = bench.ends.find((time) => mustExist(bench, time, operations, write, read.endMs));
  if (missed === undefined) return;
  const what = `${describe(read)} returned ${shown(read)} and misses ${describe(write)}`;
  bench.report("no-stale-read", what, excuse || missed.excuse);
}

function checkReplaced(bench: Bench, read: Operation, by: Operation, excuse: Excuse): void {
  for (const { tag, deleted } of read.returned) {
    const writer = deleted ? undefined : bench.history.writerOf(tag);
    if (writer === undefined || writer === by || !bench.past.has(by, writer)) continue;
    const what = `${describe(read)} shows ${tag}, which ${describe(by)} had replaced`;
    bench.report("no-stale-read", what, excuse || ifRunTwice(bench, writer));
  }
}
