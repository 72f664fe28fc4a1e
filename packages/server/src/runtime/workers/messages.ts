/** What a node and its worker process say to each other. */
import type { Outcome } from "@kvorum/core";

/** The only argument of a worker process. */
export const WORKER_ARGUMENT = "--kvorum-worker";

export interface Order {
  readonly name: string;
  readonly input: unknown;
}

/** The first message has the release, which is another one than the node's if its package was replaced meanwhile. */
export type Report =
  | { readonly version: string }
  | { readonly outcome: Outcome<unknown>; readonly residentBytes: number }
  | { readonly name: string; readonly mistake: unknown };
