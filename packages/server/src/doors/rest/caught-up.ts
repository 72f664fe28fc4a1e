/** Holds back the requests that depend on a bucket's kind or settings, which a member may have missed before its start or in a pause (I445). */
import type { Route } from "./routes.js";

/** A request waits for at most half of its timeout, and that time is not given to it again. */
export function whenCaughtUp(route: Route): Route {
  return {
    ...route,
    handle(exchange, target) {
      const { node, clock, limits } = exchange.door;
      if (node.isCaughtUp()) return route.handle(exchange, target);
      // The route refuses a wrong timeout.
      const timeoutMs = Number(/(?:^|&)timeout=(\d+)/.exec(target.query)?.[1] ?? limits.requestTimeoutMs);
      const sinceMs = clock.monotonicMs();
      const handle = (): void => {
        exchange.waitedMs = Math.floor(clock.monotonicMs() - sinceMs);
        route.handle(exchange, target);
      };
      node.whenCaughtUp(() => exchange.run(handle), Math.min(timeoutMs / 2, limits.clockWaitMs));
    },
  };
}
