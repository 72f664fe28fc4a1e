/** The client library takes its time, its timers and the names of its writes from the system. During a run, they come from the world. */
import { webcrypto } from "node:crypto";
import { json } from "@kvorum/client";
import { realTime, sleep as machineSleep } from "@kvorum/client/internal";
import { Rng } from "@kvorum/core";
import { continuations } from "../retrying/retriers.js";
import { seeded } from "../retrying/seeded.js";
import type { LinkedWorld } from "../sites/linked-world.js";
import type { Routine } from "../workload/routines.js";
import type { Timeline } from "../world/timeline.js";
import { EPOCH_MS } from "../world/wall-clock.js";

/**
 * Runs the timeline until `work` has ended, and returns false if `limitMs` came first. It never lets the event loop turn, so
 * no other code of this thread meets the replaced globals.
 */
export function inVirtualTime(
  { timeline, seed, limitMs }: { timeline: Timeline; seed: number; limitMs: number },
  work: () => Promise<void>,
): Promise<boolean> {
  const rng = new Rng(seed).fork("names");
  const pauses = new Rng(seed).fork("pauses");
  // The JSON codec draws its mark for big numbers once in a process. Within a run, that would shift the keys of later transactions.
  void json({ bigint: true }).encode(0n);
  return seeded(seed, async () => {
    const timers = Object.entries({
      setTimeout: (run: () => void, delayMs: number) => ({ cancel: timeline.after(delayMs, run) }),
      setImmediate: (run: () => void) => void timeline.after(0, run),
      clearTimeout: (timer?: { cancel: () => void }) => timer?.cancel(),
      // The client's only interval keeps its process alive.
      setInterval: () => 0,
    });
    const replaced = [
      ...[globalThis, realTime].flatMap((owner) => timers.map(([name, value]) => replace(owner, name, value))),
      replace(globalThis.performance, "now", () => timeline.nowMs),
      replace(globalThis.Date, "now", () => Math.floor(EPOCH_MS + timeline.nowMs)),
      // Both clocks leap when a run begins, by an amount that would differ between its replays.
      replace(machineSleep, "sleptMs", () => 0),
      // The client draws some names only once in a process. If pauses came from the same source, a thread's first run would differ.
      replace(Math, "random", () => pauses.float()),
      replace(webcrypto, "getRandomValues", (bytes: Uint8Array) => bytes.map(() => rng.below(256))),
    ];
    try {
      let hasEnded = false;
      const working = work();
      const end = (): boolean => (hasEnded = true);
      void working.then(end, end);
      do await continuations();
      while (!hasEnded && timeline.step(limitMs));
      if (hasEnded) await working;
      return hasEnded;
    } finally {
      for (const restore of replaced) restore();
    }
  });
}

/** Within `inVirtualTime`: only the clients' date jumps, as after a laptop's sleep. */
export function advanceDate(byMs: number): void {
  const { now } = globalThis.Date;
  replace(globalThis.Date, "now", () => now() + byMs);
}

export function sleep(timeline: Timeline, forMs: number): Promise<void> {
  return new Promise((resolve) => timeline.after(forMs, resolve));
}

/** Resolves when the routine has ended. */
export function played(world: Pick<LinkedWorld, "begin">, routine: Routine): Promise<void> {
  function* ending(end: () => void): Routine {
    yield* routine;
    end();
  }
  return new Promise((resolve) => world.begin(ending(resolve)));
}

/** The returned function puts the old property back. */
export function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () => void (before ? Object.defineProperty(owner, name, before) : Reflect.deleteProperty(owner, name));
}
