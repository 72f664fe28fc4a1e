/** The messages between a node and its worker process. */
import type { Outcome } from "@kvorum/core";

/** The only argument of a worker process. */
export const WORKER_ARGUMENT = "--kvorum-worker";

export interface Order {
  readonly name: string;
  readonly input: unknown;
}

/**
 * A message from a worker: first its release, and then the outcome of each computation, or a bug in one. The release
 * differs from the node's if the package was replaced while the node ran.
 */
export type Report =
  | { readonly version: string }
  | { readonly outcome: Outcome<unknown>; readonly residentBytes: number }
  | { readonly name: string; readonly mistake: unknown };
