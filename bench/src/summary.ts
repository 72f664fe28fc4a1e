/** Evaluates the rounds: medians, each system's share of the null Dynamo's speed, and the goals. */
import type { BenchArguments } from "./arguments.js";
import { failuresOf, IN_FLIGHT, shareOf, slowest, throughputOf } from "./measure.js";
import { median } from "./median.js";
import type { Ratio } from "./ratio.js";
import { pointsOf, type Point, type Round } from "./rounds.js";
import { rows } from "./rows.js";
import type { SystemName } from "./systems/system.js";

/** The medians of all rounds. */
export interface Line extends Point {
  readonly system: SystemName;
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly serverMicrosPerOp: number | null;
  readonly clientMicrosPerOp: number | null;
  /** Failed operations in all rounds. */
  readonly errors: number;
  /** The rate as a share of the durable null's at the same point. Null if that was not run, and in an open loop. */
  readonly ofNull: Ratio | null;
}

export interface Goal {
  readonly what: string;
  readonly wanted: number;
  readonly reached: number;
  readonly met: boolean;
}

export function linesOf(rounds: readonly Round[], args: BenchArguments): readonly Line[] {
  return pointsOf(args).flatMap((point) => {
    const here = rounds.filter((round) => isSame(round.point, point));
    const roundsOf = (system: string): readonly Round[] => here.filter((round) => round.system === system);
    return [...new Set(here.map(({ system }) => system))].map((system) => {
      const isCompared = point.rate === undefined && roundsOf("null").length > 0;
      const ofNull = isCompared ? shareOf(roundsOf(system), roundsOf("null")) : null;
      return { ...lineOf(point, system, roundsOf(system)), ofNull };
    });
  });
}

/** Goals are for Kvorum with 64 requests in flight. Only those whose row and null were run. */
export function goalsOf(lines: readonly Line[]): readonly Goal[] {
  return lines.flatMap((line) => {
    const theNull = lines.find((other) => other.system === "null" && isSame(other, line));
    if (!line.system.startsWith("kvorum") || line.concurrency !== IN_FLIGHT || theNull === undefined) return [];
    const isHttp = line.system === "kvorum-http";
    const { share, p99 } = isHttp ? { share: rows[line.row].httpShare, p99: undefined } : rows[line.row];
    const speed = line.ofNull?.mean ?? 0;
    const slowness = line.p99Ms / theNull.p99Ms;
    const goals: Goal[] = [];
    if (share !== undefined) {
      // A cluster that fails requests does not meet a speed goal.
      const met = speed >= share && line.errors === 0;
      goals.push({
        what: `${line.row}${isHttp ? " over HTTP" : ""}, relative to the baseline`,
        wanted: share,
        reached: speed,
        met,
      });
    }
    if (p99 !== undefined) {
      goals.push({
        what: `${line.row}, p99 relative to the baseline, at most`,
        wanted: p99,
        reached: slowness,
        met: speed > 0 && slowness <= p99,
      });
    }
    return goals;
  });
}

export function isSame(a: Point, b: Point): boolean {
  return a.row === b.row && a.concurrency === b.concurrency && a.rate === b.rate;
}

function lineOf(point: Point, system: SystemName, rounds: readonly Round[]): Omit<Line, "ofNull"> {
  const opsPerSecond = throughputOf(rounds);
  const known = (values: readonly (number | null)[]): number | null => {
    const told = values.filter((value) => value !== null);
    return told.length === 0 ? null : median(told);
  };
  return {
    ...point,
    system,
    opsPerSecond,
    p50Ms: median(rounds.map((round) => slowest(round, "p50Ms"))),
    p99Ms: median(rounds.map((round) => slowest(round, "p99Ms"))),
    p999Ms: median(rounds.map((round) => slowest(round, "p999Ms"))),
    serverMicrosPerOp: known(rounds.map((round) => round.serverMicrosPerOp)),
    clientMicrosPerOp: known(rounds.map((round) => round.clientMicrosPerOp)),
    errors: rounds.reduce((sum, round) => sum + failuresOf(round), 0),
  };
}

export function atLeast(what: string, reached: number, least: number): Goal {
  return { what, wanted: least, reached, met: reached >= least };
}
