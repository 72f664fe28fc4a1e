/** Holds back requests while a member may have missed a token, a table or a bucket's settings, before its start or in a pause (I445). */
import type { Needs } from "@kvorum/core";
import type { Exchange } from "./exchange.js";
import { parseTarget } from "./target.js";

/** Health, metrics and the views of the cluster never wait: an operator needs them most when the member hears no other. */
export function mustWait({ door }: Exchange, needs: Needs): boolean {
  return needs !== "nothing" && needs !== "observe" && !door.node.isCaughtUp();
}

/** A request waits for at most half of its timeout, and that time is not given to it again. */
export function whenCaughtUp(exchange: Exchange, step: () => void): void {
  const { node, clock, limits } = exchange.door;
  const { query } = parseTarget(exchange.request.url as string);
  // The route refuses a wrong timeout.
  const timeoutMs = Number(/(?:^|&)timeout=(\d+)/.exec(query)?.[1] ?? limits.requestTimeoutMs);
  const sinceMs = clock.monotonicMs();
  const run = (): void => {
    exchange.waitedMs = Math.floor(clock.monotonicMs() - sinceMs);
    exchange.run(step);
  };
  node.whenCaughtUp(run, Math.min(timeoutMs / 2, limits.clockWaitMs));
}
