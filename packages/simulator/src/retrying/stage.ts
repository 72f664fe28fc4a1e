/** What the workloads of this folder are given, and what they provide. */
import type { Rng } from "@kvorum/core";
import type { Report } from "../excuses.js";
import type { Company } from "../workload/company.js";
import type { SimulatedWorld } from "../world/simulated-world.js";
import type { World } from "../world/world.js";

export interface Stage extends Pick<Company, "lens" | "taken"> {
  readonly world: SimulatedWorld;
  readonly report: Report;
  /** Adds a line to the run's story and digest. */
  readonly tell: (text: string) => void;
}

export interface RetryingWorkload {
  /** Before the faults. */
  prepare(): Promise<void>;
  /** Several clients call this again and again, each with its number from 0. */
  step(rng: Rng, client: number): Promise<unknown>;
  /** Runs once, early among the faults. */
  beside?(rng: Rng): Promise<unknown>;
  /** After the steps and the healing: retries old writes, and reads what has become of them. */
  judge(rng: Rng): Promise<void>;
  readonly acknowledged: number;
}

/** A request has failed although nothing is broken. It ends the workload. */
export class Unanswered extends Error {}

const LOOK_MS = 1_000;
/** Longer than the longest pause between two attempts to deliver a hint. */
const PATIENCE_MS = 90_000;

export function sleep(world: World, ms: number): Promise<void> {
  return new Promise((resolve) => world.after(ms, resolve));
}

/** Looks until nothing is wrong, for what members mend in the background. Returns what stays wrong. */
export async function lasting<T>(world: World, look: () => Promise<T[]>): Promise<T[]> {
  for (const endMs = world.nowMs + PATIENCE_MS; ; await sleep(world, LOOK_MS)) {
    const wrong = await look();
    if (wrong.length === 0 || world.nowMs > endMs) return wrong;
  }
}

/** The oldest few, which most writes have followed, and a few of the rest. */
export function someOld<T>(rng: Rng, writes: readonly T[], each = 4): T[] {
  return [...writes.slice(0, each), ...rng.shuffle(writes.slice(each)).slice(0, each)];
}

/** Only damage, a lost disk or a small budget may cost receipts. A restart or a ring change may not. */
export function mayHaveLostReceipts({ faults, shape }: SimulatedWorld): boolean {
  return (
    shape.journalBytesMax !== undefined ||
    ["wipe", "damage", "damage-fact", "rot-journal", "torn"].some((fault) => faults.has(fault))
  );
}

/** A journal that has reported a full disk may refuse a retry. That is no excuse for a write that takes effect twice. */
export function mayRefuseRetries(world: SimulatedWorld): boolean {
  return mayHaveLostReceipts(world) || world.faults.has("journal-full");
}
