/**
 * Holds back requests, for a limited time, until this member has caught up with the others' metadata. While it was down
 * or paused, it may have missed a change to a token, a table or a bucket's settings (I445).
 */
import type { Needs, Reply } from "@kvorum/core";
import type { Exchange } from "./exchange.js";

/**
 * Whether the request must first give this member time to fetch the metadata that it missed while it was down or
 * paused. Routes that need `nothing` or only the permission `observe`, such as health checks, metrics and the cluster's
 * status, are not held back here: an operator needs them most when the member can reach no other.
 */
export function mustWait({ api }: Exchange, needs: Needs): boolean {
  return needs !== "nothing" && needs !== "observe" && !api.node.isCaughtUp();
}

export function whenCaughtUp(exchange: Exchange, step: () => void): void {
  const { node, limits } = exchange.api;
  node.whenCaughtUp(afterWait<void>(exchange, step), Math.min(waitMsOf(exchange), limits.clockWaitMs));
}

/**
 * Fetches the latest metadata from a majority of the members, and then calls `step` with whether that succeeded. A
 * member does this before it reports that something, such as a bucket's setting, does not exist (I520).
 */
export function whenHeard(exchange: Exchange, step: Reply<true>): void {
  exchange.api.node.confirm(waitMsOf(exchange), afterWait(exchange, step));
}

/**
 * How long a request may wait for this member to fetch metadata from the others: half of what is left of its timeout,
 * so that the other half remains for the request's own work.
 */
function waitMsOf({ timeoutMs, waitedMs }: Exchange): number {
  return Math.max(0, timeoutMs - waitedMs) / 2;
}

/** Wraps `step`, so that the time until it is called is deducted from the request's timeout. */
function afterWait<T>(exchange: Exchange, step: (result: T) => void): (result: T) => void {
  const { clock } = exchange.api;
  const sinceMs = clock.monotonicMs();
  return (result) => {
    exchange.waitedMs += Math.floor(clock.monotonicMs() - sinceMs);
    exchange.run(() => step(result));
  };
}
