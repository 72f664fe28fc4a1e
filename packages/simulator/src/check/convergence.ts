/** After everything has healed, all owners of a key answer and hold the same bytes. */
import { equalBytes } from "@kvorum/core";
import type { Bench, Checker } from "./checker.js";
import type { Holding } from "./finals.js";

export function convergence(bench: Bench): Checker {
  return {
    end: ({ keys, silent }) => {
      const ifUnrepaired = !bench.heals && "repair-off";
      for (const { owner, bucket, key, why } of silent) {
        const excuse = bench.lens.hasOneOwner(bucket, key) ? "sole-copy-damaged" : ifUnrepaired;
        bench.report("every-owner-answers", `${owner} on ${bucket}/${key}: ${why}`, excuse);
      }
      for (const { name, holdings } of keys) {
        const [first, ...others] = holdings;
        for (const [owner, holding] of others) {
          if (first === undefined || isSame(first[1], holding)) continue;
          const excuse = ifUnrepaired || (isGoing(first[1], holding) && "tombstone-being-reaped");
          bench.report("replicas-become-equal", `${name}: ${owner} holds another state than ${first[0]}`, excuse);
        }
      }
    },
  };
}

/** If a value expires between the two reads, the answers differ although the stored states are equal. */
function isSame(a: Holding, b: Holding): boolean {
  if (equalBytes(a.body, b.body)) return true;
  return a.stored !== undefined && b.stored !== undefined && equalBytes(a.stored, b.stored);
}

/** One owner holds nothing, and the other nothing that is alive. */
function isGoing(a: Holding, b: Holding): boolean {
  const isNothing = a.body.length === 0 || b.body.length === 0;
  return isNothing && [...a.versions, ...b.versions].every(({ deleted }) => deleted);
}
