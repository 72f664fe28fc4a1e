/** The result of a run: plain data, the same for the same seed on every machine. */
import type { RunConfig } from "./config.js";

export interface Violation {
  /** The invariant's stable name, as its checker reports it. */
  readonly invariant: string;
  /** For people: the key, the operations and the members. */
  readonly what: string;
}

/** The requests of one run of `--slow` that have the same kind, entrance and verdict. */
export interface LatencyCount {
  /** What they have violated; undefined if they were answered in time. */
  readonly invariant: string | undefined;
  readonly kind: string;
  readonly entrance: string;
  readonly fault: string;
  readonly nodes: number;
  readonly rate: number;
  readonly count: number;
  readonly worst: { readonly number: number; readonly tookMs: number; readonly what: string };
}

export interface RunResult extends RunSummary {
  readonly config: RunConfig;
}

export interface RunSummary {
  readonly seed: number;
  /** The number of events. */
  readonly steps: number;
  readonly virtualMs: number;
  /** The number of acknowledged writes. */
  readonly acknowledged: number;
  /** The number of writes whose outcome is unknown. */
  readonly unknown: number;
  /** How often each kind of fault had an effect. */
  readonly faults: Readonly<Record<string, number>>;
  /** How often each rare path was taken. */
  readonly sometimes: Readonly<Record<string, number>>;
  /** How often each excuse of the checkers applied. */
  readonly excused: Readonly<Record<string, number>>;
  readonly violations: readonly Violation[];
  readonly latencies?: readonly LatencyCount[];
  /** A hash over every event, 16 hex digits. */
  readonly digest: string;
}
