/** The table of a node's background jobs. A job is a scope with a name, so that operators see what it waits for (decision 1). */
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

  /** For a job whose tasks are started by events. */
  scope(name: string): Scope {
    let scope = this.#scopes.get(name);
    if (scope === undefined) this.#scopes.set(name, (scope = new Scope(this.clock)));
    if (this.#isStopped) scope.stop();
    return scope;
  }

  /** Ends a job whose subject is gone, such as a link that was removed. */
  remove(name: string): void {
    this.#scopes.get(name)?.stop();
    this.#scopes.delete(name);
  }

  /** Ends every task and timer. None starts afterwards. */
  stop(): void {
    this.#isStopped = true;
    for (const scope of this.#scopes.values()) scope.stop();
  }

  /** By name. */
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
