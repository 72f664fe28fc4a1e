/** C3, C4: no replaced value returns, and no two versions are siblings if one writer had seen the other version. */
import type { Operation, Returned } from "../history.js";
import { describe, majorityOf, mayBeTwice, overlap, type Bench, type Checker } from "./checker.js";
import type { FinalKey } from "./finals.js";

export function resurrections(bench: Bench): Checker {
  return {
    end: ({ keys }) => {
      for (const key of keys) {
        const values = key.union.filter(({ deleted }) => !deleted);
        for (const value of values) checkReplaced(bench, key, value);
        for (const [owner, { versions }] of key.holdings) {
          const judged = versions.filter((version) => !isUnrepairedSecondDot(bench, key, version));
          checkPairs(bench, owner, judged);
        }
      }
    },
  };
}

function checkReplaced(bench: Bench, key: FinalKey, { tag }: Returned): void {
  const writer = bench.history.writerOf(tag);
  if (writer === undefined) return;
  // With last-write-wins only stamps decide: the second version of a repeated write may be newer than a write that had
  // seen the first one.
  if (writer.lww && mayBeTwice(bench, writer)) return;
  const by = key.operations.find((operation) => operation.outcome === "done" && replaced(bench, operation, writer));
  if (by === undefined) return;
  bench.report(
    "nothing-replaced-comes-back",
    `${describe(writer)} stands at the end, and ${describe(by)} had replaced it`,
  );
}

function replaced(bench: Bench, by: Operation, write: Operation): boolean {
  if (by === write || by.kind === "get") return false;
  if (bench.past.has(by, write)) return true;
  // A delete without a context first reads a majority. So it has seen every successful earlier write whose replicas
  // overlap that majority. This is not certain if fallbacks answered, or if the value may have expired by the
  // coordinator's clock.
  if (
    !by.isBlindDelete ||
    by.sloppy ||
    write.ttlSeconds !== undefined ||
    write.fallbacks > 0 ||
    write.outcome !== "done" ||
    write.endMs >= by.startMs ||
    by.lww
  )
    return false;
  return overlap(bench, write, write.needed, majorityOf(bench, write));
}

/**
 * A repeated write may have another dot than the one that its client was told. Without repair, an owner may never learn
 * that the two are one write. It is enough then that the states of all owners together have replaced it.
 */
function isUnrepairedSecondDot(bench: Bench, key: FinalKey, { tag, dot }: Returned): boolean {
  const told = bench.history.writerOf(tag)?.version?.dot ?? dot;
  return !bench.heals && told !== dot && !key.union.some((each) => each.tag === tag);
}

function checkPairs(bench: Bench, owner: string, versions: readonly Returned[]): void {
  const writers = versions.map(({ tag }) => bench.history.writerOf(tag)).filter((each) => each !== undefined);
  for (const later of writers) {
    for (const earlier of writers) {
      if (later === earlier || !bench.past.has(later, earlier)) continue;
      const what = `${owner} holds side by side ${describe(earlier)} and ${describe(later)}, which had seen it`;
      bench.report("no-false-sibling", what);
    }
  }
}
