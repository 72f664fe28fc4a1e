/** Tells an operation without a receipt that has never run from one whose receipt may have been dropped. */
import { limits } from "../base/limits.js";
import { compareBallots } from "./ballot.js";
import type { Operation } from "./operation.js";
import type { Place, Receipt } from "./receipts.js";
import type { Content } from "./register.js";

/** An operation as it reaches the proposer. */
export interface Attempt {
  readonly operation: Operation;
  /** Whether another attempt may have been proposed, or may still be on its way. */
  readonly isRetry: boolean;
  /** When the first attempt began, on this node's monotonic clock. */
  readonly beganAtMs: number;
}

/** The proposer's clocks. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** How long an attempt may have travelled without anybody counting that into its age. */
export const UNCOUNTED_MS = 1_000;

/** The newest receipt that may be lost. */
export interface Horizon extends Place {
  /** On this node's monotonic clock: a moment at which it had been made. */
  readonly madeByMs: number;
}

/** What the owners have of an attempt's receipts, beside the state that its round builds on. */
export interface Searched {
  readonly receipts: readonly Receipt[];
  /** False if they may have lost one. */
  readonly isComplete: boolean;
}

/** A first attempt that has waited long may have been overtaken by its own retry. */
export function isFresh({ isRetry, beganAtMs }: Attempt, now: Now): boolean {
  return !isRetry && now.monotonicMs - beganAtMs < UNCOUNTED_MS;
}

/** Whether every receipt that is lost is of another operation. Then this one may run. */
export function isBeyond(horizon: Horizon | undefined, attempt: Attempt, content: Content, now: Now): boolean {
  return horizon === undefined || isFresh(attempt, now) || isLaterThan(horizon, attempt, content, now);
}

/** Whether all attempts of the operation come after the horizon. */
export function isLaterThan(horizon: Horizon, { operation, beganAtMs }: Attempt, content: Content, now: Now): boolean {
  const ageMs = now.monotonicMs - beganAtMs;
  // A compare-and-set can only have run directly after the version that it names. This needs no clock.
  const replaced = operation.function.replaces?.(operation.argument);
  if (replaced !== undefined) {
    if (compareBallots(replaced, content.version) === 0 || compareBallots(replaced, horizon.ballot) >= 0) return true;
  }
  if (horizon.madeByMs < beganAtMs - UNCOUNTED_MS) return true;
  // The receipt's time is by another proposer's clock.
  const madeByMs = (horizon.atSeconds + 1) * 1000 + limits.clockSkewMaxMs;
  return madeByMs <= now.wallMs - Math.min(ageMs + UNCOUNTED_MS, limits.operationMemoryMs);
}
