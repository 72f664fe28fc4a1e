/** `kvorum status --jobs`: what each member's background jobs wait for. */
import type { JobsView, JobView } from "@kvorum/core";
import type { KvorumApi } from "./api.js";
import { CliError } from "./exit.js";
import { formatTime, plural, printable, type Colours } from "./output.js";
import { columns } from "./table.js";

const NO_REPORT = {
  unreachable: "is not responding",
  unsupported: "does not report its jobs, which needs release 0.4 or later",
};

/** A node of 0.3 does not have the route, so it cannot ask the other members either. */
export async function askJobs(api: KvorumApi, node: string): Promise<JobsView> {
  try {
    return await api.json<JobsView>("/v1/jobs");
  } catch (error) {
    if (!(error instanceof CliError) || error.problem.status !== 404) throw error;
    return { members: [{ node, state: "unsupported", jobs: [] }] };
  }
}

export function jobsText({ members }: JobsView, colours: Colours): string {
  const sections = members.map(({ node, state, jobs }) => {
    if (state !== "reported") return `\n${printable(node)} ${NO_REPORT[state]}\n`;
    const rows = jobs.flatMap(rowsOf);
    const table = rows.length === 0 ? "" : columns(colours, [`job of ${printable(node)}`, "since", "waits for"], rows);
    const idle = jobs.length - rows.length;
    const summary = `${rows.length === 0 ? "all " : ""}${plural(idle, "job")} of ${printable(node)} ${idle === 1 ? "is" : "are"} idle\n`;
    // A reason may be long, so it gets a line of its own.
    const failures = jobs.flatMap(({ name, lastFailure: last }) =>
      last === null ? [] : `${printable(name)} last failed at ${formatTime(last.at)}: ${printable(last.reason)}`,
    );
    return `\n${table}${summary}${failures.map((line) => `${colours.yellow(line)}\n`).join("")}`;
  });
  return sections.join("");
}

/** None for an idle job. */
function rowsOf({ name, waitsFor, since, tasks }: JobView): string[][] {
  if (waitsFor === null || since === null) return [];
  const more = tasks > 1 ? ` (the oldest of ${tasks} waits)` : "";
  return [[printable(name), formatTime(since), printable(waitsFor) + more]];
}
