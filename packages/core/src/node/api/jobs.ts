/** What operators see of the members' background jobs. */

/** The state of one background job. Times are in milliseconds since the epoch. */
export interface JobView {
  readonly name: string;
  /** What the job's longest-waiting task is waiting for. Null if the job has nothing to do. */
  readonly waitsFor: string | null;
  readonly since: number | null;
  /**
   * How many of the job's tasks have started and are now suspended, waiting for something such as a reply or a timer.
   */
  readonly tasks: number;
  readonly lastFailure: { readonly reason: string; readonly at: number } | null;
}

export interface MemberJobs {
  readonly node: string;
  /**
   * Whether the member has reported its jobs. `unsupported` means that it runs a release that cannot. `jobs` is empty
   * unless the state is `reported`.
   */
  readonly state: "reported" | "unreachable";
  readonly jobs: readonly JobView[];
}

export interface JobsView {
  readonly members: readonly MemberJobs[];
}
