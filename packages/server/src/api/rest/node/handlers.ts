/** Information about this node: health, metrics, and the OpenAPI document. */
import type { Exchange } from "../exchange.js";
import { ProblemError } from "../problem.js";

/** The liveness check. This handler checks nothing, because a process that can respond is alive. */
export function live(exchange: Exchange): void {
  exchange.json(200, { status: "live" });
}

export function ready(exchange: Exchange): void {
  const { node, connections } = exchange.api;
  if (connections.isLeaving) throw new ProblemError("not-ready", "the node will stop soon; ask another one");
  if (node.ready()) return exchange.json(200, { status: "ready" });
  const aside = node.whyAside?.();
  if (aside !== undefined) throw new ProblemError("not-ready", aside);
  const build = node.orderProgress();
  const why =
    build?.isAwaited === true && !build.isOutOfRoom
      ? `the node is building its sorted index of keys, and has done ${Math.floor(build.share * 100)}%`
      : "the node is still joining, or its disk is full or not responding";
  throw new ProblemError("not-ready", `${why}; ask again, or another node`);
}

export function metrics(exchange: Exchange): void {
  const { metrics } = exchange.api;
  metrics.text().then(
    (text) => exchange.run(() => exchange.send(200, { "Content-Type": metrics.contentType }, Buffer.from(text))),
    (error: unknown) =>
      exchange.run(() => {
        throw error;
      }),
  );
}

let openApiBytes: Buffer | undefined;

/** Serves the OpenAPI document. It is built at the first request, because most nodes are never asked for it. */
export function openApi(exchange: Exchange): void {
  openApiBytes ??= Buffer.from(JSON.stringify(exchange.api.describe()));
  exchange.send(200, { "Content-Type": "application/json" }, openApiBytes);
}
