/** C3, C4: no replaced value returns, and no two versions are siblings if one writer had seen the other version. */
import type { Excuse } from "../excuses.js";
import type { Operation, Returned } from "../history.js";
import { describe, ifFallbacksCounted, ifRunTwice, majorityOf, overlap, type Bench, type Checker } from "./checker.js";
import type { FinalKey } from "./finals.js";

export function resurrections(bench: Bench): Checker {
  return {
    end: ({ keys }) => {
      for (const key of keys) {
        const values = key.union.filter(({ deleted }) => !deleted);
        for (const value of values) checkReplaced(bench, key, value);
        for (const [owner, { versions }] of key.holdings) checkPairs(bench, key, owner, versions);
      }
    },
  };
}

function checkReplaced(bench: Bench, key: FinalKey, { tag }: Returned): void {
  const writer = bench.history.writerOf(tag);
  if (writer === undefined) return;
  const replacing = key.operations.flatMap((by) => {
    const excuse = by.outcome === "done" ? replaced(bench, by, writer) : undefined;
    return excuse === undefined ? [] : { by, excuse };
  });
  const first = replacing.find(({ excuse }) => excuse === false) ?? replacing[0];
  if (first === undefined) return;
  bench.report(
    "nothing-replaced-comes-back",
    `${describe(writer)} stands at the end, and ${describe(first.by)} had replaced it`,
    // With last-write-wins only stamps decide: the second version of a repeated write may be newer than a write that had
    // seen the first one.
    first.excuse || (writer.lww && ifRunTwice(bench, writer)),
  );
}

/** Undefined if `by` was not to replace the write. Otherwise the excuse that it has for missing it. */
function replaced(bench: Bench, by: Operation, write: Operation): Excuse | undefined {
  if (by === write || by.kind === "get") return undefined;
  if (bench.past.has(by, write)) return false;
  // A delete without a context first reads a majority. So it has seen every successful earlier write whose replicas
  // overlap that majority, unless the value has expired by the coordinator's clock.
  if (!by.isBlindDelete || by.lww || write.outcome !== "done" || write.endMs >= by.startMs) return undefined;
  if (!overlap(bench, write, write.needed, majorityOf(bench, write))) return undefined;
  const alive = bench.ends.find((time) => !time.mayBeOver(write, by.endMs));
  return alive && ((by.sloppy && "sloppy-quorum") || ifFallbacksCounted(write) || alive.excuse);
}

/**
 * A repeated write may have another dot than the one that its client was told. Without repair, an owner may never learn
 * that the two are one write. It is enough then that the states of all owners together have replaced it.
 */
function isUnrepairedSecondDot(bench: Bench, key: FinalKey, { tag, dot }: Returned): boolean {
  const told = bench.history.writerOf(tag)?.version?.dot ?? dot;
  return !bench.heals && told !== dot && !key.union.some((each) => each.tag === tag);
}

function checkPairs(bench: Bench, key: FinalKey, owner: string, versions: readonly Returned[]): void {
  const written = versions.flatMap((version) => {
    const writer = bench.history.writerOf(version.tag);
    return writer === undefined ? [] : [[writer, isUnrepairedSecondDot(bench, key, version)] as const];
  });
  for (const [later, isLaterSecond] of written) {
    for (const [earlier, isEarlierSecond] of written) {
      if (later === earlier || !bench.past.has(later, earlier)) continue;
      const what = `${owner} holds side by side ${describe(earlier)} and ${describe(later)}, which had seen it`;
      bench.report("no-false-sibling", what, (isLaterSecond || isEarlierSecond) && "put-with-two-dots");
    }
  }
}
