/**
 * What the last runs of both tiers have left in `test-results/`. `failures` prints their failed steps, at the end of `.ci/run`.
 * `times` (npm run test:times) keeps the seconds of each file for longest-first.ts.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { readResults } from "./steps.mjs";
import { failuresOf, fileTimesOf } from "./summary.mjs";

const tiers = ["short", "more"].map((tier) =>
  readResults(join(import.meta.dirname, `../../test-results/${tier}.json`)),
);

if (process.argv[2] === "failures") {
  console.error([...tiers.flatMap(failuresOf), "`.ci/run --failed` repeats only these."].join("\n"));
} else if (tiers.some((results) => results.outside?.files === undefined)) {
  console.error("The times come from whole runs: run `npm test` and `npm run test:more` first.");
  process.exitCode = 1;
} else {
  const times = tiers
    .flatMap((results) => Object.entries(fileTimesOf(results)))
    .map(([file, seconds]) => [file, Math.round(seconds)])
    .sort(([fileA, a], [fileB, b]) => b - a || (fileA < fileB ? -1 : 1));
  const text = JSON.stringify(Object.fromEntries(times), undefined, 2);
  writeFileSync(join(import.meta.dirname, "times.json"), `${text}\n`);
  console.log(`kept the times of ${times.length} files`);
}
