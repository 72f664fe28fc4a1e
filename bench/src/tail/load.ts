/** An open loop without a fixed end, which keeps the time of every request. `runLoad` keeps only histograms, which cannot be plotted over time. */
import { setTimeout as sleep } from "node:timers/promises";
import { Failed, KINDS, type Kind, type Requests } from "./requests.js";

/** Some clients have no timeout. Their requests count as `unanswered` after this time. */
export const PATIENCE_MS = 30_000;

export interface Sample {
  readonly caller: string;
  readonly kind: Kind;
  /** When the request was scheduled, by `performance.now()`. */
  readonly dueMs: number;
  /** From then until its response or its failure. */
  readonly ms: number;
  readonly failure: { readonly code: string; readonly message: string } | undefined;
}

export interface Load {
  /** Resolves when the requests that were sent so far have ended. */
  drained(): Promise<unknown>;
  /** Stops sending, and gives all samples when their requests have ended. */
  end(): Promise<Sample[]>;
}

/** Sends `rate` requests a second, which the callers and the kinds share equally. */
export function startLoad(callers: ReadonlyMap<string, Requests>, rate: number): Load {
  const cycle = KINDS.flatMap((kind) => [...callers].map(([caller, requests]) => ({ caller, kind, requests })));
  const samples: Promise<Sample>[] = [];
  const startMs = performance.now();
  let endMs = Infinity;
  const schedule = async (): Promise<void> => {
    for (let dueMs = startMs; dueMs < endMs; dueMs = startMs + (samples.length * 1_000) / rate) {
      const earlyMs = dueMs - performance.now();
      if (earlyMs > 0) await sleep(Math.ceil(earlyMs));
      const { caller, kind, requests } = cycle[samples.length % cycle.length] as (typeof cycle)[number];
      samples.push(measure(caller, kind, dueMs, requests[kind]));
    }
  };
  const scheduled = schedule();
  return {
    drained: () => Promise.all(samples.slice(-Math.ceil((rate * PATIENCE_MS) / 1_000))),
    async end() {
      endMs = performance.now();
      await scheduled;
      return Promise.all(samples);
    },
  };
}

async function measure(caller: string, kind: Kind, dueMs: number, send: () => Promise<unknown>): Promise<Sample> {
  // A timer can fire a little early.
  const fromMs = Math.min(dueMs, performance.now());
  let timer: NodeJS.Timeout | undefined;
  let failure: Sample["failure"];
  try {
    await new Promise((resolve, reject) => {
      timer = setTimeout(() => reject(new Failed("unanswered")), PATIENCE_MS);
      send().then(resolve, reject);
    });
  } catch (error) {
    failure = { code: codeOf(error as Error), message: (error as Error).message };
  }
  clearTimeout(timer);
  return { caller, kind, dueMs, ms: performance.now() - fromMs, failure };
}

/** MongoDB's errors have a `codeName`, and those of etcd's client only a class. */
export function codeOf(error: Error & { readonly code?: unknown; readonly codeName?: string }): string {
  return error.codeName ?? (typeof error.code === "string" ? error.code : error.constructor.name);
}
