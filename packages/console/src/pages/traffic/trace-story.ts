/** Says in words why a request took as long as it did, from its trace. Without a page, so that it can be tested alone. */
import type { Trace, TracedCall } from "@kvorum/core";
import { milliseconds, names } from "../../parts/text.js";

export function storyOf(trace: Trace, result = "ok"): string {
  const { answeredMs, replicas, coordinator } = trace;
  const took = milliseconds(answeredMs);
  const silent = replicas.filter((call) => call.answeredMs === null && isOver(call) && call.askedMs < answeredMs);
  const silentNames = names([...new Set(silent.map(({ node }) => node))]);
  if (result !== "ok" && result !== "not-found") {
    const why = silent.length === 0 ? "" : `: ${silentNames} did not respond`;
    return `It failed after ${took}${why}.`;
  }
  const waited = silent.filter((call) => endOf(call) <= answeredMs);
  if (waited.length > 0) {
    const longest = Math.max(...waited.map((call) => endOf(call) - call.askedMs));
    const others = replicas.filter(({ role, counted }) => role === "fallback" && counted).map(({ node }) => node);
    const then = others.length === 0 ? "" : ` Then it fell back to ${names(others)}.`;
    return `It waited ${milliseconds(longest)} for ${silentNames}, which did not respond.${then}`;
  }
  const slowest = replicas.filter(({ counted }) => counted).sort((a, b) => endOf(b) - endOf(a))[0];
  if (slowest === undefined) return `It took ${took}.`;
  const beganMs = Math.min(...replicas.map(({ askedMs }) => askedMs));
  if (beganMs > answeredMs / 2)
    return `${coordinator} was busy, and started processing it after ${milliseconds(beganMs)}.`;
  const own = slowest.node === coordinator ? `${slowest.node} itself` : slowest.node;
  return `It waited for ${own}, which responded after ${milliseconds(endOf(slowest) - slowest.askedMs)}.`;
}

/** Something of it is known: the answer, or when the node stopped waiting. */
function isOver({ answeredMs, gaveUpMs }: TracedCall): boolean {
  return answeredMs !== null || gaveUpMs !== undefined;
}

/** When the call ended; for one that never did, when it began. */
export function endOf({ askedMs, answeredMs, gaveUpMs }: TracedCall): number {
  return answeredMs ?? gaveUpMs ?? askedMs;
}

const answers: Readonly<Record<TracedCall["answer"], string>> = {
  state: "sent its versions",
  digest: "has the same versions",
  absent: "has nothing",
  unknown: "can't tell yet",
  durable: "on disk",
  full: "its disk or memory is full",
  failed: "failed",
  refused: "rejected",
  done: "responded",
  moved: "forwarded it to the new replicas",
  unreachable: "can't be reached",
  none: "no response",
};

export function outcomeOf(call: TracedCall): string {
  const { answer, answeredMs, askedMs } = call;
  if (answeredMs !== null) return `${answers[answer]} after ${milliseconds(answeredMs - askedMs)}`;
  return isOver(call) ? `${answers[answer]}, given up after ${milliseconds(endOf(call) - askedMs)}` : answers[answer];
}
