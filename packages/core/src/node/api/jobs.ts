/** What operators see of the members' background jobs. */
import type { JobView } from "../jobs.js";

export type { JobView };

export interface MemberJobs {
  readonly node: string;
  /** `unsupported`: the member runs a release that does not report its jobs. Unless it is `reported`, `jobs` is empty. */
  readonly state: "reported" | "unreachable" | "unsupported";
  readonly jobs: readonly JobView[];
}

export interface JobsView {
  readonly members: readonly MemberJobs[];
}
