/** Gives each caller a short load in turn, while all stores stay up, and keeps what each turn has cost. */
import { setTimeout as sleep } from "node:timers/promises";
import { exactCpuMicros } from "../cpu-time.js";
import type { Load, Sample } from "./load.js";
import type { Frames, Store } from "./store.js";

/** Before each turn, so that the store before it can finish what its load has left to do. */
const REST_MS = 50;

/** One caller of one store. */
export interface Contender {
  readonly title: string;
  readonly store: Store;
  readonly send: (load: Load) => Promise<Sample[]>;
}

export interface Cost {
  readonly cpuMicros: number;
  readonly frames: Frames | undefined;
}

export interface Turn extends Cost {
  readonly samples: readonly Sample[];
}

/** Returns the turns of each contender. Their order is reversed each time, so that none always follows the same one. */
export async function takeTurns(contenders: readonly Contender[], load: Load, count: number): Promise<Turn[][]> {
  const all = contenders.map((contender) => ({ contender, turns: [] as Turn[] }));
  for (let turn = 0; turn < count; turn++)
    for (const { contender, turns } of turn % 2 === 0 ? all : all.toReversed()) {
      await sleep(REST_MS);
      const [cost, samples] = await costOf(contender.store, () => contender.send(load));
      turns.push({ ...cost, samples });
    }
  return all.map(({ turns }) => turns);
}

export async function costOf<T>(store: Store, work: () => Promise<T>): Promise<[Cost, T]> {
  const framesBefore = await store.frames?.();
  const microsBefore = exactCpuMicros(store.pids);
  const result = await work();
  const cpuMicros = exactCpuMicros(store.pids) - microsBefore;
  const after = await store.frames?.();
  const frames = after &&
    framesBefore && { own: after.own - framesBefore.own, background: after.background - framesBefore.background };
  return [{ cpuMicros, frames }, result];
}

/** The requests that succeeded in each second of a load. */
export function rateOf(samples: readonly Sample[]): number {
  const endMs = samples.reduce((last, sample) => Math.max(last, sample.endMs), 0);
  return (1_000 * samples.filter(({ failure }) => failure === null).length) / endMs;
}
