/**
 * A session reads its own writes and never less than it has seen before (Terry et al., 1994), with any quorums and through any members.
 * The checker uses only the clients' history, not the sessions' own version vectors.
 */
import type { Excuse } from "../excuses.js";
import type { Operation } from "../history.js";
import { describe, ifRunTwice, mayHaveDeleted, shown, type Bench, type Checker } from "./checker.js";
import { mustExist } from "./expiry.js";
import { Losses } from "./losses.js";
import { stands } from "./lost-writes.js";

/** Faults that may destroy writes that were not yet durable. A read may have shown such a write before. */
const TAKING: ReadonlySet<string> = new Set([
  "power",
  "kill",
  "wipe",
  "damage",
  "damage-fact",
  "fail-flush",
  "disk-full",
]);

export function sessions(bench: Bench): Checker {
  const losses = new Losses();
  const takenAtMs: number[] = [];
  return {
    event: (event) => {
      losses.event(event, bench.world.nowMs);
      const isTaking = event.kind === "fault" && TAKING.has(event.fault);
      if (isTaking || event.kind === "fatal" || event.kind === "thrown") takenAtMs.push(bench.world.nowMs);
    },
    end: () => {
      for (const operations of bench.history.keys.values()) {
        const reads = operations.filter(
          ({ kind, session, outcome }) => session && kind === "get" && outcome === "done",
        );
        for (const read of reads) new SessionReadCheck(bench, losses, takenAtMs, operations, read).check();
      }
    },
  };
}

/** Checks one read of a session against everything that the session did before. */
class SessionReadCheck {
  constructor(
    readonly bench: Bench,
    readonly losses: Losses,
    readonly takenAtMs: readonly number[],
    readonly operations: readonly Operation[],
    readonly read: Operation,
  ) {}

  check(): void {
    const { operations, read } = this;
    for (const earlier of operations) {
      const isMine = earlier.client === read.client && earlier.outcome === "done" && earlier.endMs < read.startMs;
      if (!isMine) continue;
      if (earlier.kind === "get") this.#checkShown(earlier);
      else this.#checkWrite(earlier, "read-your-writes");
    }
  }

  #checkShown(earlier: Operation): void {
    for (const { tag, stamp } of earlier.returned) {
      const writer = this.bench.history.writerOf(tag);
      if (writer !== undefined) this.#checkWrite(writer, "monotonic-reads", stamp);
    }
  }

  /** The session has made this write or has been shown it. */
  #checkWrite(write: Operation, invariant: string, stamp = write.version?.stamp): void {
    const { bench, read, losses } = this;
    const excuse = losses.excuse(write) || (!this.#isKept(write) && "unflushed-write-shown");
    if (write.kind === "put" && !stands(bench, write, read.returned, stamp)) this.#checkGone(write, invariant, excuse);
    for (const { tag, deleted } of read.returned) {
      const replaced = deleted ? undefined : bench.history.writerOf(tag);
      if (replaced === undefined || replaced === write || !bench.past.has(write, replaced)) continue;
      const what = `${describe(read)} shows ${tag}, which ${describe(write)} had replaced`;
      bench.report(invariant, what, excuse || ifRunTwice(bench, replaced));
    }
  }

  /** Whether the write must still exist: it was acknowledged before the read began, or no fault could have destroyed it before it was flushed. */
  #isKept(write: Operation): boolean {
    const { read, takenAtMs } = this;
    if (write.outcome === "done" && write.endMs < read.startMs) return true;
    return !takenAtMs.some((atMs) => atMs <= read.endMs);
  }

  /** The read lacks the write, so that must have been deleted or have expired. */
  #checkGone(write: Operation, invariant: string, excuse: Excuse): void {
    const { bench, operations, read } = this;
    const missed = bench.ends.find((time) => mustExist(bench, time, operations, write, read.endMs));
    if (missed === undefined) return;
    const isByOneClock = (each: Operation): boolean =>
      each.startMs <= read.endMs && Math.min(each.needed, read.needed) < 2 && mayHaveDeleted(bench, each, write);
    bench.report(
      invariant,
      `${describe(read)} returned ${shown(read)} and misses ${describe(write)}`,
      excuse || missed.excuse || (bench.ends.wasAClockWrong && operations.some(isByOneClock) && "lone-clock-trusted"),
    );
  }
}
