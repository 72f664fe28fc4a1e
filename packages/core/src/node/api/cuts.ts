/**
 * Lets a cluster backup take a *cut*: one snapshot on each member, such that together they show a state that the
 * cluster could have had at one moment (I501).
 */
import type { Outcome } from "../../base/failure.js";

export interface CutView {
  readonly id: number;
  /** The members that have taken their snapshots. */
  readonly members: readonly string[];
  /** The members that have taken no snapshot for this backup, although a member that did take one knew of them. */
  readonly missing: readonly string[];
  /**
   * False if the snapshots may not fit together: a process that took no part in the cut may have received data from one
   * member after its snapshot, and passed it to another member before that one's snapshot.
   */
  readonly consistent: boolean;
}

export interface CutApi {
  /** Makes all running members take a snapshot, as one consistent cut. */
  take(reply: (outcome: Outcome<CutView>) => void): void;
}
