/**
 * Applies the limits of a grant's user to HTTP requests, such as how many may run at once, so that one user cannot take
 * more than a fair share of the node (decision 93).
 */
import { ok, PAGE_WORK, READ_WORK, valueBytesProblem, type Pool, type Reply, type Work } from "@kvorum/core";
import type { Exchange } from "./exchange.js";
import { ProblemError } from "./problem.js";
import type { Route } from "./operation.js";

/**
 * Runs the handler `step`. A request with a grant first waits until its user's share, the limit on that user's work on
 * this node, has room for it, and then counts against that share until its response is sent. Routes that the metrics do
 * not count (they have no `operation`), such as a watch, do not wait here. Nor does a batch or a transaction, whose
 * handler queues the work once it has read the body.
 */
export function inShare(exchange: Exchange, { needs }: Pick<Route, "needs">, step: (exchange: Exchange) => void): void {
  const { api, caller, operation, request } = exchange;
  if (caller.isGrant !== true || operation === undefined) return step(exchange);
  holdPlace(exchange, "http-requests", api.connections.roomFor("request"));
  if (operation === "batch" || operation === "transaction") return step(exchange);
  const bytes = Number(request.headers["content-length"] ?? 0);
  const reading = operation === "get" || operation === "get-bucket" ? READ_WORK : PAGE_WORK;
  const work = [needs].flat().includes("write") ? { writes: 1, weight: 1, bytes } : reading;
  inTurn<void>(
    exchange,
    work,
    exchange.timeoutMs - exchange.waitedMs,
    (outcome) => (outcome.ok ? undefined : exchange.fail(outcome.failure)),
    (_, reply, waitedMs) => {
      exchange.whenAnswered(() => reply(ok(undefined)));
      exchange.waitedMs += waitedMs;
      exchange.run(() => step(exchange));
    },
  );
}

/**
 * Calls `run` with the time that is left of `timeoutMs`. A caller with a grant first waits until the limits on its
 * user's work on this node (the user's share) allow `work`; all others run at once.
 */
export function inTurn<T>(
  exchange: Exchange,
  work: Work,
  timeoutMs: number,
  reply: Reply<T>,
  run: (leftMs: number, reply: Reply<T>, waitedMs: number) => void,
): void {
  const { api, caller, connection } = exchange;
  if (caller.isGrant !== true) return run(timeoutMs, reply, 0);
  api.node.shares.inTurn(caller, { ...work, timeoutMs, hangup: connection.hangup }, reply, (answer, waitedMs) => {
    const go = (): void => run(timeoutMs - waitedMs, answer, waitedMs);
    if (work.writes === 0 || waitedMs === 0) return go();
    // The whole process may have stood still while this write waited, as in a suspended VM. The write would then take
    // effect long after it was sent. So after such a pause the node refuses it if its client has disconnected, or if a
    // bucket was deleted meanwhile (I1142).
    api.node.attempts.screenWrite(exchange.requester, (refusal) => (refusal === undefined ? go() : answer(refusal)));
  });
}

/**
 * Reserves one unit of a limited resource (`pool`), such as a watch, for the user of the caller's grant, until the
 * response has ended. `placesMax` is the number of units for all users together.
 * @throws ProblemError if this user may have no more of them
 */
export function holdPlace(exchange: Exchange, pool: Pool, placesMax: number): void {
  const place = exchange.api.node.shares.hold(exchange.caller, pool, placesMax);
  if (!place.ok) throw new ProblemError("overloaded", place.failure.detail);
  exchange.whenAnswered(place.value);
}

/**
 * Rejects a value that is above the size limit of the caller's grant. This is for writes that do not go through
 * `writing` in key-calls.ts, which applies that limit itself, such as the resolution of a conflict.
 * @throws ProblemError if the value is too large
 */
export function checkValueBytes({ caller }: Exchange, value: Uint8Array): void {
  const problem = valueBytesProblem(caller, value);
  if (problem !== undefined) throw new ProblemError("too-large", problem);
}
