/** `npm run mutate`: how many of a seeded sample of mutants the tests kill. CONTRIBUTING.md has the flags. */
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { parseArgs } from "node:util";
import { createVitest } from "vitest/node";
import { FirstPass } from "./first-pass.js";
import { type Kill, killsOf } from "./judge.js";
import { checksOf, copyCheckout, filesIn, type Mutant, mutantsOf, plant, sampleOf } from "./mutants.js";

const ALGORITHMS = "ring replication quorum versions gossip merkle merging receipts consensus".split(" ");
/** The paths of reads, writes, permits and finds through a node. */
const PATHS = "quorums writes updates plans fast-path requests replica receipts indexes ranges"
  .split(" ")
  .map((folder) => `node/${folder}`);
const GROUPS = new Map([
  ["algorithms", ALGORITHMS],
  ["paths", [...PATHS, "node/membership/placement/fence.ts"]],
]);
/** Cheap tests first. Recorded digests of simulations are no judges: they change with harmless mutants too. */
const JUDGES = [
  ...[...PATHS, ...ALGORITHMS].map((folder) => `packages/core/test/${folder}/`),
  "packages/core/test/",
  "packages/client/test/typed/",
  "packages/server/test/dynamodb/registry",
  "packages/simulator/test/judge/scenarios",
  "packages/simulator/test/judge/",
];
const SURVIVORS_FILE = "test/mutation/dist/survivors.txt";

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    in: { type: "string", multiple: true, default: [...GROUPS.keys()] },
    checks: { type: "boolean", default: false },
    list: { type: "boolean", default: false },
    tier: { type: "string", default: "short" },
    seed: { type: "string", default: "1" },
    size: { type: "string", default: "200" },
    survivors: { type: "boolean", default: false },
    tests: { type: "string", multiple: true, default: JUDGES },
  },
});

async function chosenMutants(): Promise<Mutant[]> {
  if (!/^[1-9]\d*$/.test(flags.size)) throw new Error("--size must be a positive whole number");
  if (!["short", "more", "all"].includes(flags.tier)) throw new Error("--tier must be short, more or all");
  if (flags.survivors && !existsSync(SURVIVORS_FILE)) throw new Error("--survivors needs an earlier run");
  const names = flags.survivors ? (readFileSync(SURVIVORS_FILE, "utf8").match(/\S+/g) ?? []) : positionals;
  const isSample = !flags.survivors && names.length === 0;
  const all: Mutant[] = [];
  const files = isSample
    ? flags.in.flatMap((part) => GROUPS.get(part) ?? part).flatMap(filesIn)
    : names.map((name) => name.split(":")[0]!);
  for (const file of new Set(files)) all.push(...(flags.checks ? checksOf(file) : await mutantsOf(file)));
  if (isSample) {
    console.log(`seed ${flags.seed} draws from ${all.length} mutants`);
    return sampleOf(all, flags.seed, Number(flags.size));
  }
  for (const name of names) if (!all.some((mutant) => mutant.name === name)) console.warn(`no mutant ${name}`);
  return all.filter(({ name }) => names.includes(name));
}

function describe({ name, location, original, replacement }: Mutant): string {
  const short = (code: string): string => code.replaceAll(/\s+/g, " ").slice(0, 100);
  return `${name}, line ${location.start.line + 1}: ${short(original)} → ${short(replacement) || "nothing"}`;
}

const mutants = await chosenMutants();
if (flags.list) {
  for (const mutant of mutants) console.log(describe(mutant));
  await new Promise((flushed) => process.stdout.write("", flushed));
  process.exit(0);
}
const living = new Map(mutants.map((mutant) => [mutant.name, mutant]));
const copy = realpathSync(mkdtempSync(join(tmpdir(), "kvorum-mutants-")));
process.on("exit", () => rmSync(copy, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
copyCheckout(copy);
await plant(mutants, copy);

process.env["KVORUM_TEST_BUILT"] = "1";
process.env["KVORUM_TEST_TIER"] = flags.tier === "all" ? "" : flags.tier;
const vitest = await createVitest("test", { root: copy, project: ["unit*"], watch: false, reporters: [{}] });
for (const { config } of vitest.projects) {
  config.bail = 1;
  config.setupFiles.push(join(copy, "test/mutation/trials.ts"));
  // An endless loop that allocates must not take the machine's memory.
  config.execArgv = [...config.execArgv, "--max-old-space-size=1024", "--no-warnings"];
}
const files = (await vitest.globTestSpecifications()).sort((a, b) => a.moduleId.localeCompare(b.moduleId));
const judges = new Set(flags.tests.flatMap((part) => files.filter(({ moduleId }) => moduleId.includes(part))));
if (judges.size === 0) throw new Error("--tests matches no unit test file");

async function record(file: string, kills: AsyncGenerator<Kill>): Promise<void> {
  console.log(`${living.size} alive before ${relative(copy, file)}`);
  for await (const { name, reason } of kills) {
    console.log(`  killed ${describe(living.get(name)!)}\n    by ${reason}`);
    living.delete(name);
  }
  writeFileSync(SURVIVORS_FILE, [...living.keys()].join("\n"));
}

const firstPass = new FirstPass();
for (const file of judges) {
  if (living.size > 0) await record(file.moduleId, firstPass.killsOf(file, [...living.keys()]));
}
for (const { config } of vitest.projects) config.setupFiles.splice(-1, 1, join(copy, "test/mutation/switches.ts"));
for (const [file, deferred] of firstPass.deferred) {
  const names = [...deferred].filter((name) => living.has(name));
  if (names.length > 0) await record(file.moduleId, killsOf(file, names));
}
await vitest.close();
const reached = new Set([...firstPass.tried, ...[...firstPass.deferred.values()].flatMap((names) => [...names])]);
for (const mutant of living.values())
  console.log(`${reached.has(mutant.name) ? "survived" : "unreached"} ${describe(mutant)}`);
console.log(`${mutants.length - living.size} of ${mutants.length} mutants killed`);
// Vitest has set it to 1 for the tests that failed.
process.exitCode = 0;
