/**
 * Decides when a member reports its backlog (undelivered hints and unfinished transfers of partitions) to the others:
 * in the next gossip round after a change, and otherwise once a minute. So the gossip of an idle cluster carries little
 * but heartbeats.
 */
import type { Clock } from "../../../ports/clock.js";
import type { BacklogFact } from "../facts/facts.js";

/** The work that this member still has to do for others: hints to deliver and partitions to transfer. */
export type Backlog = Omit<BacklogFact, "reportedAtMs">;

export const NO_BACKLOG: Backlog = { hints: 0, hintBytes: 0, oldestHintMs: 0, oldestTransferMs: 0 };

/**
 * A member reports its backlog of undelivered hints again after this time, even if it is unchanged. If the member later
 * goes down, its last report shows up to which time it had delivered all its hints. Tombstones from before that time
 * can then be removed without waiting for that member (decision 23).
 */
const REPEATED_AFTER_MS = 60_000;

export class BacklogReport {
  #reportedAtMs = 0;
  #reported: Backlog | undefined;

  constructor(readonly clock: Clock) {}

  /** Call this once in each gossip round. Returns the report to send, or undefined if none is due. */
  due(backlog: Backlog): BacklogFact | undefined {
    const nowMs = this.clock.monotonicMs();
    const isKnown = this.#reported !== undefined && isSame(backlog, this.#reported);
    if (isKnown && nowMs - this.#reportedAtMs < REPEATED_AFTER_MS) return undefined;
    this.#reportedAtMs = nowMs;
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
