/** The ways in which a member can be slow although it is up, as plain data. */
import type { Lateness } from "./disk.js";
import type { Lag } from "./network.js";

export type Slowness =
  /** Its process stands still for `stillMs` of each `everyMs`. */
  | { readonly kind: "limp"; readonly stillMs: number; readonly everyMs: number }
  /** Its process needs this long for each message, timer and answer of its disk. */
  | { readonly kind: "crawl"; readonly taskMs: number }
  /** Its process stands still, and keeps its connections. */
  | { readonly kind: "hang" }
  | ({ readonly kind: "late-disk" } & Lateness)
  /** All its lines, to members and to clients. */
  | ({ readonly kind: "slow-lines" } & Lag);

/** Its name in stories and for `--fault`, such as `limp:500/600` or `lines-in:100`. */
export function describeSlowness(slowness: Slowness): string {
  switch (slowness.kind) {
    case "limp":
      return `limp:${slowness.stillMs}/${slowness.everyMs}`;
    case "crawl":
      return `crawl:${slowness.taskMs}`;
    case "hang":
      return "hang";
    case "late-disk": {
      const { flushMs, readMs } = slowness;
      return readMs === 0 ? `flushes:${flushMs}` : flushMs === 0 ? `reads:${readMs}` : `disk:${flushMs}`;
    }
    case "slow-lines": {
      const { inMs, outMs } = slowness;
      return outMs === 0 ? `lines-in:${inMs}` : inMs === 0 ? `lines-out:${outMs}` : `lines:${inMs}`;
    }
  }
}

const LAGS_MS = [100, 400, 2_000];
const LATENESSES_MS = [100, 400, 2_000];

/** What runs draw from: first a row, so that the rows are equally frequent, and then one of its strengths. */
export const slownesses: readonly (readonly Slowness[])[] = [
  [{ kind: "limp", stillMs: 500, everyMs: 600 }],
  [{ kind: "hang" }],
  LAGS_MS.map((ms) => ({ kind: "slow-lines", inMs: ms, outMs: ms })),
  LATENESSES_MS.map((ms) => ({ kind: "late-disk", flushMs: ms, readMs: 0 })),
  [5, 20, 80].map((taskMs) => ({ kind: "crawl", taskMs })),
  [
    { kind: "limp", stillMs: 200, everyMs: 250 },
    { kind: "limp", stillMs: 100, everyMs: 200 },
  ],
  LAGS_MS.map((ms) => ({ kind: "slow-lines", inMs: ms, outMs: 0 })),
  LATENESSES_MS.flatMap((ms) => [0, ms].map((flushMs) => ({ kind: "late-disk", flushMs, readMs: ms }) as const)),
  [
    { kind: "limp", stillMs: 400, everyMs: 800 },
    { kind: "limp", stillMs: 900, everyMs: 1_000 },
  ],
  LAGS_MS.map((ms) => ({ kind: "slow-lines", inMs: 0, outMs: ms })),
];
