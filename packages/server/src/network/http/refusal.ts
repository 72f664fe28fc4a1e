/** The errors of the HTTP server itself, which can occur in any API. Each API sends them in its own error format. */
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

/** Thrown to reject a request of which nothing was executed. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly problem: HttpProblem;

  constructor(code: HttpProblem["code"], detail: string) {
    super(detail);
    this.problem = { code, detail, effect: "none" };
  }
}
