/** Writes to the log when a member becomes slow, and when it has recovered (I1441). That includes this node itself. */
import type { Environment } from "../environment.js";
import type { Membership } from "./membership.js";
import type { SlowMembers } from "./slow-members.js";

export interface SlowLogOptions {
  readonly environment: Pick<Environment, "clock" | "log">;
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  readonly slowMembers: Pick<SlowMembers, "isSlow">;
}

export class SlowLog {
  readonly #options: SlowLogOptions;
  /** For each member that was logged as slow, when that happened, on the monotonic clock. */
  readonly #sinceMs = new Map<string, number>();

  constructor(options: SlowLogOptions) {
    this.#options = options;
  }

  /**
   * Logs each member that has become slow, or has recovered, since the previous call. Called in each round of gossip.
   */
  look(): void {
    const { environment, membership, slowMembers } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    for (const [name, sinceMs] of this.#sinceMs) {
      if (slowMembers.isSlow(name)) continue;
      this.#sinceMs.delete(name);
      // A member that no longer counts as slow because it now seems down has not recovered, so nothing is logged here.
      // handoff/outage-log.ts logs its outage.
      if (membership.seemsAlive(name))
        environment.log("info", "member no longer slow", { member: name, slowMs: Math.round(nowMs - sinceMs) });
    }
    for (const { name } of membership.memberTable.members()) {
      if (this.#sinceMs.has(name) || !slowMembers.isSlow(name)) continue;
      this.#sinceMs.set(name, nowMs);
      environment.log("warn", "member slow", { member: name });
    }
  }
}
