/**
 * Every check, cheapest first, until one fails. `short` (npm test) and `more` (npm run test:more) each run one tier
 * of the test files (tiers.mjs). `long` (npm run test:long) runs all of them, with the full counts.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { constants, setPriority, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { stripVTControlCharacters } from "node:util";

const root = join(import.meta.dirname, "..");
const scratch = mkdtempSync(join(tmpdir(), "kvorum-tests-"));
process.on("exit", () => rmSync(scratch, { recursive: true }));
const times = [];
const running = new Set();
const secondsSince = (startMs) => Math.round((performance.now() - startMs) / 1_000);

/** A folder with Node.js, npm and the shell that npm needs. With no more on the path, a test that needs another program fails on every machine. */
function nodeAlone() {
  const folder = mkdtempSync(join(scratch, "path-"));
  const programs = { node: process.execPath, npm: process.env.npm_execpath, sh: "/bin/sh" };
  for (const [name, path] of Object.entries(programs)) symlinkSync(path, join(folder, name));
  return folder;
}

/** Starts a step. Returns the function that shows its output, waits for its end, and ends the run if it has failed. */
function begin(name, command, { isIdle = false } = {}) {
  const startMs = performance.now();
  const child = spawn(`exec ${command}`, { cwd: root, env, shell: true, stdio: ["ignore", "pipe", "pipe"] });
  if (isIdle) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  running.add(child);
  let output = "";
  let isShown = false;
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text) => {
      output += text;
      if (isShown) process.stdout.write(text);
    });
  }
  const ended = once(child, "close").then(([code, signal]) => {
    running.delete(child);
    times.push(`${name.padEnd(12)} ${String(secondsSince(startMs)).padStart(4)} s`);
    return code ?? signal;
  });
  return async () => {
    process.stdout.write(`── ${name}: ${command}\n${output}`);
    isShown = true;
    const status = await ended;
    if (status === 0) return;
    // Once more at the end, because that is what a CI shows first.
    const failures = stripVTControlCharacters(output).match(/^ FAIL .*(\n.+){0,6}/gm) ?? [];
    throw new Error(
      [...failures.slice(0, 3), `FAILED: the step '${name}' (${command}) ended with ${status}`].join("\n"),
    );
  };
}

const step = (name, command) => begin(name, command)();
const sim = (flags) => `npm run --silent sim -- ${flags}`;
const tests = (project) => step(project, `vitest run --project '${project}*'`);
const build = () => step("build", "npm run --silent build");
const secure = () =>
  step("secure", "env KVORUM_TEST_TIER= KVORUM_TEST_SECURE=1 vitest run --project outside test/contract-");
/** Only the tests on real processes need them, so they are installed beside the first steps. */
const beginPrograms = () => begin("programs", "bash test/programs.sh");
/** The seeds only compute, and have no deadline. So they get the time in which the other tests wait. */
const beginSeeds = (flags) => begin("sim", sim(flags), { isIdle: true });

async function checks() {
  const begun = [
    begin("types", "tsc -p tsconfig.types.json"),
    begin("playground", "tsc -p packages/playground"),
    begin("lint", "oxlint --type-aware --deny-warnings"),
    begin("structure", "node test/structure.mjs"),
    begin("format", "oxfmt --check ."),
    begin("size", "size-limit"),
  ];
  for (const end of begun) await end();
}

const runs = {
  async short() {
    await build();
    await checks();
    const seeds = beginSeeds("--seeds 5 --first 201");
    await tests("unit");
    await tests("outside");
    await seeds();
  },
  async more() {
    const programs = beginPrograms();
    await build();
    const seeds = beginSeeds("--seeds 12");
    await tests("unit");
    await tests("general-path");
    await programs();
    const linked = begin("links", sim("--links --seeds 6 --workers 1"), { isIdle: true });
    await tests("outside");
    await seeds();
    await linked();
    await secure();
  },
  async long() {
    const programs = beginPrograms();
    await build();
    await checks();
    await tests("unit");
    await tests("general-path");
    await programs();
    await tests("outside");
    await step("sim", sim("--minutes 30"));
    await step("lull", sim("--contending --lull"));
    await step("links", sim("--links --seeds 1000"));
    await step("large", sim("--seeds 4 --nodes 200"));
    await secure();
  },
};

const mode = process.argv[2];
if (!Object.hasOwn(runs, mode) || process.env.npm_execpath === undefined) {
  console.error("usage: npm test | npm run test:more | npm run test:long");
  process.exit(2);
}
const env = {
  ...process.env,
  PATH: [join(root, "node_modules/.bin"), mode === "short" ? nodeAlone() : process.env.PATH].join(delimiter),
  // What was built runs in a third less time than the sources (vitest.config.ts).
  KVORUM_TEST_BUILT: "1",
  KVORUM_TEST_LONG: mode === "long" ? "1" : undefined,
  KVORUM_TEST_TIER: mode === "long" ? undefined : mode,
  // Otherwise npm writes its logs into the home folder, and `kvorum` the members that it has met.
  XDG_STATE_HOME: join(scratch, "state"),
  npm_config_logs_max: "0",
  npm_config_update_notifier: "false",
};

function endSteps() {
  for (const child of running) {
    child.kill();
    // A process that the step has started may still hold them open.
    child.stdout.destroy();
    child.stderr.destroy();
  }
}

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, endSteps);
try {
  await runs[mode]();
  console.log([...times, `all passed, ${secondsSince(0)} s`].join("\n"));
} catch (error) {
  console.error([...times, error.message].join("\n"));
  process.exitCode = 1;
  endSteps();
}
