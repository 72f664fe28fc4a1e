/** The simulator's command line: `npm run sim -- …`. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createPrimitives } from "@kvorum/client/internal";
import {
  decodeSavedRun,
  drawScript,
  MUCH_CONTENTION,
  encodeSavedRun,
  excuses,
  firstViolating,
  linkedScenarios,
  playLinked,
  playSeeds,
  SCENARIO_SEEDS,
  QUESTIONS_OPEN,
  run,
  scenarios,
  shrink,
  Story,
  Tally,
  TRACES_CHECKED,
  TRACES_HIDDEN,
  WITH_LULL,
} from "@kvorum/simulator";
import type { ExcuseName, Played, RunConfig, RunSummary, Script } from "@kvorum/simulator";
import { readArguments, USAGE, UsageError, type Arguments } from "./arguments.js";
import { PatchError, readBugs, ROOT, type Bug } from "./bugs/bug.js";
import { ownWorlds, type OwnWorld } from "./own-worlds.js";
import { runSeeds } from "./pool.js";
import { jsonReport, textReport, type Spent } from "./report.js";
import { Totals } from "./totals.js";

/** In the root of the repository, where git ignores it. */
const REPLAYS = join(ROOT, ".kvorum/replays");
const SHRINK_RUNS_MAX = 400;

async function main(argv: readonly string[]): Promise<number> {
  const given = readArguments(argv);
  const bug = bugOf(given);
  // The bundle with the bug has this variable built in.
  if (bug !== undefined && process.env["KVORUM_PLANTED"] === undefined) {
    const { runPlanted } = await import("./bugs/planted.js");
    return runPlanted(bug, argv);
  }
  switch (given.mode) {
    case "help":
      console.log(USAGE);
      return 0;
    case "plants":
      listPlants(given.json);
      return 0;
    case "excuses":
      listExcuses(given.json);
      return 0;
    case "scenarios":
      return playAll(given);
    case "story":
      return tell(given, given.world ?? scriptOf(given));
    case "replay":
      return tell(given, decodeSavedRun(readFileSync(given.replay, "utf8")).script);
    case "shrink":
      return saveSmallest(given);
    case "seeds":
      return runMany(given);
  }
}

function listPlants(isJson: boolean): void {
  const list = readBugs(ROOT).map(({ name, what }) => ({ name, what }));
  console.log(isJson ? JSON.stringify(list) : list.map(({ name, what }) => `${name}\n    ${what}`).join("\n"));
}

function listExcuses(isJson: boolean): void {
  const list = Object.entries(excuses).map(([name, exception]) => ({ name, ...exception }));
  const lines = list.map(
    ({ name, counts, says, anchor, cites }) =>
      `${name} (counts ${counts})\n    ${says}\n    SPEC.md#${anchor}: "${cites}"`,
  );
  console.log(isJson ? JSON.stringify(list) : lines.join("\n"));
}

/** Runs one script, or a seed of a world of its own, and prints its events as they happen. */
async function tell(given: Arguments, script: Script | OwnWorld): Promise<number> {
  const primitives = await createPrimitives();
  const before = spending();
  const story = new Story((line) => console.log(line), {
    isDetailed: given.trace,
    hasFlushes: given.verbose,
    key: given.key,
  });
  if (!given.json && typeof script !== "string") {
    console.log(`seed ${script.seed}: ${JSON.stringify(script.config)}`);
    for (const planned of script.plan.faults) console.log(`  planned: ${JSON.stringify(planned)}`);
  }
  const options = { primitives, ...(!given.json && { story }) };
  const result = await (typeof script === "string"
    ? ownWorlds[script].run(given.first, { ...options, ...given.slow })
    : run(script, options));
  const totals = new Totals(given.plant, optionsOf(given));
  totals.add(result);
  return finish(totals, given, before());
}

/** Shrinks a failing seed's script and saves it for `--replay`. */
async function saveSmallest(given: Arguments): Promise<number> {
  const { first, plant } = given;
  const primitives = await createPrimitives();
  const shrunk = await shrink(scriptOf(given), { primitives, runsMax: SHRINK_RUNS_MAX });
  if (shrunk === undefined) {
    console.error(`seed ${first} violates nothing`);
    return 1;
  }
  const { script, invariant, runs } = shrunk;
  const name = `${plant === undefined ? "" : `${plant}-`}${invariant}-seed-${first}`;
  const saved = { name, invariant, script, ...(plant !== undefined && { plant }) };
  const file = join(REPLAYS, `${name}.json`);
  mkdirSync(REPLAYS, { recursive: true });
  writeFileSync(file, encodeSavedRun(saved));
  const steps = script.workload.clients.reduce((sum, client) => sum + client.steps.length, 0);
  console.log(`${invariant}: ${script.plan.faults.length} faults and ${steps} steps are left after ${runs} runs`);
  const replay = `npm run sim -- --replay ${file}${plant === undefined ? "" : ` --plant ${plant}`}`;
  console.log(`saved for debugging: ${replay} --trace`);
  console.log("No test replays this file. Keep the finding as a scenario in packages/simulator/src/scenarios/.");
  return 0;
}

async function runMany(given: Arguments): Promise<number> {
  const totals = new Totals(given.plant, optionsOf(given));
  const before = spending();
  const endsAt = given.minutes === undefined ? undefined : Date.now() + given.minutes * 60_000;
  await runSeeds({
    given: configOf(given),
    world: given.world,
    slow: given.slow,
    workers: given.workers,
    first: given.first,
    wants: (count) => (endsAt === undefined ? count < given.seeds : Date.now() < endsAt),
    take: (result) => {
      totals.add(result);
      if (!given.json) sayAtOnce(result, totals);
      // With a planted bug, stop at the first seed that finds it.
      return given.plant === undefined || totals.violations.length === 0;
    },
  });
  // Some bugs are too rare for random runs. If no seed has found the planted bug, play the scenarios written for it.
  if (totals.plant !== undefined && totals.violations.length === 0)
    await playScenarios(totals, given, { isAimed: true });
  return finish(totals, given, before());
}

async function playAll(given: Arguments): Promise<number> {
  const totals = new Totals(given.plant, optionsOf(given));
  const before = spending();
  await playScenarios(totals, given);
  return finish(totals, given, before());
}

/** Plays the selected scenarios; with `isAimed`, only those that the patch of the planted bug names. */
async function playScenarios(totals: Totals, given: Arguments, { isAimed = false } = {}): Promise<void> {
  const { scenario, json, world, trace } = given;
  const aimed = bugOf(given)?.finders.flatMap((finder) => (finder.kind === "scenario" ? finder.name : [])) ?? [];
  const isWanted = ({ name }: { name: string }): boolean =>
    name.includes(scenario) && (!isAimed || aimed.includes(name));
  // A bug may show with only some seeds of its scenario.
  const seedsOf = (name: string): number => (aimed.includes(name) ? SCENARIO_SEEDS : 1);
  const primitives = await createPrimitives();
  const add = (name: string, playWith: (excused: Tally<ExcuseName>) => Played): void => {
    const excused = new Tally<ExcuseName>();
    const played = playWith(excused);
    totals.addScenario(name, played, excused.counts);
    if (!json) console.log(`${played.violations.length === 0 ? "holds" : "FAILS"}: ${name}`);
  };
  for (const each of world === "links" ? [] : scenarios.filter(isWanted))
    add(each.name, (excused) => playSeeds(each, { primitives, excused }, seedsOf(each.name)));
  const story = trace && !json && { story: new Story((line) => console.log(line), { isDetailed: true }) };
  for (const each of linkedScenarios.filter(isWanted))
    add(each.name, (excused) =>
      firstViolating(seedsOf(each.name), (seed) => playLinked(each, seed, { primitives, excused, ...story })),
    );
}

function scriptOf(given: Arguments): Script {
  return drawScript(given.first, configOf(given));
}

function configOf(given: Arguments): Partial<RunConfig> {
  const { nodes, erring, contending, subscribing, ordering, retrying, longOutages, lull } = given;
  return {
    ...(nodes !== undefined && { nodes }),
    ...(contending && MUCH_CONTENTION),
    ...(subscribing && { subscribers: 4, errs: false }),
    ...(ordering && { ordering }),
    ...(retrying && { retrying }),
    ...(erring && { errs: true }),
    ...(longOutages && { longOutages }),
    ...(lull && WITH_LULL),
  };
}

function optionsOf(given: Arguments): string[] {
  const { nodes, erring, contending, subscribing, ordering, retrying, longOutages, lull, world, slow } = given;
  const options = [
    nodes !== undefined && `--nodes ${nodes}`,
    contending && "--contending",
    subscribing && "--subscribing",
    ordering && "--ordering",
    retrying !== undefined && `--retrying ${retrying}`,
    erring && "--erring",
    longOutages && "--long-outages",
    lull && "--lull",
    world !== undefined && `--${world}`,
    ...(["check", "fault", "rate"] as const).map((name) => slow[name] !== undefined && `--${name} ${slow[name]}`),
  ];
  return options.filter((option) => option !== false);
}

function bugOf({ plant }: Arguments): Bug | undefined {
  return plant === undefined ? undefined : readBugs(ROOT).find(({ name }) => name === plant);
}

/** During a long run, prints each violation at once and a sign of progress every 500 seeds. */
function sayAtOnce({ seed, violations, sometimes }: RunSummary, totals: Totals): void {
  if (totals.options.includes("--applications")) {
    const counts = [TRACES_CHECKED, TRACES_HIDDEN, QUESTIONS_OPEN].map((name) => `${sometimes[name] ?? 0} ${name}`);
    console.log(`seed ${seed}: ${counts.join(", ")}`);
  }
  for (const invariant of new Set(violations.map((each) => each.invariant))) {
    console.error(`seed ${seed} violates ${invariant}`);
  }
  if (totals.seeds % 500 === 0) console.error(`${totals.seeds} seeds, ${totals.violations.length} violations`);
}

function finish(totals: Totals, given: Arguments, spent: Spent): number {
  console.log(given.json ? jsonReport(totals, spent) : textReport(totals, spent));
  return totals.violations.length > 0 || totals.void.length > 0 ? 1 : 0;
}

/** Starts measuring; the returned function reads the result. */
function spending(): () => Spent {
  const startMs = Date.now();
  const start = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(start);
    return { seconds: (Date.now() - startMs) / 1000, cpuSeconds: (user + system) / 1e6, commit: commit() };
  };
}

function commit(): string {
  try {
    return execFileSync("git", ["rev-parse", "--short", "HEAD"], {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    }).trim();
  } catch {
    return "unknown";
  }
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof UsageError || error instanceof PatchError)) throw error;
  console.error(error instanceof UsageError ? `${error.message}\n\n${USAGE}` : error.message);
  process.exitCode = 2;
}
