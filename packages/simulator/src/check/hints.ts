/** When all members are back, every hint is handed over, and fallbacks keep no copies (known disasters 18 and 19). */
import { namesOf } from "@kvorum/core";
import type { Excuse } from "../excuses.js";
import type { Bench, Checker } from "./checker.js";
import type { FinalKey } from "./finals.js";

export function hints(bench: Bench): Checker {
  const { world } = bench;
  /** After a ring change, a former owner may still hold copies. */
  let hasRingChanged = false;
  let hasBegun = false;
  return {
    attempt: ({ reply, operation }) => {
      hasBegun = true;
      if (reply?.kind !== "got" && reply?.kind !== "put-done") return;
      if (reply.fallbacks === 0) return;
      bench.mark("a fallback counted");
      if (!operation.sloppy)
        bench.report("strict-counts-no-fallback", `an answer to ${operation.kind} of ${operation.key}`);
    },
    event: (event) => {
      if (event.kind === "ring" && hasBegun) hasRingChanged = true;
    },
    end: ({ keys }) => {
      for (const name of world.standing) {
        const stats = world.node(name)?.stats();
        if (world.node(name)?.settings.hints !== true || stats === undefined) continue;
        if (stats.hintsReplayed > 0) bench.mark("a hint was handed over");
        checkDrained(bench, name);
        const ifOwing = stats.hintsPending > 0 && "hint-of-damaged-record";
        checkLeftovers(bench, name, keys, hasRingChanged ? "former-owner-keeps-copy" : ifOwing);
      }
    },
  };
}

function checkDrained({ world, lens, report }: Bench, name: string): void {
  const queue = world.node(name)?.hints.queue;
  for (const { id, target } of queue?.targets.flatMap(({ instance }) => [...queue.for(instance)]) ?? []) {
    const { bucket, key } = namesOf(world.primitives, id);
    const excuse = lens.stored(name, bucket, key) === undefined && "hint-of-damaged-record";
    report("hints-drain", `${name} still owes ${bucket}/${key} to ${target.name}`, excuse);
  }
}

function checkLeftovers(bench: Bench, name: string, keys: readonly FinalKey[], excuse: Excuse): void {
  for (const { bucket, key, name: keyName } of keys) {
    if (bench.lens.owners(bucket, key).includes(name)) continue;
    if (bench.world.stored(name, bucket, key) === undefined) continue;
    bench.report(
      "nothing-is-left-on-fallbacks",
      `${name} holds ${keyName}, which it does not own, and has no hint to deliver it`,
      excuse,
    );
  }
}
