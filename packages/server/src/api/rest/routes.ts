/** A route (its method and path, its name in the metrics, and its handler), and how the route of a request is found. */
import type { Keys, Needs } from "@kvorum/core";
import type { Exchange } from "./exchange.js";
import type { Operation } from "../../observability/metrics/node-metrics.js";
import type { Target } from "./target.js";

export type Method = "GET" | "PUT" | "PATCH" | "DELETE" | "POST";

export interface Reach {
  readonly bucket?: string | undefined;
  readonly keys?: Keys | undefined;
}

/**
 * The `reach` (the keys that a caller's grant must cover) for routes that show only a bucket's settings. They touch no
 * key, so a grant for any keys of the bucket is enough.
 */
export const noKeys = (): Reach => ({ keys: "none" });

export interface Route {
  /** A route for GET also handles HEAD. */
  readonly method: Method;
  /** The path, with `:name` for its variable parts. */
  readonly path: string;
  /**
   * The permissions that the client must have. Permissions on buckets are checked for the bucket in the path, if there
   * is one.
   */
  readonly needs: Needs;
  /**
   * Finds the bucket and keys that a request touches, which a caller's grant must cover (I1021). By default that is the
   * key in the path, or else the path's whole bucket. A route that needs a permission, and has no bucket here or in its
   * path, rejects all grants.
   */
  readonly reach?: (target: Target) => Reach;
  /**
   * The name under which the route's requests are counted in the metrics. If it is undefined, they are not counted, and
   * they also skip the queue that limits how many requests begin in one turn of the event loop.
   */
  readonly operation: Operation | undefined;
  handle(exchange: Exchange, target: Target): void;
}

export class Router {
  /**
   * The routes, by the number of segments in their path. A fixed segment wins over a variable one, so routes with fewer
   * variables come first.
   */
  readonly #byLength = new Map<number, { readonly route: Route; readonly pattern: readonly string[] }[]>();

  constructor(routes: readonly Route[]) {
    const variablesOf = ({ path }: Route): number => path.split(":").length;
    for (const route of routes.toSorted((a, b) => variablesOf(a) - variablesOf(b))) {
      const pattern = route.path.split("/");
      this.#byLength.set(pattern.length, [...(this.#byLength.get(pattern.length) ?? []), { route, pattern }]);
    }
  }

  find(method: string | undefined, path: readonly string[]): Route | undefined {
    const wanted = method === "HEAD" ? "GET" : method;
    for (const { route, pattern } of this.#byLength.get(path.length) ?? [])
      if (route.method === wanted && matches(pattern, path)) return route;
    return undefined;
  }

  /** The methods that are allowed for this path, sorted. Empty if no route matches it. */
  methodsAt(path: readonly string[]): readonly string[] {
    return ["DELETE", "GET", "HEAD", "PATCH", "POST", "PUT"].filter((method) => this.find(method, path) !== undefined);
  }
}

function matches(pattern: readonly string[], path: readonly string[]): boolean {
  return pattern.every((piece, at) => piece === path[at] || piece.startsWith(":"));
}
