/**
 * Each test file belongs to one tier, and states it in its first line:
 *
 *     // tier: short    `npm test`: it is quick, and needs Node.js alone
 *     // tier: more     `npm run test:more`: it is slow, or needs other programs, root or a registry
 *
 * A file in a package is `short` unless it says otherwise. CI runs both tiers, so no file can be left out.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const TIERS = ["short", "more"];

function testFiles(root) {
  const folders = ["test", ...readdirSync(join(root, "packages")).map((name) => `packages/${name}/test`)];
  return folders
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((file) => join(folder, file)))
    .filter((file) => file.endsWith(".test.ts"));
}

function tierOf(root, file) {
  const [, stated] = /^\/\/ tier: (.*)/.exec(readFileSync(join(root, file), "utf8")) ?? [];
  const tier = stated ?? (file.startsWith("packages/") ? "short" : undefined);
  if (!TIERS.includes(tier)) throw new Error(`the first line of ${file} must be "// tier: short" or "// tier: more"`);
  return tier;
}

function unitFilesWith(pattern, root) {
  return testFiles(root).filter(
    (file) => file.startsWith("packages/") && pattern.test(readFileSync(join(root, file), "utf8")),
  );
}

/** The files of packages that replace the global timers. */
export const filesInFakeTime = (root) => unitFilesWith(/useFakeTimers/, root);

/** The core's and the simulator's tests run in virtual time. The test of the simulator's command only waits for that command. */
const COMPUTES = /^(packages\/(core|simulator)\/|test\/simulation\.test\.ts$)/;
/** A test's own time limit, as an option or as its last argument. The tools for known bugs give one to their runs of Vitest. */
const DEADLINE = /\btimeout: |^ *},\s+([\dA-Z_]+|count\(.*\)),?\s*\);|useFakeTimers|bugs\/search\.js/m;

/** The slow files that only compute and have no deadline. They can wait for the CPU time that the other tests leave. */
export function idleFiles(root) {
  return testFiles(root).filter(
    (file) =>
      COMPUTES.test(file) && tierOf(root, file) === "more" && !DEADLINE.test(readFileSync(join(root, file), "utf8")),
  );
}

/** The files that a run of this tier leaves out. Without a tier, all files run. */
export function filesOutside(tier, root) {
  return tier === undefined ? [] : testFiles(root).filter((file) => tierOf(root, file) !== tier);
}
