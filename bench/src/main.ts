/** `npm run bench`: compares Kvorum with the null Dynamo and other stores, with the same load generator and in the same run. */
import { mkdir, writeFile } from "node:fs/promises";
import { cpus } from "node:os";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { loadRecords } from "../../packages/server/dist/bench/load-records.js";
import { ValueSource } from "../../packages/server/dist/bench/workloads.js";
import { parseArguments, usage, type BenchArguments } from "./arguments.js";
import { goalText, tableText } from "./output.js";
import { runRounds, type Round } from "./rounds.js";
import { goalsOf, linesOf } from "./summary.js";
import { startKvorum } from "./systems/kvorum.js";
import { startNull } from "./systems/null.js";
import { hasLibrary, isInstalled, startPeer } from "./systems/peer.js";
import { peers } from "./systems/peers.js";
import type { System } from "./systems/system.js";

const resultsFolder = fileURLToPath(new URL("../results/", import.meta.url));
const LOAD_CONCURRENCY = 64;

process.exitCode = await main(process.argv.slice(2));

/** Returns 0 when done, 1 after a failure or (with --check) a missed goal, 2 for invalid flags. */
async function main(argv: readonly string[]): Promise<number> {
  let args: BenchArguments | "help";
  try {
    args = parseArguments(argv);
  } catch (error) {
    say(error instanceof Error ? error.message : String(error));
    return 2;
  }
  if (args === "help") {
    process.stdout.write(`${usage}\n`);
    return 0;
  }
  const missing = args.peers ? peers.filter((peer) => isInstalled(peer) && !hasLibrary(peer)) : [];
  if (missing.length > 0) {
    say("--peers needs the clients of the other stores. Install them first:");
    say(`  npm install --no-save ${missing.map(({ library }) => library).join(" ")}`);
    return 1;
  }
  const systems: System[] = [];
  const stop = async (): Promise<void> => void (await Promise.all(systems.splice(0).map((system) => system.stop())));
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.once(signal, () => void stop().then(() => process.exit(1)));
  try {
    await startAll(args, systems);
    for (const system of systems) await fill(system, args);
    const rounds = await runRounds(systems, args, (round) => say(roundText(round)));
    for (const system of systems.filter(({ name }) => hasFailed(rounds, name))) {
      say(`${system.name} failed requests; its servers said last:\n${system.lastWords()}`);
    }
    return await conclude(rounds, args, systems);
  } finally {
    await stop();
  }
}

/** Adds each system to `systems` as soon as it has started, so that it is stopped if another one fails to start. */
async function startAll(args: BenchArguments, systems: System[]): Promise<void> {
  const wants = (name: string): boolean => args.systems.some((each) => each === name);
  if (wants("null")) systems.push(await startNull(true, args));
  if (wants("null-memory")) systems.push(await startNull(false, args));
  if (wants("kvorum") || wants("kvorum-http")) {
    systems.push(...(await startKvorum(args)).filter(({ name }) => wants(name)));
  }
  for (const peer of args.peers ? peers : []) {
    if (isInstalled(peer)) systems.push(await startPeer(peer, args));
    else say(`${peer.name} is left out: there is no ${peer.program} on the PATH`);
  }
}

async function fill(system: System, { workloads, records, valueBytes }: BenchArguments): Promise<void> {
  const targets = new Set(workloads.map((workload) => (workload === "f" ? system.modifying : system.overwriting)));
  targets.add(system.overwriting);
  for (const target of targets) {
    const started = performance.now();
    await loadRecords(target, records, new ValueSource(valueBytes, 0), LOAD_CONCURRENCY);
    say(`${system.name}: ${records} records written in ${((performance.now() - started) / 1000).toFixed(1)} s`);
  }
}

async function conclude(rounds: readonly Round[], args: BenchArguments, systems: readonly System[]): Promise<number> {
  const lines = linesOf(rounds, args);
  const goals = goalsOf(lines);
  const about = systems.map((system) => `${system.name}: ${system.about}`);
  process.stdout.write(`${[tableText(lines), "", ...about, ...goals.map(goalText)].join("\n")}\n`);
  const date = new Date().toISOString();
  const [cpu] = cpus();
  const machine = { cpus: cpus().length, model: cpu?.model, node: process.version, platform: process.platform };
  const file = args.out ?? join(resultsFolder, `${date.slice(0, 19).replaceAll(":", "")}.json`);
  await mkdir(dirname(file), { recursive: true });
  const document = { date, machine, arguments: args, about, lines, goals, rounds };
  await writeFile(file, `${JSON.stringify(document, undefined, 2)}\n`);
  say(`written to ${relative(process.cwd(), file)}`);
  return args.check && goals.some((goal) => !goal.met) ? 1 : 0;
}

function hasFailed(rounds: readonly Round[], name: System["name"]): boolean {
  return rounds.some((round) => round.system === name && round.firstError !== null);
}

function roundText({ system, point, opsPerSecond, errors, firstError }: Round): string {
  const failures = firstError === null ? "" : `, failed: ${JSON.stringify(errors)}, the first: ${firstError}`;
  const load = point.rate === undefined ? `${point.concurrency} in flight` : `${point.rate} a second`;
  return `${point.workload} at ${load}, ${system}: ${Math.round(opsPerSecond)} ops/s${failures}`;
}

/** Messages go to stderr, because the table on stdout is data. */
function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
