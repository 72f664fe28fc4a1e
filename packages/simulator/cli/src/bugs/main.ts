/** The command line for known bugs: `npm run bugs -- …`. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { parseBug, PatchError, readBugs, ROOT, type Bug, type Finder } from "./bug.js";
import { History } from "./history.js";
import { Ledger } from "./ledger.js";
import { changeOf, diffOf, filePatchesOf, textOf } from "./patch.js";
import { BugSearch } from "./search.js";

const USAGE = `Usage: npm run bugs -- [NAME…] [options]

  [NAME…]            check that these bugs, or all, are found by what their patches name
  [NAME…] --long     also by the searches of \`Tier: long\`
  [NAME…] --renew    rewrite the patches that no longer apply, and list those that need a hand
  --keep             enter the bugs that were found here into the ledger, so that CI replays only a sample of them
  NAME --save        save the uncommitted changes of the sources as this bug's patch; then undo them yourself
  NAME --revert FIX  save the reverse of the commit FIX as this bug's patch

A new bug also needs --bug SENTENCE, and either --test FILE --case TEXT or --scenario NAME --violates INVARIANT.`;

const text = { type: "string" } as const;
const flag = { type: "boolean" } as const;
const options = {
  long: flag,
  renew: flag,
  keep: flag,
  save: flag,
  revert: text,
  bug: text,
  test: text,
  case: text,
  scenario: text,
  violates: text,
  help: flag,
};
type Given = ReturnType<typeof parseArgs<{ options: typeof options }>>["values"];

async function main(args: string[]): Promise<void> {
  const { values: given, positionals: names } = parseArgs({ args, options, allowPositionals: true });
  if (given.help) return console.log(USAGE);
  if (given.save || given.revert !== undefined) return save(names, given);
  const all = readBugs(ROOT);
  if (given.keep) return console.log(`the ledger of found bugs has ${new Ledger(ROOT, all).keep()} entries`);
  const unknown = names.find((name) => !all.some((bug) => bug.name === name));
  if (unknown !== undefined) throw new PatchError(`no bug is named ${unknown}`);
  const bugs = all.filter(({ name }) => names.length === 0 || names.includes(name));
  return given.renew ? renew(bugs) : check(bugs, given);
}

async function check(bugs: readonly Bug[], given: Given): Promise<void> {
  const search = new BugSearch(ROOT, { expected: bugs, checksClean: true });
  const ledger = new Ledger(ROOT, bugs);
  const isWanted = (finder: Finder): boolean => given.long === true || finder.kind === "test" || !finder.isLong;
  process.on("exit", () => void search.close()).on("SIGINT", () => process.exit(130));
  await reportEach(bugs, "NOT FOUND", async (bug) => {
    const startMs = Date.now();
    const findings = await search.find(bug, isWanted);
    ledger.note(bug.finders.filter(isWanted));
    return [`found ${bug.name}, ${((Date.now() - startMs) / 1_000).toFixed(1)} s`, ...findings].join("\n    ");
  });
  await search.close();
}

async function renew(bugs: readonly Bug[]): Promise<void> {
  const history = new History(ROOT);
  const applies = ({ diff }: Bug): boolean =>
    filePatchesOf(diff).every((each) => changeOf(each, textOf(ROOT, each.path)));
  const stale = bugs.filter((bug) => !applies(bug));
  await reportEach(stale, "NEEDS A HAND", ({ file, header, diff }) => {
    writeFileSync(join(ROOT, file), header + diffOf(history.renewed(diff)));
    return `renewed ${file}`;
  });
}

async function reportEach(
  bugs: readonly Bug[],
  failed: string,
  act: (bug: Bug) => string | Promise<string>,
): Promise<void> {
  for (const bug of bugs) {
    try {
      console.log(await act(bug));
    } catch (error) {
      if (!(error instanceof PatchError)) throw error;
      console.log(`${failed}: ${bug.file}\n    ${error.message}`);
      process.exitCode = 1;
    }
  }
}

function save([name, ...more]: readonly string[], given: Given): void {
  if (name === undefined || more.length > 0) throw new PatchError(`name one bug\n\n${USAGE}`);
  const history = new History(ROOT);
  const changes = given.revert === undefined ? history.uncommitted() : history.reverted(given.revert);
  if (changes.length === 0) throw new PatchError("no source file is changed");
  const { file, header } = readBugs(ROOT).find((bug) => bug.name === name) ?? newBug(name, given);
  const patch = header + diffOf(changes);
  parseBug(file, patch);
  mkdirSync(join(ROOT, dirname(file)), { recursive: true });
  writeFileSync(join(ROOT, file), patch);
  console.log(`saved ${file}`);
}

function newBug(name: string, { bug, test, case: testName, scenario, violates }: Given): Pick<Bug, "file" | "header"> {
  const at = (folder: string, finder: string) => ({
    file: `${folder}/bugs/${name}.patch`,
    header: `Bug: ${bug}\n${finder}\n\n`,
  });
  if (bug && test && testName) return at(dirname(test), `Test: ${test}\nCase: ${testName}`);
  if (bug && scenario && violates)
    return at("packages/simulator/test/judge", `Scenario: ${scenario}\nViolates: ${violates}`);
  throw new PatchError(USAGE);
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  const isUsage = (error as NodeJS.ErrnoException).code?.startsWith("ERR_PARSE_ARGS") === true;
  if (!isUsage && !(error instanceof PatchError)) throw error;
  console.error((error as Error).message);
  process.exitCode = 2;
}
