/** Asks all members what their background jobs wait for (`GET /v1/jobs`, I933). */
import { ok, type Outcome } from "../../base/failure.js";
import type { Task } from "../../base/task.js";
import type { JobsView, JobView, MemberJobs } from "../api/jobs.js";
import type { Jobs } from "../jobs.js";
import { allNames, askMembers, reachable, type Members } from "./ask-members.js";

/** The jobs travel as a report in JSON (api-reports.ts). A member of 0.3 knows that message, and answers it with an empty report. */
export const JOBS_TOPIC = "jobs";

export function* jobsReport(members: Members & { readonly jobs: Jobs }, timeoutMs: number): Task<Outcome<JobsView>> {
  const { self } = members.environment;
  // Taken before this task waits, so that the report does not show itself.
  const own = members.jobs.view();
  const others = reachable(members).filter((name) => name !== self);
  const replies = yield* askMembers(members, others, { kind: "report", topic: JOBS_TOPIC }, timeoutMs, () => {});
  const viewOf = (node: string): MemberJobs => {
    if (node === self) return { node, state: "reported", jobs: own };
    const said = replies.get(node);
    if (said?.kind !== "report-said") return { node, state: "unreachable", jobs: [] };
    const jobs = jobsIn(said.json);
    return jobs === undefined ? { node, state: "unsupported", jobs: [] } : { node, state: "reported", jobs };
  };
  // A node that is joining or has left is not in the table, but its jobs may be the reason for the question.
  return ok({ members: [...new Set([...allNames(members), self])].map(viewOf) });
}

function jobsIn(json: string): JobView[] | undefined {
  try {
    const jobs: unknown = JSON.parse(json);
    return Array.isArray(jobs) && jobs.every(isJob) ? jobs : undefined;
  } catch {
    return undefined;
  }
}

function isJob(job: Partial<JobView> | null): job is JobView {
  if (typeof job?.name !== "string" || !Number.isInteger(job.tasks)) return false;
  const { waitsFor, since, lastFailure } = job;
  const isWait = waitsFor === null ? since === null : typeof waitsFor === "string" && Number.isInteger(since);
  return (
    isWait && (lastFailure === null || (typeof lastFailure?.reason === "string" && Number.isInteger(lastFailure.at)))
  );
}
