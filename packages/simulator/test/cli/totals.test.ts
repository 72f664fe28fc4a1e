/** Totals of many runs: what they count, and when the runs prove nothing (known disaster 33). */
import { describe, expect, it } from "vitest";
import { excuses } from "../../src/excuses.js";
import { families } from "../../src/faults/all.js";
import type { RunResult } from "../../src/run/result.js";
import { drawScript } from "../../src/run/script.js";
import { rarePaths } from "../../src/sometimes.js";
import { jsonReport, textReport } from "../../cli/src/report.js";
import { Totals } from "../../cli/src/totals.js";

const { config } = drawScript(1);
const spent = { seconds: 2, cpuSeconds: 4, commit: "abc1234" };

function result(seed: number, about: Partial<RunResult> = {}): RunResult {
  const counts = { steps: 1_000, virtualMs: 10_000, acknowledged: 210, unknown: 3 };
  return {
    seed,
    config: { ...config, families: ["crash"] },
    ...counts,
    faults: { kill: 1, stop: 1 },
    sometimes: {},
    excused: {},
    violations: [],
    digest: `${seed}`,
    ...about,
  };
}

function totalsOf(count: number, about: Partial<RunResult> = {}, plant?: string): Totals {
  const totals = new Totals(plant);
  for (let seed = 1; seed <= count; seed++) totals.add(result(seed, about));
  return totals;
}

describe("200 seeds and more", () => {
  it("prove something if every enabled fault had an effect and enough writes were acknowledged", () => {
    expect(totalsOf(200).void).toEqual([]);
  });

  it("prove nothing if an enabled kind of fault never had an effect", () => {
    expect(totalsOf(200, { faults: { kill: 1 } }).void).toEqual(["no stop ever bit"]);
    const all = { ...config, families: Object.keys(families) as (keyof typeof families)[] };
    const bites = Object.values(families).flatMap((family) => family.bites);
    expect(totalsOf(200, { config: all, faults: {} }).void).toHaveLength(bites.length);
  });

  it("prove nothing with fewer than 200 acknowledged writes a seed", () => {
    expect(totalsOf(200, { acknowledged: 199 }).void).toEqual([
      "199 acknowledged writes a seed, at least 200 are wanted",
    ]);
  });

  it("are not judged when they are fewer than 200", () => {
    expect(totalsOf(199, { faults: {}, acknowledged: 0 }).void).toEqual([]);
  });
});

describe("a long run", () => {
  const taken = Object.fromEntries(rarePaths.map((path) => [path, 1]));

  it("fails when a rare path was never taken", () => {
    expect(totalsOf(2_000, { sometimes: taken }).void).toEqual([]);
    const { [rarePaths[0]]: _, ...others } = taken;
    expect(totalsOf(2_000, { sometimes: others }).void).toEqual([`never once: ${rarePaths[0]}`]);
  });

  it("does not require rare paths with a planted bug, which prevents too many of them", () => {
    expect(totalsOf(2_000, {}, "reused-dot").void).toEqual([]);
  });
});

describe("what is reported", () => {
  const violations = [{ invariant: "no-phantom", what: "a stranger" }];

  it("is a JSON document with counts, the digest, and the command that replays a violation", () => {
    const totals = totalsOf(3);
    totals.add(result(4, { violations }));
    const report = JSON.parse(jsonReport(totals, spent)) as Record<string, unknown>;
    expect(report).toMatchObject({
      seeds: 4,
      steps: 4_000,
      virtualSeconds: 40,
      acknowledged: 840,
      unknown: 12,
      faults: { kill: 4, stop: 4 },
      violations: [{ seed: 4, invariant: "no-phantom", replay: "npm run sim -- --seed 4 --trace" }],
      speed: { seconds: 2, seedsPerMinute: 120, eventsPerCpuSecond: 1_000, virtualPerRealSecond: 20 },
    });
    expect(report["digest"]).toMatch(/^[0-9a-f]{16}$/);
  });

  it("as text names the seed, the commit, the invariant and that command", () => {
    const totals = totalsOf(0);
    totals.add(result(7, { violations }));
    const lines = textReport(totals, spent).split("\n");
    expect(lines.slice(0, 3)).toEqual([
      "VIOLATED no-phantom at seed 7, commit abc1234",
      "  a stranger",
      "  npm run sim -- --seed 7 --trace",
    ]);
  });

  it("has how often each excuse applied and in how many runs, and names those that never did", () => {
    const totals = totalsOf(2, { excused: { "sloppy-quorum": 3 } });
    totals.add(result(3));
    totals.addScenario("a scenario", { seed: 1, violations: [] }, new Map([["dot-unknown", 4]]));
    const others = Object.keys(excuses).filter((name) => name !== "sloppy-quorum" && name !== "dot-unknown");
    expect(textReport(totals, spent).replaceAll(/ +/g, " ").split("\n").slice(-5)).toEqual([
      "excused findings, each a violation but for its exception:",
      " sloppy-quorum 6 in 2 runs SPEC.md#fresh-reads",
      "skipped checks, whose result is unknown:",
      " dot-unknown 4 in 1 run SPEC.md#not-tested",
      `excuses that never applied (see --excuses): ${others.join(", ")}`,
    ]);
    expect(JSON.parse(jsonReport(totals, spent))).toHaveProperty("excused", {
      "sloppy-quorum": { times: 6, runs: 2 },
      "dot-unknown": { times: 4, runs: 1 },
    });
    expect(totalsOf(3, { excused: { "sloppy-quorum": 3 } }).digest).toBe(totalsOf(3).digest);
  });

  it("replays with the requested size of the cluster", () => {
    const totals = new Totals("reused-dot", ["--nodes 5"]);
    totals.add(result(7, { violations }));
    expect(totals.violations[0]?.replay).toBe("npm run sim -- --seed 7 --nodes 5 --plant reused-dot --trace");
  });

  it("has a digest that depends on every run", () => {
    const digests = [totalsOf(3), totalsOf(4), totalsOf(3, { digest: "other" }), totalsOf(3, { violations })];
    expect(new Set(digests.map(({ digest }) => digest)).size).toBe(4);
    expect(totalsOf(3).digest).toBe(totalsOf(3).digest);
  });
});
