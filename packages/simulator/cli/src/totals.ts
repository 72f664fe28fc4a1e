/** Sums up many runs: counts, violations, one digest, and whether the runs were hard enough to prove anything. */
import { createHash } from "node:crypto";
import { families, rarePaths } from "@kvorum/simulator";
import type { Played, RunResult, RunSummary } from "@kvorum/simulator";
import type { SeedsLatency } from "./latency-report.js";
import { ownWorlds } from "./own-worlds.js";

export interface FoundViolation {
  readonly seed: number;
  readonly invariant: string;
  readonly what: string;
  /** The command that replays the violation. */
  readonly replay: string;
}

export interface Applied {
  readonly times: number;
  readonly runs: number;
}

const SEEDS_FOR_PROOF = 200;
const ACKNOWLEDGED_MIN = 200;
/** After this many seeds every rare path should have been taken; if not, the runs have become too tame. */
const SEEDS_FOR_RARE_PATHS = 2_000;

export class Totals {
  seeds = 0;
  steps = 0;
  virtualMs = 0;
  acknowledged = 0;
  unknown = 0;
  readonly faults = new Map<string, number>();
  readonly sometimes = new Map<string, number>();
  /** By excuse: how often it applied, and in how many runs. A scenario is one run. */
  readonly excused = new Map<string, Applied>();
  readonly violations: FoundViolation[] = [];
  readonly latencies: SeedsLatency[] = [];
  /** Kinds of faults that at least one seed's configuration allowed. */
  readonly #enabled = new Set<string>();
  readonly #digest = createHash("sha256");

  constructor(
    readonly plant: string | undefined,
    /** The options that shaped the runs, which a replay needs too. */
    readonly options: readonly string[] = [],
  ) {}

  add(result: RunSummary & Partial<RunResult>): void {
    this.seeds++;
    this.steps += result.steps;
    this.virtualMs += result.virtualMs;
    this.acknowledged += result.acknowledged;
    this.unknown += result.unknown;
    addAll(this.faults, result.faults);
    addAll(this.sometimes, result.sometimes);
    this.#addExcused(Object.entries(result.excused));
    for (const family of result.config?.families ?? [])
      for (const kind of families[family].bites) this.#enabled.add(kind);
    const { seed } = result;
    const command = `npm run sim -- --seed ${seed}${this.#sized}${this.#planted}`;
    for (const { invariant, what } of result.violations)
      this.violations.push({ seed, invariant, what, replay: `${command} --trace` });
    for (const count of result.latencies ?? [])
      this.latencies.push({ ...count, seed, replay: `${command} --request ${count.worst.number}` });
    this.#digest.update(`${result.seed} ${result.digest} ${result.violations.length}\n`);
  }

  /** Adds the result of a directed scenario. It always tries the same seeds, so its name is enough to replay it. */
  addScenario(name: string, { seed, violations }: Played, excused: ReadonlyMap<string, number>): void {
    this.#addExcused(excused);
    for (const { invariant, what } of violations) {
      const replay = `npm run sim -- --scenario ${JSON.stringify(name)}${this.#planted}`;
      this.violations.push({ seed, invariant, what, replay });
    }
    this.#digest.update(`${name} ${violations.length}\n`);
  }

  #addExcused(ofRun: Iterable<[string, number]>): void {
    for (const [name, count] of ofRun) {
      const { times = 0, runs = 0 } = this.excused.get(name) ?? {};
      this.excused.set(name, { times: times + count, runs: runs + 1 });
    }
  }

  get #sized(): string {
    return this.options.map((option) => ` ${option}`).join("");
  }

  get #planted(): string {
    return this.plant === undefined ? "" : ` --plant ${this.plant}`;
  }

  /** 16 hex digits that depend on every event of every run. */
  get digest(): string {
    return this.#digest.copy().digest("hex").slice(0, 16);
  }

  /** Why these runs prove nothing: a fault without effect, or too few acknowledged writes. Always empty below 200 seeds. */
  get void(): string[] {
    if (this.seeds < SEEDS_FOR_PROOF) return [];
    const events = Object.entries(ownWorlds).find(([name]) => this.options.includes(`--${name}`))?.[1].events;
    if (events !== undefined)
      return events.flatMap((each) => (this.faults.has(each) || this.sometimes.has(each) ? [] : `never once: ${each}`));
    const reasons = [...this.#enabled].filter((kind) => !this.faults.has(kind)).map((kind) => `no ${kind} ever bit`);
    const each = this.acknowledged / this.seeds;
    if (each < ACKNOWLEDGED_MIN)
      reasons.push(`${each.toFixed(0)} acknowledged writes a seed, at least ${ACKNOWLEDGED_MIN} are wanted`);
    if (this.seeds >= SEEDS_FOR_RARE_PATHS && this.plant === undefined) {
      const missed = rarePaths.filter((path) => !this.sometimes.has(path));
      reasons.push(...missed.map((path) => `never once: ${path}`));
    }
    return reasons;
  }
}

function addAll(into: Map<string, number>, from: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(from)) into.set(name, (into.get(name) ?? 0) + count);
}
