/** Holds back requests while a member may have missed a token, a table or a bucket's settings, before its start or in a pause (I445). */
import type { Needs, Reply } from "@kvorum/core";
import type { Exchange } from "./exchange.js";

/** Health, metrics and the views of the cluster never wait: an operator needs them most when the member hears no other. */
export function mustWait({ api }: Exchange, needs: Needs): boolean {
  return needs !== "nothing" && needs !== "observe" && !api.node.isCaughtUp();
}

export function whenCaughtUp(exchange: Exchange, step: () => void): void {
  const { node, limits } = exchange.api;
  node.whenCaughtUp(afterWait<void>(exchange, step), Math.min(waitMsOf(exchange), limits.clockWaitMs));
}

/** Runs `step` when a majority of the members was heard, or was not (I520). */
export function whenHeard(exchange: Exchange, step: Reply<true>): void {
  exchange.api.node.confirm(waitMsOf(exchange), afterWait(exchange, step));
}

/** A request waits for at most half of the time that it has left. */
function waitMsOf({ timeoutMs, waitedMs }: Exchange): number {
  return Math.max(0, timeoutMs - waitedMs) / 2;
}

/** The time of the wait is not given to the request again. */
function afterWait<T>(exchange: Exchange, step: (result: T) => void): (result: T) => void {
  const { clock } = exchange.api;
  const sinceMs = clock.monotonicMs();
  return (result) => {
    exchange.waitedMs += Math.floor(clock.monotonicMs() - sinceMs);
    exchange.run(() => step(result));
  };
}
