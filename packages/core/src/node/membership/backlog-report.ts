/**
 * Decides when a member reports its backlog to the others: in the next gossip round after a change. It repeats nothing, so that the gossip of an idle
 * cluster carries only heartbeats.
 */
import type { Clock } from "../../ports/clock.js";
import type { BacklogFact } from "./facts.js";

/** The work that this member still has to do for others: hints to deliver and partitions to transfer. */
export type Backlog = Omit<BacklogFact, "reportedAtMs">;

export const NO_BACKLOG: Backlog = { hints: 0, hintBytes: 0, oldestHintMs: 0, oldestTransferMs: 0 };

export class BacklogReport {
  #reported: Backlog | undefined;

  constructor(readonly clock: Clock) {}

  /** Call this once in each round. Returns the report to send, or undefined if none is due. */
  due(backlog: Backlog): BacklogFact | undefined {
    if (this.#reported !== undefined && isSame(backlog, this.#reported)) return undefined;
    this.#reported = backlog;
    return { ...backlog, reportedAtMs: Math.max(0, Math.floor(this.clock.wallMs())) };
  }
}

function isSame(a: Backlog, b: Backlog): boolean {
  return (
    a.hints === b.hints &&
    a.hintBytes === b.hintBytes &&
    a.oldestHintMs === b.oldestHintMs &&
    a.oldestTransferMs === b.oldestTransferMs
  );
}
