/**
 * Every check, cheapest first. `short` (npm test) and `more` (npm run test:more) each run one tier of the test files
 * (tiers.mjs). `long` (npm run test:long) runs all of them, with the full counts. `--failed` repeats only the steps and
 * files that did not pass in the last run. `more --shard=I/N` runs the I-th of N parts, so that several machines share the tier.
 */
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { Steps, Stopped } from "./runner/steps.mjs";
import { failuresOf, timesText } from "./runner/summary.mjs";

const sim = (flags) => `npm run --silent sim -- ${flags}`;
const beginTests = (project) => steps.begin(project, `vitest run --project '${project}*'${shardFlags}`);
const tests = (project) => beginTests(project)();
const build = () => steps.run("build", "npm run --silent build", { isNeeded: true });
/** Only the tests on real processes need them, so they are installed beside the first steps. */
const beginPrograms = () => steps.begin("programs", "bash test/programs.sh");
/** Seeds only compute, and have no deadline. So they get the time in which the other tests wait. The last shard has the fewest files. */
const beginSeeds = (name, flags) =>
  shard === shards ? steps.begin(name, sim(flags), { isIdle: true }) : async () => {};

async function checks() {
  const begun = [
    steps.begin("types", "tsc -p tsconfig.types.json"),
    steps.begin("playground", "tsc -p packages/playground"),
    steps.begin("browser", "tsc -p packages/core/tsconfig.browser.json"),
    steps.begin("lint", "oxlint --type-aware --deny-warnings"),
    steps.begin("structure", "node test/structure.mjs"),
    steps.begin("format", "oxfmt --check ."),
    steps.begin("size", "size-limit"),
  ];
  for (const end of begun) await end();
}

const runs = {
  async short() {
    await build();
    await checks();
    const seeds = beginSeeds("sim", "--seeds 5 --first 201");
    await tests("unit");
    await tests("outside");
    await seeds();
  },
  async more() {
    const programs = beginPrograms();
    await build();
    const seeds = beginSeeds("sim", "--seeds 15");
    const idle = beginTests("idle");
    await tests("unit");
    await tests("general-path");
    await programs();
    const linked = beginSeeds("links", "--links --seeds 4 --workers 1");
    await tests("outside");
    await tests("secure");
    await tests("url");
    await idle();
    await seeds();
    await linked();
  },
  async long() {
    const programs = beginPrograms();
    await build();
    await checks();
    await tests("unit");
    await tests("general-path");
    await programs();
    await tests("outside");
    await steps.run("sim", sim("--minutes 30"));
    await steps.run("lull", sim("--contending --lull"));
    await steps.run("links", sim("--links --seeds 1000"));
    await steps.run("applications", sim("--applications --seeds 500"));
    await steps.run("subscribing", sim("--subscribing --seeds 300"));
    await steps.run("offline", sim("--offline --seeds 300"));
    await steps.run("administration", sim("--administration --seeds 500"));
    await steps.run("queries", sim("--queries --seeds 500"));
    await steps.run("slow", sim("--slow --seeds 300"));
    await steps.run("large", sim("--seeds 4 --nodes 200"));
    await tests("secure");
    await tests("url");
  },
};

const [mode, ...flags] = process.argv.slice(2);
const [isSharded, shard, shards] = (mode === "more" && /^--shard=(\d+)\/(\d+)$/.exec(flags.join(" "))) || [];
const shardFlags = isSharded ? ` --shard=${shard}/${shards} --passWithNoTests` : "";
const isKnown = isSharded || flags.every((flag) => flag === "--failed");
if (!Object.hasOwn(runs, mode) || !isKnown || process.env.npm_execpath === undefined) {
  console.error("usage: npm test | npm run test:more | npm run test:long; add `-- --failed` to repeat what has failed");
  console.error("       npm run test:more -- --shard=1/3");
  process.exit(2);
}
const root = join(import.meta.dirname, "..");
const scratch = mkdtempSync(join(tmpdir(), "kvorum-tests-"));
process.on("exit", () => rmSync(scratch, { recursive: true }));

/** A folder with Node.js, npm and the shell that npm needs. With no more on the path, a test that needs another program fails on every machine. */
function nodeAlone() {
  const folder = mkdtempSync(join(scratch, "path-"));
  const programs = { node: process.execPath, npm: process.env.npm_execpath, sh: "/bin/sh" };
  for (const [name, path] of Object.entries(programs)) symlinkSync(path, join(folder, name));
  return folder;
}

const programs = mode === "short" ? nodeAlone() : process.env.PATH;

const env = {
  ...process.env,
  PATH: [join(root, "node_modules/.bin"), programs].join(delimiter),
  // What was built runs in a third less time than the sources (vitest.config.ts).
  KVORUM_TEST_BUILT: "1",
  KVORUM_TEST_LONG: mode === "long" ? "1" : undefined,
  KVORUM_TEST_TIER: mode === "long" ? undefined : mode,
  // The tests start the same programs thousands of times. The long run starts them as users do.
  NODE_COMPILE_CACHE: mode === "long" ? undefined : join(scratch, "compiled"),
  // Otherwise npm writes its logs into the home folder, and `kvorum` the members that it has met.
  XDG_STATE_HOME: join(scratch, "state"),
  npm_config_logs_max: "0",
  npm_config_update_notifier: "false",
};

const steps = new Steps({
  file: join(root, `test-results/${mode}.json`),
  repeatsFailed: flags.includes("--failed"),
  cwd: root,
  env,
  write: (text) => process.stdout.write(text),
});

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => steps.stop());
const stops = [];
await runs[mode]().catch((error) => {
  steps.stop();
  if (!(error instanceof Stopped)) throw error;
  stops.push(`STOPPED: ${error.message}`);
});
const failures = [...failuresOf(steps.results), ...stops];
console.log(timesText(steps.results));
if (failures.length === 0) console.log(`all passed, ${Math.round(performance.now() / 1_000)} s`);
else {
  console.error(
    [...failures, `\`npm run ${process.env.npm_lifecycle_event} -- --failed\` repeats only these.`].join("\n"),
  );
  process.exitCode = 1;
}
