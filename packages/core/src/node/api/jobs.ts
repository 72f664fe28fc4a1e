/** What operators see of the members' background jobs. */

/** Times are in milliseconds since the epoch. */
export interface JobView {
  readonly name: string;
  /** The wait that has lasted longest. Null if the job has nothing to do. */
  readonly waitsFor: string | null;
  readonly since: number | null;
  /** How many of its tasks wait. */
  readonly tasks: number;
  readonly lastFailure: { readonly reason: string; readonly at: number } | null;
}

export interface MemberJobs {
  readonly node: string;
  /** `unsupported`: the member runs a release that does not report its jobs. Unless it is `reported`, `jobs` is empty. */
  readonly state: "reported" | "unreachable" | "unsupported";
  readonly jobs: readonly JobView[];
}

export interface JobsView {
  readonly members: readonly MemberJobs[];
}
