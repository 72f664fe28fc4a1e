/** `npm run mutate`: how many of a seeded sample of mutants the tests kill. CONTRIBUTING.md has the flags. */
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { parseArgs } from "node:util";
import { createVitest } from "vitest/node";
import { killsOf } from "./judge.js";
import { copyCheckout, filesIn, type Mutant, mutantsOf, plant, sampleOf } from "./mutants.js";

const FOLDERS = "ring replication quorum versions gossip merkle merging receipts consensus".split(" ");
/** Cheap tests first. Recorded digests of simulations are no judges: they change with harmless mutants too. */
const JUDGES = [
  ...FOLDERS.map((folder) => `packages/core/test/${folder}/`),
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
    seed: { type: "string", default: "1" },
    size: { type: "string", default: "200" },
    survivors: { type: "boolean", default: false },
    tests: { type: "string", multiple: true, default: JUDGES },
  },
});

async function chosenMutants(): Promise<Mutant[]> {
  if (!/^[1-9]\d*$/.test(flags.size)) throw new Error("--size must be a positive whole number");
  if (flags.survivors && !existsSync(SURVIVORS_FILE)) throw new Error("--survivors needs an earlier run");
  const names = flags.survivors ? (readFileSync(SURVIVORS_FILE, "utf8").match(/\S+/g) ?? []) : positionals;
  const isSample = !flags.survivors && names.length === 0;
  const all: Mutant[] = [];
  for (const file of FOLDERS.flatMap(filesIn)) {
    if (isSample || names.some((name) => name.startsWith(`${file}:`))) all.push(...(await mutantsOf(file)));
  }
  if (isSample) {
    console.log(`seed ${flags.seed} draws from ${all.length} mutants`);
    return sampleOf(all, flags.seed, Number(flags.size));
  }
  for (const name of names) if (!all.some((mutant) => mutant.name === name)) console.warn(`no mutant ${name}`);
  return all.filter(({ name }) => names.includes(name));
}

function describe({ name, location, original, replacement }: Mutant): string {
  const short = (code: string): string => code.replaceAll(/\s+/g, " ").slice(0, 100);
  return `${name}, line ${location.start.line + 1}: ${short(original)} → ${short(replacement)}`;
}

const mutants = await chosenMutants();
const living = new Map(mutants.map((mutant) => [mutant.name, mutant]));
const copy = realpathSync(mkdtempSync(join(tmpdir(), "kvorum-mutants-")));
process.on("exit", () => rmSync(copy, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
copyCheckout(copy);
await plant(mutants, copy);

process.env["KVORUM_TEST_BUILT"] = "1";
const vitest = await createVitest("test", { root: copy, project: ["unit*"], watch: false, reporters: [{}] });
for (const { config } of vitest.projects) {
  config.bail = 1;
  config.setupFiles.push(join(copy, "test/mutation/switches.ts"));
  // An endless loop that allocates must not take the machine's memory.
  config.execArgv = [...config.execArgv, "--max-old-space-size=1024", "--no-warnings"];
}
const files = (await vitest.globTestSpecifications()).sort((a, b) => a.moduleId.localeCompare(b.moduleId));
const judges = new Set(flags.tests.flatMap((part) => files.filter(({ moduleId }) => moduleId.includes(part))));
if (judges.size === 0) throw new Error("--tests matches no unit test file");
for (const file of judges) {
  console.log(`${living.size} alive before ${relative(copy, file.moduleId)}`);
  for await (const { name, reason } of killsOf(file, [...living.keys()])) {
    console.log(`  killed ${describe(living.get(name)!)}\n    by ${reason}`);
    living.delete(name);
  }
  writeFileSync(SURVIVORS_FILE, [...living.keys()].join("\n"));
  if (living.size === 0) break;
}
await vitest.close();
for (const mutant of living.values()) console.log(`survived ${describe(mutant)}`);
console.log(`${mutants.length - living.size} of ${mutants.length} mutants killed`);
// Vitest has set it to 1 for the tests that failed.
process.exitCode = 0;
