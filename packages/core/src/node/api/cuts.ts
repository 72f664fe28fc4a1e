/** How a backup of the cluster gets snapshots of one moment (I501). */
import type { Outcome } from "../../base/failure.js";

export interface CutView {
  readonly id: number;
  /** The members that have taken their snapshots. */
  readonly members: readonly string[];
  /** All other members that one of those knew of. */
  readonly missing: readonly string[];
  /** False if a process that took no part may have carried something from after one snapshot into another. */
  readonly consistent: boolean;
}

export interface CutApi {
  /** Lets all running members take a snapshot. */
  take(reply: (outcome: Outcome<CutView>) => void): void;
}
