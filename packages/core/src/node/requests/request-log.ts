/**
 * Reports the trace of a finished request: in the response if the client asked for it (`explain`), and in the log if
 * the request was slow. For all other requests, this costs three comparisons.
 */
import { ok, type Outcome } from "../../base/failure.js";
import { namesOf } from "../../base/key-id.js";
import { SLOW_REQUEST, type Trace, type TracedCall } from "../../base/trace.js";
import type { Reply } from "../api/api.js";
import type { CallRecord, Request } from "../api/request.js";
import type { LogParts } from "./collaborators.js";

/**
 * A client can set the option `explain` to get a trace of its request in the response. The trace is complete only after
 * the request's read repairs and hints, so the response waits for those. It waits for at most this fraction of the
 * remaining time, so that it arrives before the client gives up.
 */
const ANSWER_SHARE = 0.9;
/** The log gets at most this many slow requests a second. The next line says how many were left out. */
const SLOW_LOGGED_A_SECOND = 20;

export class RequestLog {
  /** The responses to requests with `explain`, which are held back until the request has finished. */
  readonly #held = new Map<Request, () => void>();
  #slowSinceMs = 0;
  #slowLogged = 0;
  #slowOmitted = 0;

  constructor(readonly node: LogParts) {}

  /**
   * Wraps `reply` for a request with `explain`. The response is delayed until the request's read repairs and hints are
   * finished too, so that its trace contains them, but not beyond its deadline.
   */
  explaining<T extends object>(request: Request, reply: Reply<T>): Reply<T> {
    const { clock, deadlines } = this.node;
    return (outcome) => {
      const leftMs = request.deadlineAtMs - clock.monotonicMs();
      const answer = (): void => {
        if (!this.#held.delete(request)) return;
        deadline.cancel();
        reply(withTrace(outcome, this.traceOf(request)));
      };
      this.#held.set(request, answer);
      const deadline = deadlines.at(clock.monotonicMs() + leftMs * ANSWER_SHARE, answer);
    };
  }

  /** Called when the request and all its repairs and hints are finished. */
  over(request: Request): void {
    if (request.answeredAtMs >= request.slowAtMs) this.#logSlow(request);
    request.onTrace?.(this.traceOf(request));
    if (request.isExplained) this.#held.get(request)?.();
  }

  traceOf(request: Request): Trace {
    const { placement, startedAtMs, passedOn } = request;
    const { partition } = request.key;
    const replicas = request.calls.map((call) => this.#callOf(request, call));
    const { self } = this.node;
    if (passedOn !== undefined) {
      const { passedOnBy = self } = passedOn;
      return { ...passedOn, passedOnBy, replicas: [...replicas, ...passedOn.replicas] };
    }
    return {
      coordinator: self,
      partition,
      preferenceList: placement.reads,
      replicas,
      answeredMs: request.answeredAtMs - startedAtMs,
      repaired: request.repaired ?? [],
      hints: request.hints ?? [],
    };
  }

  #callOf(request: Request, call: CallRecord): TracedCall {
    const { member, asked, askedAtMs, endedAtMs, answer } = call;
    const { placement, startedAtMs } = request;
    const hasAnswered = answer !== "none" && answer !== "unreachable";
    const endedMs = endedAtMs - startedAtMs;
    const owner = request.hints?.find((hint) => hint.on === member)?.for;
    return {
      node: member,
      role: placement.all.includes(member) ? "primary" : "fallback",
      asked,
      ...(asked === "hint" && owner !== undefined && { for: owner }),
      askedMs: askedAtMs - startedAtMs,
      answeredMs: hasAnswered ? endedMs : null,
      ...(!hasAnswered && endedAtMs > 0 && { gaveUpMs: endedMs }),
      answer,
      counted: call.isCounted === true,
    };
  }

  /** Under overload nearly all requests are slow. Writing each of them to the log would make the node slower still. */
  #logSlow(request: Request): void {
    const nowMs = this.node.clock.monotonicMs();
    if (nowMs - this.#slowSinceMs >= 1_000) {
      this.#slowSinceMs = nowMs;
      this.#slowLogged = 0;
    }
    if (++this.#slowLogged > SLOW_LOGGED_A_SECOND) {
      this.#slowOmitted++;
      return;
    }
    const omitted = this.#slowOmitted;
    this.#slowOmitted = 0;
    const { operation, via, failure, requestId, caller = "" } = request;
    this.node.log("warn", SLOW_REQUEST, {
      operation,
      ...namesOf(this.node.primitives, request.key.id),
      door: via,
      result: failure ?? "ok",
      ...(requestId !== undefined && { requestId }),
      ...(caller !== "" && { caller }),
      ...(omitted > 0 && { omittedBefore: omitted }),
      ...this.traceOf(request),
    });
  }
}

function withTrace<T extends object>(outcome: Outcome<T>, trace: Trace): Outcome<T> {
  if (outcome.ok) return ok({ ...outcome.value, trace });
  return { ok: false, failure: { ...outcome.failure, trace } };
}
