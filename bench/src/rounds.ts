/**
 * Runs every point on each system in turn, for several rounds. The systems alternate because other load on the machine varies: then it affects all of
 * them alike, and the median removes the worst of it.
 */
import { ValueSource, Workload, type WorkloadName } from "../../packages/server/dist/cli/bench/workloads.js";
import type { BenchArguments } from "./arguments.js";
import { measureLoad, type Measured } from "./measure.js";
import { rows, stages, type RowName } from "./rows.js";
import type { System, SystemName } from "./systems/system.js";

export interface Point {
  readonly row: RowName;
  readonly workload: WorkloadName;
  /** The number of pending operations; with a rate, the largest allowed number. */
  readonly concurrency: number;
  /** Operations per second, for an open loop. */
  readonly rate?: number | undefined;
}

export interface Round extends Measured {
  readonly system: SystemName;
  readonly point: Point;
}

/** In an open loop, at most this many operations are pending. Further ones start later, but their latency counts from when they were due. */
const OPEN_IN_FLIGHT_MAX = 1_024;
/** Load before each round, in which the system before it comes to rest. */
const LEAD_IN_MS = 200;

export function pointsOf(args: BenchArguments): readonly Point[] {
  const at = (row: RowName, concurrency: number): Point => {
    const { workload, inFlightMax = Infinity } = rows[row];
    return { row, workload, concurrency: Math.min(concurrency, inFlightMax) };
  };
  return [
    ...args.concurrencies.flatMap((concurrency) => args.rows.map((row) => at(row, concurrency))),
    ...args.rates.map((rate) => ({ ...at("half", OPEN_IN_FLIGHT_MAX), rate })),
  ];
}

export async function* runRounds(systems: readonly System[], args: BenchArguments): AsyncGenerator<Round> {
  const stageOf = ({ row }: Point): number => Object.keys(stages).indexOf(rows[row].stage);
  const warm = new Set<string>();
  for (const point of pointsOf(args).toSorted((a, b) => stageOf(a) - stageOf(b))) {
    // All systems use the round's number as their seed, so that they get the same keys in the same order. Round 0 is the warm-up.
    for (let seed = 0; seed <= args.rounds; seed++) {
      for (const system of seed % 2 === 0 ? systems.toReversed() : systems) {
        const target = await system.prepare(point.row);
        // The null does the same beside many rows.
        const work = `${system.name} ${system.name.startsWith("null") ? point.workload : point.row}`;
        if (target === undefined || (seed === 0 && warm.has(work))) continue;
        warm.add(work);
        const warmupMs = args.warmupSeconds * 1000;
        const measured = await measureLoad(system.servers.pids, {
          target,
          concurrency: point.concurrency,
          rate: point.rate,
          workload: new Workload(point.workload, args.records, seed),
          values: new ValueSource(args.valueBytes, seed),
          warmupMs: Math.min(warmupMs, LEAD_IN_MS),
          durationMs: seed === 0 ? warmupMs : args.seconds * 1000,
        });
        if (seed > 0) yield { ...measured, system: system.name, point };
      }
    }
  }
}
