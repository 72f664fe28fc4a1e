/** `kvorum status --jobs`: what each member's background jobs wait for. */
import type { JobsView, JobView } from "@kvorum/core";
import { formatTime, plural, printable, type Colours } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";

export function jobsText({ members }: JobsView, colours: Colours): string {
  const sections = members.map(({ node, state, jobs }) => {
    if (state !== "reported") return `\n${printable(node)} is not responding\n`;
    const rows = jobs.flatMap(rowsOf);
    const table = rows.length === 0 ? "" : columns(colours, [`job of ${printable(node)}`, "since", "waits for"], rows);
    const idle = jobs.length - rows.length;
    const summary = `${rows.length === 0 ? "all " : ""}${plural(idle, "job")} of ${printable(node)} ${idle === 1 ? "is" : "are"} idle\n`;
    // Each job's last failure gets a line below the table, because its reason may be long.
    const failures = jobs.flatMap(({ name, lastFailure: last }) =>
      last === null ? [] : `${printable(name)} last failed at ${formatTime(last.at)}: ${printable(last.reason)}`,
    );
    return `\n${table}${summary}${failures.map((line) => `${colours.yellow(line)}\n`).join("")}`;
  });
  return sections.join("");
}

/**
 * The row of a background job in the table of `kvorum status --jobs`: since when it waits, and for what. An idle job
 * gets no row.
 */
function rowsOf({ name, waitsFor, since, tasks }: JobView): string[][] {
  if (waitsFor === null || since === null) return [];
  const more = tasks > 1 ? ` (the oldest of ${tasks} waits)` : "";
  return [[printable(name), formatTime(since), printable(waitsFor) + more]];
}
