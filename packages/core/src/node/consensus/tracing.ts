/** Records the owners' responses to consensus requests in the traces of the client requests that wait for them. */
import type { TracedAnswer, TracedQuestion } from "../../base/trace.js";
import type { Clock } from "../../ports/clock.js";
import type { CallRecord } from "../api/request.js";
import type { Heard, Listener } from "./owners.js";

const ANSWERS: Record<Heard["kind"], TracedAnswer> = {
  agreed: "durable",
  vote: "state",
  copy: "state",
  nothing: "absent",
  abstains: "unknown",
  full: "full",
  outranked: "refused",
  fenced: "moved",
  again: "none",
  silent: "unreachable",
};

export interface Traceable {
  /**
   * The list to which each consensus request to an owner is added, with its response, for the trace of a client's
   * request. Undefined if no trace is wanted.
   */
  readonly calls: CallRecord[] | undefined;
}

/**
 * Wraps `listener`, which receives the owners' responses to a consensus request, so that each response is also recorded
 * in the traces of the clients' `requests` that wait for it. Returns `listener` itself if none of them wants a trace.
 */
export function traced(
  listener: Listener,
  requests: readonly Traceable[],
  asked: TracedQuestion,
  clock: Clock,
): Listener {
  if (requests.every(({ calls }) => calls === undefined)) return listener;
  const askedAtMs = clock.monotonicMs();
  return {
    hear(member, heard) {
      const answer = heard.kind === "agreed" && asked === "state" ? "state" : ANSWERS[heard.kind];
      const call: CallRecord = { member, asked, askedAtMs, endedAtMs: clock.monotonicMs(), answer };
      if (answer === "durable" || answer === "state" || answer === "absent") call.isCounted = true;
      for (const { calls } of requests) calls?.push(call);
      listener.hear(member, heard);
    },
    slow: () => listener.slow?.(),
    late: () => listener.late?.(),
  };
}
