/**
 * An operation of the HTTP API. One object says how its requests are routed, admitted and parsed, and how the OpenAPI
 * document describes them, so the two cannot differ.
 */
import type { Keys, Needs } from "@kvorum/core";
import type { Operation } from "../../observability/metrics/node-metrics.js";
import type { Exchange } from "./exchange.js";
import type { Parameter } from "./openapi/parameters.js";
import type { Response } from "./openapi/responses.js";
import type { RawTarget, Target } from "./target.js";

export type Method = "GET" | "PUT" | "PATCH" | "DELETE" | "POST";

export interface Reach {
  readonly bucket?: string | undefined;
  readonly keys?: Keys | undefined;
}

/**
 * The `reach` (the keys that a caller's grant must cover) for operations that show only a bucket's settings. They touch
 * no key, so a grant for any keys of the bucket is enough.
 */
export const noKeys = (): Reach => ({ keys: "none" });

/** OpenAPI's Operation Object. */
export interface Description {
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly summary: string;
  /** A request with a query parameter that is not listed here is refused before the handler runs. */
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: Readonly<Record<string, unknown>>;
  readonly responses: Readonly<Record<string, Response>>;
}

export interface Route {
  /** An operation with GET also handles HEAD. */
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
   * key in the path, or else the path's whole bucket. An operation that needs a permission, and has no bucket here or
   * in its path, rejects all grants.
   */
  readonly reach?: (target: RawTarget) => Reach;
  /**
   * The name under which the requests are counted in the metrics. Without one, they are not counted, and they also skip
   * the queue that limits how many requests begin in one turn of the event loop.
   */
  readonly metric?: Operation;
  /** Set where browsers, probes and scrapers may add parameters of their own, or the handler judges the whole URL. */
  readonly ignoresQuery?: true;
  readonly handle: (exchange: Exchange, target: Target) => void;
}

export interface HttpOperation extends Route, Description {
  /** Describes HEAD too, where programs are meant to use it. */
  readonly head?: Description;
}
