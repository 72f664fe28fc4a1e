/** What the HTTP server itself refuses, for any API. Each API puts it into its own format of errors. */
import type { OutgoingHttpHeaders } from "node:http";
import type { Effect } from "@kvorum/core";

export interface HttpProblem {
  readonly code:
    | "forbidden"
    | "headers-too-large"
    | "internal"
    | "malformed-request"
    | "overloaded"
    | "request-timeout"
    | "stopping"
    | "too-large";
  /** What was wrong and what to do, for people. */
  readonly detail: string;
  readonly effect: Effect;
}

export interface Answer {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly body: Uint8Array;
}

/** Ends a request of which nothing was carried out. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly problem: HttpProblem;

  constructor(code: HttpProblem["code"], detail: string) {
    super(detail);
    this.problem = { code, detail, effect: "none" };
  }
}
