/** Runs the test that must find a bug, and tells a finding from a failure for any other reason. */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { PatchError, type TestFinder } from "./bug.js";
import type { CheckoutCopy } from "./checkout-copy.js";
import { STALE_NAME } from "./compile.js";
import { textOf, type Change } from "./patch.js";

/** The part of Vitest's JSON report that is used. */
interface Report {
  readonly testResults: readonly {
    readonly message: string;
    readonly assertionResults: readonly TestResult[];
  }[];
}

interface TestResult {
  readonly fullName: string;
  readonly status: string;
  readonly failureMessages: readonly string[];
}

const [REPORT, BUNDLE] = ["report.json", "packages/server/dist/bundle"];

/**
 * Returns the first line of each case's failure.
 * @throws PatchError if the test does not find the bug
 */
export async function findByTest(
  copy: CheckoutCopy,
  changes: readonly Change[],
  finder: TestFinder,
): Promise<string[]> {
  if (!existsSync(join(copy.folder, finder.file))) throw new PatchError(`there is no test file ${finder.file}`);
  const isOutside = finder.file.startsWith("test/");
  const report = await copy.with(changes, async () => {
    if (!isOutside) return runTest(copy, finder, "unit*");
    try {
      const { ok, output } = await copy.node(["packages/server/bundle.js"]);
      if (!ok) throw new PatchError(`the patched code does not build: ${output}`);
      return await runTest(copy, finder, "outside");
    } finally {
      copy.restore(BUNDLE);
    }
  });
  return finder.cases.map((name) => failureIn(report, finder, name));
}

async function runTest(copy: CheckoutCopy, { file, cases }: TestFinder, project: string): Promise<Report> {
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([key]) => !/^(VITEST|KVORUM_TEST_)/.test(key))),
    KVORUM_TEST_BUILT: "1",
    // Recording a code cache takes longer than it saves in one test.
    KVORUM_TEST_QUICK_NODE: join(copy.folder, "packages/server/bin/kvorum.js"),
  };
  const pattern = cases.map((name) => name.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")).join("|");
  const flags = [`--project=${project}`, `--testNamePattern=${pattern}`, "--reporter=json", `--outputFile=${REPORT}`];
  if (cases.length === 1) flags.push("--bail=1");
  rmSync(join(copy.folder, REPORT), { force: true });
  const { output } = await copy.node(["node_modules/vitest/vitest.mjs", "run", file, ...flags], env);
  const report = textOf(copy.folder, REPORT);
  if (report === "") throw new PatchError(`${file} did not run to its end: ${output}`);
  return JSON.parse(report) as Report;
}

function failureIn({ testResults }: Report, { file, fails = "" }: TestFinder, name: string): string {
  const tests = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ fullName }) => fullName.includes(name));
  const failure = tests.find(({ status }) => status === "failed")?.failureMessages.join("\n");
  if (failure === undefined) {
    const broken = testResults.find(({ message }) => message !== "");
    if (broken !== undefined) throw new PatchError(`${file} fails outside of its tests: ${broken.message}`);
    if (tests.some(({ status }) => status === "passed")) throw new PatchError(`"${name}" passes with the bug`);
    throw new PatchError(`no test of ${file} that has "${name}" in its name was run`);
  }
  const isExpected = fails === "" ? !STALE_NAME.test(failure) : new RegExp(fails).test(failure);
  if (!isExpected) throw new PatchError(`"${name}" fails for another reason: ${failure}`);
  return failure.split("\n")[0] ?? "";
}
