/** The type of a route: its method and path, its name in the metrics, and its handler. */
import type { Needs } from "@kvorum/core";
import type { Exchange } from "./exchange.js";
import type { Operation } from "../../observability/metrics/node-metrics.js";
import type { Target } from "./target.js";

export type Method = "GET" | "PUT" | "PATCH" | "DELETE" | "POST";

export interface Route {
  /** A route for GET also handles HEAD. */
  readonly method: Method;
  /** The path, with `:name` for its variable parts. */
  readonly path: string;
  /** What the client must have the right to do. Rights on buckets are for the bucket in the path, if it has one. */
  readonly needs: Needs;
  /** The name in the metrics; undefined if the requests are not measured. */
  readonly operation: Operation | undefined;
  handle(exchange: Exchange, target: Target): void;
}

/** The methods that are allowed for this path. Empty if no route matches it. */
export function methodsAt(routes: readonly Route[], path: readonly string[]): readonly string[] {
  const methods = new Set<string>();
  for (const route of routes) {
    if (!matches(route.path.split("/"), path)) continue;
    methods.add(route.method);
    if (route.method === "GET") methods.add("HEAD");
  }
  return [...methods].sort();
}

function matches(pattern: readonly string[], path: readonly string[]): boolean {
  return pattern.length === path.length && pattern.every((piece, at) => piece.startsWith(":") || piece === path[at]);
}
