/** The figures of each event and caller, and their tables. */
import { Latencies } from "../../../packages/server/dist/cli/bench/latency.js";
import { markdown, type Cells } from "../output.js";
import { EVENTS, type EventName, type Turn } from "./events.js";
import type { Sample } from "./load.js";
import { isRead, KINDS, type Kind } from "./requests.js";

/** The latency that Dynamo's services promised for 99.9% of their requests (section 2.2 of the paper). */
export const LIMIT_MS = 300;

/** What one caller saw of one event. */
export interface Observed {
  readonly event: EventName;
  readonly caller: string;
  readonly turns: readonly (Turn & { readonly samples: readonly Sample[] })[];
}

/** The percentiles and `lateShare` follow the weights of the victims. The counts do not. */
export interface Figures {
  readonly requests: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  /** The share of the requests that took over `LIMIT_MS` or failed, from 0 to 1. */
  readonly lateShare: number;
  /** By their code, with the message of the first. */
  readonly failures: Readonly<Record<string, { readonly count: number; readonly message: string }>>;
}

export interface Line {
  readonly event: EventName;
  readonly caller: string;
  readonly all: Figures;
  readonly reads: Figures;
  readonly writes: Figures;
  readonly kinds: Readonly<Record<Kind, Figures>>;
  readonly turns: readonly (Partial<Turn["victim"]> & Figures & { faultSeconds: number; seconds: number })[];
}

export function isWithin({ startMs, endMs }: Turn, { dueMs }: Sample): boolean {
  return dueMs >= startMs && dueMs < endMs;
}

export function observe(callers: readonly string[], turns: readonly Turn[], samples: readonly Sample[]): Observed[] {
  return [...new Set(turns.map(({ event }) => event))].flatMap((event) =>
    callers.map((caller) => ({
      event,
      caller,
      turns: turns
        .filter((turn) => turn.event === event)
        .map((turn) => ({
          ...turn,
          samples: samples.filter((each) => each.caller === caller && isWithin(turn, each)),
        })),
    })),
  );
}

/** In the order of the events, so that the stores of one event stand together. */
export function linesOf(observed: readonly Observed[]): Line[] {
  return EVENTS.flatMap((name) => observed.filter(({ event }) => event === name)).map(({ event, caller, turns }) => {
    const kinds = KINDS.map((kind) => [kind, figuresOf(turns, (each) => each === kind)]);
    return {
      event,
      caller,
      all: figuresOf(turns),
      reads: figuresOf(turns, isRead),
      writes: figuresOf(turns, (kind) => !isRead(kind)),
      kinds: Object.fromEntries(kinds) as Line["kinds"],
      turns: turns.map((turn) => ({
        ...turn.victim,
        faultSeconds: (turn.overMs - turn.startMs) / 1_000,
        seconds: (turn.endMs - turn.startMs) / 1_000,
        ...figuresOf([turn]),
      })),
    };
  });
}

function figuresOf(turns: Observed["turns"], isCounted: (kind: Kind) => boolean = () => true): Figures {
  const latencies = new Latencies();
  const failures: Record<string, { count: number; message: string }> = {};
  let requests = 0;
  let late = 0;
  for (const { victim, samples } of turns) {
    const weight = victim?.weight ?? 1;
    for (const { ms, failure } of samples.filter(({ kind }) => isCounted(kind))) {
      requests++;
      for (let copy = 0; copy < weight; copy++) latencies.record(ms);
      if (ms > LIMIT_MS || failure !== undefined) late += weight;
      if (failure !== undefined) (failures[failure.code] ??= { count: 0, message: failure.message }).count++;
    }
  }
  const { count, p50Ms, p99Ms, p999Ms, maxMs } = latencies.summary();
  return { requests, p50Ms, p99Ms, p999Ms, maxMs, lateShare: late / (count || 1), failures };
}

export function eventTable(lines: readonly Line[]): string {
  return markdown(
    lines.map(({ event, caller, all, reads, writes }) => ({
      event,
      system: caller,
      requests: all.requests,
      "reads, p99": reads.p99Ms,
      "reads, p99.9": reads.p999Ms,
      "writes, p99": writes.p99Ms,
      "writes, p99.9": writes.p999Ms,
      ...worstCells(all),
    })),
  );
}

export function kindTable(lines: readonly Line[]): string {
  return markdown(
    lines.flatMap(({ event, caller, kinds }) =>
      Object.entries(kinds).map(([kind, figures]) => ({
        event,
        system: caller,
        kind,
        requests: figures.requests,
        median: figures.p50Ms,
        p99: figures.p99Ms,
        "p99.9": figures.p999Ms,
        ...worstCells(figures),
      })),
    ),
  );
}

function worstCells({ maxMs, lateShare, failures }: Figures): Cells {
  const failed = Object.entries(failures).map(([code, { count }]) => `${count.toLocaleString("en")} \`${code}\``);
  return {
    longest: maxMs,
    [`over ${LIMIT_MS} ms or failed, %`]: (100 * lateShare).toFixed(2),
    failed: failed.join(", ") || "none",
  };
}
