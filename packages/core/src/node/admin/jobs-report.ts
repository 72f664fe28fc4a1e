/** Asks all members what their background jobs wait for (`GET /v1/jobs`, I933). */
import { ok, type Outcome } from "../../base/failure.js";
import type { Task } from "../../base/task.js";
import type { JobsView, JobView, MemberJobs } from "../api/jobs.js";
import type { Jobs } from "../jobs.js";
import { allNames, askMembers, reachable, type Members } from "./ask-members.js";

/** The topic under which members send their jobs, as a JSON report (api-reports.ts). */
export const JOBS_TOPIC = "jobs";

export function* jobsReport(members: Members & { readonly jobs: Jobs }, timeoutMs: number): Task<Outcome<JobsView>> {
  const { self } = members.environment;
  // List this node's own jobs before asking the other members. This request runs in a job too, and would otherwise show
  // up in its own report as waiting for them.
  const own = members.jobs.view();
  const others = reachable(members).filter((name) => name !== self);
  const replies = yield* askMembers(members, others, { kind: "report", topic: JOBS_TOPIC }, timeoutMs, () => {});
  const viewOf = (node: string): MemberJobs => {
    if (node === self) return { node, state: "reported", jobs: own };
    const said = replies.get(node);
    const jobs = said?.kind === "report-said" ? jobsIn(said.json) : undefined;
    return jobs === undefined ? { node, state: "unreachable", jobs: [] } : { node, state: "reported", jobs };
  };
  // Include this node even if it is not in the member table, as when it is joining or has left. Its jobs may be why the
  // operator asks.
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
