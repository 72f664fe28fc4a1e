/**
 * The table of a node's background jobs. A job is a named `Scope`: a group of tasks and timers that are stopped
 * together. The name lets operators see what each job is waiting for (decision 1).
 */
import { Scope } from "../base/scope.js";
import type { Task } from "../base/task.js";
import type { Clock } from "../ports/clock.js";
import type { JobView } from "./api/jobs.js";

export class Jobs {
  readonly #scopes = new Map<string, Scope>();
  #isStopped = false;

  constructor(private readonly clock: Clock) {}

  /** Starts a job that is one task: `jobs.add("reaper", reaper.run())`. */
  add(name: string, task: Task): void {
    this.scope(name).start(task);
  }

  /**
   * Returns the `Scope` of the job with this name: the group of its tasks and timers, which are cancelled together. The
   * job is created if necessary. A job that is not one long task starts a task in this group whenever an event requires
   * one.
   */
  scope(name: string): Scope {
    const scope = this.#scopes.getOrInsertComputed(name, () => new Scope(this.clock));
    if (this.#isStopped) scope.stop();
    return scope;
  }

  /** Stops a job and removes it from the table, because what it worked on is gone, such as a link that was removed. */
  remove(name: string): void {
    this.#scopes.get(name)?.stop();
    this.#scopes.delete(name);
  }

  /** Cancels the tasks and timers of all jobs. Jobs that are added afterwards do not run. */
  stop(): void {
    this.#isStopped = true;
    for (const scope of this.#scopes.values()) scope.stop();
  }

  /** Describes what each job is waiting for and why it last failed, sorted by the job's name. */
  view(): JobView[] {
    const toWallMs = this.clock.wallMs() - this.clock.monotonicMs();
    const views = [...this.#scopes].map(([name, scope]): JobView => {
      const waits = scope.waits().sort((a, b) => a.sinceMs - b.sinceMs);
      const [longest] = waits;
      const failure = scope.lastFailure;
      return {
        name,
        waitsFor: longest?.what ?? null,
        since: longest === undefined ? null : Math.round(longest.sinceMs + toWallMs),
        tasks: waits.length,
        lastFailure: failure === undefined ? null : { reason: failure.reason, at: Math.round(failure.atMs + toWallMs) },
      };
    });
    return views.sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}
