// tier: short
/** The runner goes on after a failed step, reports all of them, records each file's time, and repeats only what has failed. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { LongestFirst } from "./longest-first.js";
import { readResults, Steps, Stopped } from "./steps.mjs";
import { failuresOf, fileTimesOf } from "./summary.mjs";

const modules = join(import.meta.dirname, "../../node_modules");

/** A project whose steps and tests note that they ran, and fail while a file of their name says so. */
function project() {
  const cwd = mkdtempSync(join(tmpdir(), "kvorum-runner-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const put = (name, text) => writeFileSync(join(cwd, name), text);
  put("ran", "");
  put(
    "act.mjs",
    `import { appendFileSync, existsSync } from "node:fs";
    export function act(name) {
      appendFileSync("ran", name + " ");
      if (existsSync(name + ".fails")) throw new Error(name + " is broken");
    }
    if (process.argv[1].endsWith("act.mjs")) act(process.argv[2]);`,
  );
  const file = join(cwd, "results/run.json");
  return {
    cwd,
    file,
    put,
    breaks: (...names) => names.forEach((name) => put(`${name}.fails`, "")),
    mend: (name) => rmSync(join(cwd, `${name}.fails`)),
    steps: (repeatsFailed) => new Steps({ file, repeatsFailed, cwd, env: { PATH: process.env.PATH }, write: () => {} }),
    /** What has run since the last call. */
    ran: () => {
      const names = readFileSync(join(cwd, "ran"), "utf8").split(" ").filter(Boolean);
      put("ran", "");
      return names.sort();
    },
  };
}

async function runAll(steps) {
  await steps.run("build", "node act.mjs build", { isNeeded: true });
  const end = steps.begin("beside", "node act.mjs beside");
  for (const name of ["first", "second"]) await steps.run(name, `node act.mjs ${name}`);
  await end();
  return failuresOf(steps.results);
}

it("reports every failed step with its output, and repeats only those", async () => {
  const { breaks, mend, steps, ran } = project();
  breaks("beside", "first");
  expect(await runAll(steps(false))).toEqual([
    expect.stringMatching(/beside is broken.*FAILED: the step 'beside'/s),
    expect.stringMatching(/first is broken.*FAILED: the step 'first'/s),
  ]);
  expect(ran()).toEqual(["beside", "build", "first", "second"]);

  mend("first");
  expect(await runAll(steps(true))).toEqual([expect.stringContaining("the step 'beside'")]);
  expect(ran()).toEqual(["beside", "build", "first"]);

  mend("beside");
  expect(await runAll(steps(true))).toEqual([]);
  expect(ran()).toEqual(["beside", "build"]);

  await runAll(steps(false));
  expect(ran()).toHaveLength(4);
});

it("ends when the build fails, and then repeats all that has not run", async () => {
  const { breaks, mend, steps, ran } = project();
  breaks("build");
  await expect(runAll(steps(false))).rejects.toThrow(Stopped);
  expect(ran()).toEqual(["build"]);
  mend("build");
  expect(await runAll(steps(true))).toEqual([]);
  expect(ran()).toHaveLength(4);
});

it("counts an interrupted step as failed, and begins no other", async () => {
  const steps = project().steps(false);
  const end = steps.begin("endless", `node --eval "setInterval(() => {}, 1000)"`);
  steps.stop();
  await end();
  expect(() => steps.begin("next", "node --version")).toThrow(Stopped);
  expect(failuresOf(steps.results)).toEqual([expect.stringContaining("ended with SIGTERM")]);
});

it("records the time of each file of Vitest, and repeats only the failed ones", async () => {
  const { cwd, file, put, breaks, mend, steps, ran } = project();
  symlinkSync(modules, join(cwd, "node_modules"));
  const reporter = JSON.stringify(join(import.meta.dirname, "file-reporter.ts"));
  put(
    "vitest.config.mjs",
    `import { FileReporter } from ${reporter};
    export default { cacheDir: "cache", test: { reporters: ["default", new FileReporter(process.env.KVORUM_TEST_REPORT)] } };`,
  );
  const tests = { good: "good.test.mjs", bad: "it's bad.test.mjs" };
  for (const [name, path] of Object.entries(tests))
    put(path, `import { act } from "./act.mjs"; test("works", () => act("${name}"));`);
  const run = async (repeatsFailed) => {
    await steps(repeatsFailed).run("unit", "node node_modules/vitest/vitest.mjs run --globals");
    return failuresOf(readResults(file));
  };

  breaks("bad");
  expect(await run(false)).toEqual([expect.stringMatching(/bad is broken.*\n {2}it's bad\.test\.mjs$/s)]);
  expect(ran()).toEqual(["bad", "good"]);
  mend("bad");
  expect(await run(true)).toEqual([]);
  expect(ran()).toEqual(["bad"]);
  expect(fileTimesOf(readResults(file))).toEqual({
    "good.test.mjs": expect.any(Number),
    "it's bad.test.mjs": expect.any(Number),
  });
});

it("starts new files first and then the longest, and gives each file to one shard", async () => {
  const { cwd: root, put } = project();
  mkdirSync(join(root, "test/runner"), { recursive: true });
  put("test/runner/times.json", JSON.stringify({ long: 90, equal: 5, same: 5, quick: 0 }));
  const files = ["quick", "same", "new", "equal", "long"].map((name) => ({
    name,
    moduleId: join(root, name),
    project: { name: "unit" },
  }));
  const sequencer = (shard) => new LongestFirst({ config: { root, shard } });
  const names = async (chosen) => (await chosen).map(({ name }) => name);
  expect(await names(sequencer().sort(files))).toEqual(["new", "long", "equal", "same", "quick"]);
  expect(await names(sequencer({ index: 1, count: 2 }).shard(files))).toEqual(["new", "equal", "quick"]);
  expect(await names(sequencer({ index: 2, count: 2 }).shard(files.toReversed()))).toEqual(["long", "same"]);
});
