/**
 * Runs the tests of many bugs in one run of Vitest, because its start takes longer than most tests.
 * Each test file is bundled with the sources as one bug changes them, so the bugs share no code.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { context, type BuildContext } from "esbuild";
import { PatchError, type TestFinder } from "./bug.js";
import { optionsFor } from "./bundler.js";
import { textOf, type Change } from "./patch.js";
import { patternOf, runVitest, type FileReport } from "./test-run.js";

export interface TestRun extends Pick<TestFinder, "file" | "cases"> {
  readonly changes: readonly Change[];
}

/** Such a test loads code that is not in its bundle, as `open()` does, or would disturb the others in its process. */
const NEEDS_COPY =
  /useFakeTimers|vi\.mock|"node:(child_process|worker_threads)"|\bopen\b[^;]* from "(kvorum|.*\/src\/index\.js)"/;
const SETUP = "test/property-seed.ts";
const CONFIG = {
  include: ["*.test.mjs"],
  exclude: [],
  // A thread ends with its process, also if a bug keeps it in a loop.
  pool: "threads",
  isolate: false,
  maxWorkers: 1,
  testTimeout: 120_000,
  hookTimeout: 120_000,
  server: { deps: { inline: [".test.mjs"], external: [".bundle.mjs"] } },
};

export function canBeBundled(root: string, file: string): boolean {
  const text = textOf(root, file);
  return file.startsWith("packages/") && text !== "" && !NEEDS_COPY.test(text);
}

/** Returns for each run its report, or why it has none. */
export async function runBatch(root: string, runs: readonly TestRun[]): Promise<(FileReport | PatchError)[]> {
  // From here, Node.js finds the packages of the root and the server's own.
  const cache = join(root, "packages/server/node_modules/.cache");
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, "bugs-"));
  try {
    const problems = await writeTests(root, folder, runs);
    writeFileSync(join(folder, "vitest.config.mjs"), `export default ${JSON.stringify({ test: CONFIG })};`);
    const pattern = runs.map(({ cases }, at) => `^#${at} .*(${patternOf(cases)})`).join("|");
    const { reports, output } = await runVitest(root, folder, [`--root=${folder}`, `--testNamePattern=${pattern}`]);
    return runs.map(
      ({ file }, at) =>
        problems[at] ??
        reports.find(({ name }) => name.endsWith(`/${at}.test.mjs`)) ??
        new PatchError(`${file} did not run to its end: ${output}`),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function writeTests(root: string, folder: string, runs: readonly TestRun[]): Promise<(PatchError | undefined)[]> {
  const problems: (PatchError | undefined)[] = [];
  let run: TestRun;
  const bundler = await bundlerFor(root, () => run);
  for (const [at, each] of runs.entries()) {
    run = each;
    try {
      const { outputFiles = [] } = await bundler.rebuild();
      writeFileSync(join(folder, `${at}.bundle.mjs`), outputFiles[0]?.contents ?? "");
      writeFileSync(join(folder, `${at}.test.mjs`), testFor(at, each));
    } catch (error) {
      problems[at] = new PatchError(`the patched code does not compile: ${(error as Error).message}`, { cause: error });
    }
  }
  await bundler.dispose();
  return problems;
}

/** The suite's name lets one pattern choose other tests in each bundle. A single case ends at its first failure. */
function testFor(at: number, { cases }: TestRun): string {
  return `import { beforeEach, describe } from "vitest";
    let isFound = false;
    beforeEach(({ skip, onTestFailed }) => (isFound ? skip() : onTestFailed(() => (isFound = ${cases.length === 1}))));
    describe("#${at}", () => import("./${at}.bundle.mjs"));`;
}

/** Bundles the current run. It parses a file again only when it has changed. */
function bundlerFor(root: string, current: () => TestRun): Promise<BuildContext> {
  const { plugins = [], ...options } = optionsFor(root, () => current().changes);
  const setup = textOf(root, SETUP) === "" ? [] : [SETUP];
  return context({
    ...options,
    stdin: { contents: 'import "current-test";', resolveDir: root },
    // The server looks for its package above its module, and the bundle lies below that package.
    define: {},
    format: "esm",
    write: false,
    // The packages declare that no file has side effects, which would drop the test itself.
    ignoreAnnotations: true,
    plugins: [
      ...plugins,
      {
        name: "test",
        setup(build) {
          build.onResolve({ filter: /^current-test$/ }, ({ path }) => ({ path, namespace: "test" }));
          build.onLoad({ filter: /^/, namespace: "test" }, () => ({
            contents: [...setup, current().file].map((file) => `import "./${file}";`).join("\n"),
            resolveDir: root,
          }));
          // Tests find their data relative to their own files.
          build.onLoad({ filter: /\/test\/.*\.ts$/ }, ({ path }) => ({
            contents: readFileSync(path, "utf8").replaceAll("import.meta.url", JSON.stringify(pathToFileURL(path))),
            loader: "ts",
          }));
        },
      },
    ],
  });
}
