/** No acknowledged write is lost: not from all owners together, and not from a single one of them. */
import type { Operation, Returned } from "../history.js";
import {
  describe,
  ifFallbacksCounted,
  isByMajority,
  majorityOf,
  mayHaveDeleted,
  type Bench,
  type Checker,
} from "./checker.js";
import type { FinalKey } from "./finals.js";
import { Losses } from "./losses.js";

export function lostWrites(bench: Bench): Checker {
  const losses = new Losses();
  return {
    event: (event) => losses.event(event, bench.world.nowMs),
    end: ({ keys }) => {
      for (const key of keys) for (const write of key.operations) checkWrite(bench, losses, key, write);
    },
  };
}

function checkWrite(bench: Bench, losses: Losses, key: FinalKey, write: Operation): void {
  if (write.kind !== "put" || write.outcome !== "done") return;
  if (key.operations.some((operation) => mayHaveDeleted(bench, operation, write))) return;
  const excuse = losses.excuse(write);
  if (!stands(bench, write, key.union)) {
    bench.report("no-acknowledged-write-lost", `${describe(write)}: nothing that the owners hold covers it`, excuse);
    return;
  }
  const lacking = [...key.holdings].filter(([, held]) => !stands(bench, write, held.versions)).map(([owner]) => owner);
  for (const owner of lacking) {
    const what = `${describe(write)}: nothing that ${owner} holds covers it`;
    bench.report("no-replica-lacks-a-write", what, bench.heals ? excuse : "repair-off");
  }
  if (!bench.heals && isByMajority(write) && lacking.length >= majorityOf(bench, write)) {
    // Clients read few keys after the last change of the ring, so this asks what any later read could miss.
    const what = `${describe(write)}: ${lacking.join(" and ")} are a quorum, and lack it`;
    bench.report("no-stale-read", what, excuse || ifFallbacksCounted(write));
  }
}

/**
 * Whether the write is among the versions, or one of them had seen it, or (under last-write-wins) is newer. `ownStamp` is the stamp under which a
 * read has shown the write, if its own client was not told.
 */
export function stands(
  bench: Bench,
  write: Operation,
  versions: readonly Returned[],
  ownStamp = write.version?.stamp,
): boolean {
  return versions.some(({ tag, stamp }) => {
    const writer = bench.history.writerOf(tag);
    if (writer !== undefined && bench.past.mayCover(writer, write)) return true;
    // Two members may give two writes the same stamp. Then the dot decides, and either result is right.
    return write.lww && ownStamp !== undefined && stamp >= ownStamp;
  });
}
