/** The last lines of a test run. The failures come last, because a CI shows the end of the output first. */

const LONGEST_SHOWN = 10;

const timed = (seconds, name) => `${String(Math.round(seconds)).padStart(5)} s  ${name}`;

/** Each file's seconds. One that runs in several steps has its longest time. */
export function fileTimesOf(results) {
  const all = Object.values(results).flatMap(({ files = {} }) => Object.entries(files));
  return Object.fromEntries(all.sort(([, a], [, b]) => a - b));
}

export function timesText(results) {
  const longest = Object.entries(fileTimesOf(results)).sort(([, a], [, b]) => b - a);
  return [
    ...(longest.length > 0 ? ["the longest files:"] : []),
    ...longest.slice(0, LONGEST_SHOWN).map(([file, seconds]) => timed(seconds, file)),
    "the steps:",
    ...Object.entries(results).map(([name, { seconds = 0 }]) => timed(seconds, name)),
  ].join("\n");
}

/** One text for each step that has not passed. */
export function failuresOf(results) {
  return Object.entries(results)
    .filter(([, { status }]) => status !== 0)
    .map(([name, { command, status, excerpts = [], failedFiles = [] }]) => {
      const end = status === undefined ? "did not end" : `ended with ${status}`;
      return [
        ...excerpts,
        `FAILED: the step '${name}' (${command}) ${end}`,
        ...failedFiles.map((file) => `  ${file}`),
      ].join("\n");
    });
}
