/**
 * If no receipt is found for an operation, either it has never run, or its receipt was dropped or lost. These functions
 * tell when the second case can be ruled out, so that the operation may run.
 */
import { limits } from "../base/limits.js";
import { compareBallots } from "./ballot.js";
import type { Operation } from "./operation.js";
import type { Place, Receipt } from "./receipts.js";
import type { Content } from "./register.js";

/** An operation as it reaches the proposer. */
export interface Attempt {
  readonly operation: Operation;
  /**
   * Whether the same operation on the register may have been sent before. That earlier attempt may have been proposed
   * already, by this proposer or an earlier one, or may still be on its way.
   */
  readonly isRetry: boolean;
  /** When the first attempt began, on this node's monotonic clock. */
  readonly beganAtMs: number;
}

/** The present time on the proposer's wall clock and on its monotonic clock. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/**
 * A request tells the proposer how long ago its operation was first attempted, but that age omits the time that the
 * request has spent in transit. The proposer allows this much for the transit when it decides whether an earlier
 * attempt may have run, and its receipt may have been lost.
 */
export const UNCOUNTED_MS = 1_000;

/**
 * The point in a register's history up to which receipts may have been lost: the ballot and the time of the newest such
 * receipt. All later receipts are known to exist.
 */
export interface Horizon extends Place {
  /** A time by which the newest possibly lost receipt had been made, on this node's monotonic clock. */
  readonly madeByMs: number;
}

/**
 * The result of searching the replicas for the receipts of an operation's earlier attempts. It does not include the
 * receipts in the proposer's own state of the key, which the proposer checks first.
 */
export interface Searched {
  readonly receipts: readonly Receipt[];
  /** Whether the search has found every receipt of the operation. False if the replicas may have lost one. */
  readonly isComplete: boolean;
}

/**
 * Whether this is a first attempt that has only just begun, so that no other attempt can have run yet. A first attempt
 * that was delayed for long may have been overtaken by its own retry.
 */
export function isFresh({ isRetry, beganAtMs }: Attempt, now: Now): boolean {
  return !isRetry && now.monotonicMs - beganAtMs < UNCOUNTED_MS;
}

/**
 * Whether it is certain that this operation has no receipt among those that may have been lost, which are those up to
 * `horizon`. If so, and if a search has found no receipt either, the operation has never run, and may run now.
 */
export function isBeyond(horizon: Horizon | undefined, attempt: Attempt, content: Content, now: Now): boolean {
  return horizon === undefined || isFresh(attempt, now) || isLaterThan(horizon, attempt, content, now);
}

/**
 * `horizon` has the ballot and the time of the newest receipt of this key that may have been lost. Returns true if it
 * is certain that no attempt of the operation took effect at or before that point. The operation's own receipt then
 * cannot be among the lost ones.
 */
export function isLaterThan(horizon: Horizon, { operation, beganAtMs }: Attempt, content: Content, now: Now): boolean {
  const ageMs = now.monotonicMs - beganAtMs;
  // The question is whether an earlier attempt may have succeeded and left one of the lost receipts. In general, that
  // takes a comparison of times. But a compare-and-set can only succeed directly after the version that it expects, so
  // in two cases the versions alone rule it out:
  //
  // - The key still has the expected version, so no attempt has succeeded.
  // - The expected version is at least as new as the newest receipt that may be lost (`horizon`). A successful attempt
  //   would have left a still newer receipt, which cannot be lost.
  const replaced = operation.function.replaces?.(operation.argument);
  if (replaced !== undefined) {
    if (compareBallots(replaced, content.version) === 0 || compareBallots(replaced, horizon.ballot) >= 0) return true;
  }
  if (horizon.madeByMs < beganAtMs - UNCOUNTED_MS) return true;
  // Finally, check by wall clocks that the newest receipt that may be lost (`horizon`) was made before the operation's
  // first attempt began. If so, none of the lost receipts can be this operation's. The receipt's time may come from
  // another proposer's clock, so allow for the largest skew.
  const madeByMs = (horizon.atSeconds + 1) * 1000 + limits.clockSkewMaxMs;
  return madeByMs <= now.wallMs - Math.min(ageMs + UNCOUNTED_MS, limits.operationMemoryMs);
}
