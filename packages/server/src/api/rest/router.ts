/** Finds the operation of a request by its method and path, and parses the query that this operation takes. */
import type { Exchange } from "./exchange.js";
import type { HttpOperation } from "./operation.js";
import { parseQuery, type RawTarget } from "./target.js";

export interface Routed {
  readonly operation: HttpOperation;
  /** Parses the target's query, and runs the operation's handler. */
  handle(exchange: Exchange, target: RawTarget): void;
}

export class Router {
  /**
   * The operations, by the number of segments in their path. A fixed segment wins over a variable one, so paths with
   * fewer variables come first.
   */
  readonly #byLength = new Map<number, { readonly routed: Routed; readonly pattern: readonly string[] }[]>();

  constructor(operations: readonly HttpOperation[]) {
    const variablesOf = ({ path }: HttpOperation): number => path.split(":").length;
    for (const operation of operations.toSorted((a, b) => variablesOf(a) - variablesOf(b))) {
      const pattern = operation.path.split("/");
      this.#byLength.getOrInsert(pattern.length, []).push({ routed: routedTo(operation), pattern });
    }
  }

  find(method: string | undefined, path: readonly string[]): Routed | undefined {
    const wanted = method === "HEAD" ? "GET" : method;
    for (const { routed, pattern } of this.#byLength.get(path.length) ?? [])
      if (routed.operation.method === wanted && matches(pattern, path)) return routed;
    return undefined;
  }

  /** The methods that are allowed for this path, sorted. Empty if no operation matches it. */
  methodsAt(path: readonly string[]): readonly string[] {
    return ["DELETE", "GET", "HEAD", "PATCH", "POST", "PUT"].filter((method) => this.find(method, path) !== undefined);
  }
}

function routedTo(operation: HttpOperation): Routed {
  const { parameters = [], ignoresQuery, handle } = operation;
  const known = parameters.filter((parameter) => parameter.in === "query").map(({ name }) => name);
  return {
    operation,
    handle: (exchange, { path, query }) =>
      handle(exchange, { path, query: parseQuery(ignoresQuery ? "" : query, known) }),
  };
}

function matches(pattern: readonly string[], path: readonly string[]): boolean {
  return pattern.every((piece, at) => piece === path[at] || piece.startsWith(":"));
}
