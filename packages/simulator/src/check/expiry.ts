/**
 * No read shows an expired value, also if members were down when it expired and were repaired later, and no lock is
 * replaced before it has expired (known disasters 20 and 37).
 */
import { nameOf, type Operation } from "../history.js";
import {
  describe,
  ifFallbacksCounted,
  majorityOf,
  mayHaveDeleted,
  overlap,
  type Bench,
  type Checker,
} from "./checker.js";
import type { Expiry } from "./consistent/linearizable.js";
import { Losses } from "./losses.js";

export function expiry(bench: Bench): Checker {
  const losses = new Losses();
  return {
    event: (event) => losses.event(event, bench.world.nowMs),
    attempt: ({ reply, node, operation }) => {
      if (reply?.kind !== "failed" || reply.failure.code !== "clock-skew") return;
      const what = `${node} refused ${describe(operation)}: ${reply.failure.detail}`;
      bench.report("right-clocks-refuse-nothing", what, !bench.ends.areClocksRight && "clock-in-doubt");
    },
    end: () => {
      for (const operation of bench.history.operations) {
        markEnded(bench, operation);
        checkShown(bench, operation);
        if (operation.ifAbsent && operation.outcome === "done") checkFree(bench, losses, operation);
      }
    },
  };
}

function checkShown(bench: Bench, read: Operation): void {
  for (const { tag, deleted } of read.returned) {
    const write = deleted ? undefined : bench.history.writerOf(tag);
    const late = write && bench.ends.find((time) => time.isOver(write, read.startMs) && describe(write));
    if (late) bench.report("no-expired-value-shown", `${describe(read)} shows ${tag} of ${late.found}`, late.excuse);
  }
}

/**
 * A write with `If-None-Match: *` succeeded, so every value that was acknowledged before must have expired or been
 * removed.
 */
function checkFree(bench: Bench, losses: Losses, created: Operation): void {
  const operations = bench.history.keys.get(nameOf(created)) ?? [];
  for (const held of operations) {
    const isBefore = held.kind === "put" && held.outcome === "done" && held.endMs < created.startMs;
    if (!isBefore || !overlap(bench, held, held.needed, majorityOf(bench, held))) continue;
    const others = operations.filter((each) => each !== created);
    const early = bench.ends.find((time) => mustExist(bench, time, others, held, created.endMs));
    if (early === undefined) continue;
    bench.report(
      "no-held-lock-is-replaced",
      `${describe(created)} was to create the key, and ${describe(held)} stood`,
      early.excuse || (created.sloppy && "sloppy-quorum") || ifFallbacksCounted(held) || losses.excuse(held),
    );
  }
}

/** Whether none of the key's `operations` can have removed the write by `atMs`, as a delete or by expiring. */
export function mustExist(
  bench: Bench,
  time: Expiry,
  operations: readonly Operation[],
  write: Operation,
  atMs: number,
): boolean {
  return !operations.some(
    (each) =>
      each.startMs <= atMs &&
      mayHaveDeleted(bench, each, write) &&
      (each.kind === "delete" || time.mayBeOver(each, atMs)),
  );
}

/** Marks the rare path in which a read found nothing because the value had expired. */
function markEnded(bench: Bench, read: Operation): void {
  if (read.kind !== "get" || read.outcome !== "done" || read.returned.length > 0) return;
  const operations = bench.history.keys.get(nameOf(read)) ?? [];
  const hasEnded = operations.some(
    ({ ttlSeconds, outcome, endMs }) =>
      ttlSeconds !== undefined && outcome === "done" && endMs + ttlSeconds * 1_000 < read.startMs,
  );
  if (hasEnded) bench.mark("a value had ended when it was read");
}
