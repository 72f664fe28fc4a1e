/** The messages between a node and its worker process. */
import type { Outcome } from "@kvorum/core";

/**
 * The only argument of a worker process. In the single-file build, it tells that file to run as a worker, and not as
 * the command line.
 */
export const WORKER_ARGUMENT = "--kvorum-worker";

export interface Order {
  readonly name: string;
  readonly input: unknown;
}

/**
 * A message from a worker process to its node. The first has the worker's version of Kvorum, which differs from the
 * node's if the package was replaced while the node ran. Later ones have the outcome of a computation, or an unexpected
 * exception in one (`mistake`).
 */
export type Report =
  | { readonly version: string }
  | { readonly outcome: Outcome<unknown>; readonly residentBytes: number }
  | { readonly name: string; readonly mistake: unknown };
