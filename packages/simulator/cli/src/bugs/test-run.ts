/** Runs the test that must find a bug, and tells a finding from a failure for any other reason. */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { PatchError, type TestFinder } from "./bug.js";
import { runNode, type CheckoutCopy } from "./checkout-copy.js";
import { STALE_NAME } from "./compile.js";
import { textOf, type Change } from "./patch.js";

/** The part of Vitest's JSON report on one file that is used. */
export interface FileReport {
  readonly name: string;
  readonly message: string;
  readonly assertionResults: readonly TestResult[];
}

interface TestResult {
  readonly fullName: string;
  readonly status: string;
  readonly failureMessages: readonly string[];
}

const REPORT = "report.json";
const BUNDLE = "packages/server/dist/bundle";
/** Most tests end before optimized code has paid for its compilation, and no core is left for V8's other threads. */
const V8_FLAGS = [
  "--always-sparkplug",
  "--invocation-count-for-turbofan=30000",
  "--max-inlined-bytecode-size-cumulative=300",
  "--single-threaded-gc",
  "--max-semi-space-size=32",
];

/** Runs a test as `npm test` does, which also suits one that starts processes. */
export function runInCopy(copy: CheckoutCopy, changes: readonly Change[], finder: TestFinder): Promise<FileReport> {
  if (!existsSync(join(copy.folder, finder.file))) throw new PatchError(`there is no test file ${finder.file}`);
  return copy.with(changes, async () => {
    if (!finder.file.startsWith("test/")) return runProject(copy.folder, finder, "unit*");
    try {
      const { ok, output } = await runNode(copy.folder, ["packages/server/bundle.js"]);
      if (!ok) throw new PatchError(`the patched code does not build: ${output}`);
      return await runProject(copy.folder, finder, "outside");
    } finally {
      copy.restore(BUNDLE);
    }
  });
}

async function runProject(root: string, { file, cases }: TestFinder, project: string): Promise<FileReport> {
  const args = [file, `--project=${project}`, `--testNamePattern=${patternOf(cases)}`];
  if (cases.length === 1) args.push("--bail=1");
  const { reports, output } = await runVitest(root, root, args);
  const report = reports.find(({ name }) => name.endsWith(file));
  if (report === undefined) throw new PatchError(`${file} did not run to its end: ${output}`);
  return report;
}

/** A case joins the names of suites and test with a space, where the name that Vitest matches has " > ". */
export function patternOf(cases: readonly string[]): string {
  return cases.map((name) => name.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll(" ", " (?:> )?")).join("|");
}

/** Runs Vitest in `root`. It leaves its report in `folder`. */
export async function runVitest(
  root: string,
  folder: string,
  args: readonly string[],
): Promise<{ reports: readonly FileReport[]; output: string }> {
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([key]) => !/^(VITEST|KVORUM_TEST_)/.test(key))),
    KVORUM_TEST_BUILT: "1",
    // Recording a code cache takes longer than it saves in one test.
    KVORUM_TEST_QUICK_NODE: join(root, "packages/server/bin/kvorum.js"),
  };
  const flags = ["--reporter=json", `--outputFile=${join(folder, REPORT)}`];
  rmSync(join(folder, REPORT), { force: true });
  const { output } = await runNode(
    root,
    [...V8_FLAGS, "node_modules/vitest/vitest.mjs", "run", ...args, ...flags],
    env,
  );
  const { testResults = [] } = JSON.parse(textOf(folder, REPORT) || "{}") as { testResults?: FileReport[] };
  return { reports: testResults, output };
}

/**
 * Returns the first line of each case's failure.
 * @throws PatchError if the test does not find the bug
 */
export function findingsIn(report: FileReport, { file, cases, fails = "" }: TestFinder): string[] {
  return cases.map((name) => {
    const failure = failureOf(report, file, name);
    if (failure === undefined) throw new PatchError(`"${name}" passes with the bug`);
    const isExpected = fails === "" ? !STALE_NAME.test(failure) : new RegExp(fails).test(failure);
    if (!isExpected) throw new PatchError(`"${name}" fails for another reason: ${failure}`);
    return failure.split("\n")[0] ?? "";
  });
}

/**
 * The message of the first failed test that has this text in its name.
 * @throws PatchError if no such test was run
 */
export function failureOf({ message, assertionResults }: FileReport, file: string, name: string): string | undefined {
  const tests = assertionResults.filter(({ fullName }) => fullName.includes(name));
  const failure = tests.find(({ status }) => status === "failed")?.failureMessages.join("\n");
  if (failure !== undefined) return failure;
  if (message !== "") throw new PatchError(`${file} fails outside of its tests: ${message}`);
  if (tests.some(({ status }) => status === "passed")) return undefined;
  throw new PatchError(`no test of ${file} that has "${name}" in its name was run`);
}
