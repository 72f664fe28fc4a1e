/** Sends one kind of request, on a fixed schedule or in a closed loop, and keeps the times of each. caller.py does the same in Python. */
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { withDeadline } from "../child.js";
import { codeOf, PATIENCE_MS } from "../tail/load.js";

/** A caller that has fallen behind its schedule reads responses after this many requests. */
const BURST_MAX = 256;

export interface Phase {
  /** Requests a second. */
  readonly rate: number;
  readonly seconds: number;
}

/** Phases that follow each other without a pause, or a closed loop. */
export type Load = { readonly phases: readonly Phase[] } | { readonly inFlight: number; readonly seconds: number };

/** The times are in milliseconds since the load began. */
export interface Sample {
  readonly dueMs: number;
  readonly sentMs: number;
  endMs: number;
  /** The error's code and message. */
  failure: readonly [code: string, message: string] | null;
}

/** Resolves when all requests have ended, or have been left unanswered for {@link PATIENCE_MS}. */
export async function sendLoad(request: () => Promise<unknown>, load: Load): Promise<Sample[]> {
  const startMs = performance.now();
  const now = (): number => performance.now() - startMs;
  const samples: Sample[] = [];
  const send = async (dueMs: number): Promise<void> => {
    const sample: Sample = { dueMs, sentMs: now(), endMs: dueMs + PATIENCE_MS, failure: UNANSWERED };
    samples.push(sample);
    try {
      await request();
      sample.failure = null;
    } catch (error) {
      sample.failure = [codeOf(error as Error), (error as Error).message];
    }
    sample.endMs = now();
  };
  if ("inFlight" in load) {
    const caller = async (): Promise<void> => {
      do await send(now());
      while (now() < 1_000 * load.seconds);
    };
    await Promise.all(Array.from({ length: load.inFlight }, caller));
    return samples;
  }
  const open: Promise<void>[] = [];
  for (const dueMs of scheduleOf(load.phases)) {
    if (dueMs > now()) await sleep(Math.ceil(dueMs - now()));
    else if (open.length % BURST_MAX === 0) await nextTurn();
    open.push(send(dueMs));
  }
  await withDeadline(Promise.all(open), PATIENCE_MS, "requests are unanswered").catch(() => {});
  return samples;
}

const UNANSWERED = ["unanswered", "no response has arrived"] as const;

function* scheduleOf(phases: readonly Phase[]): Generator<number> {
  let fromMs = 0;
  for (const { rate, seconds } of phases) {
    for (let sent = 0; sent < rate * seconds; sent++) yield fromMs + (1_000 * sent) / rate;
    fromMs += 1_000 * seconds;
  }
}

/** NaN without values. */
export function percentile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)] ?? NaN;
}

/** Such as "timeout: 12, overloaded: 3", or "0". The first message goes to stderr, after `what`. */
export function failuresText(what: string, samples: readonly Sample[]): string {
  const failures = samples.flatMap(({ failure }) => (failure === null ? [] : [failure]));
  const counts = new Map<string, number>();
  for (const [code] of failures) counts.set(code, (counts.get(code) ?? 0) + 1);
  if (failures.length > 0) console.error(`${what}: the first failure was: ${failures[0]?.[1]}`);
  return [...counts].map(([code, count]) => `${code}: ${count}`).join(", ") || "0";
}
