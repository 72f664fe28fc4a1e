/**
 * Holds a request through a failover or contention. An SDK uses up its retries within 0.2 s, which is before a dead
 * member is noticed. So the API repeats the call itself, until the request's deadline.
 */
import { MEMORY_SHORT, type Failure, type FailureCode, type Outcome, type Reply } from "@kvorum/core";
import { noSuchIndex, noSuchTable } from "../../model/errors.js";
import { type Index, isGlobal, type Table } from "../../model/table.js";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Context } from "../operation.js";

/** What reads and writes of items use of a request. The deletion of expired items has no request, and makes its own. */
export type Calling = Pick<
  Context,
  | "node"
  | "primitives"
  | "clock"
  | "catalog"
  | "hotKeys"
  | "deadlineAtMs"
  | "obstacle"
  | "options"
  | "accessKeyId"
  | "invocationId"
  | "hasFixedId"
  | "invocation"
  | "attempt"
  | "operation"
  | "body"
>;

/** What time may mend. A node that is stopping says so at once, and the SDK's retry finds another. */
const PASSING: readonly FailureCode[] = ["quorum-not-met", "overloaded", "transaction-conflict"];
/** The longest random pause after the first failure. It doubles with each further one. */
const PAUSE_FIRST_MS = 20;
const PAUSE_MAX_MS = 320;

/** `mayHaveRun`: whether an earlier call may have had an effect. */
type Call<T> = (reply: Reply<T>, mayHaveRun: boolean) => void;

/** Rejects with a {@link NodeFailure}. */
export function held<T>(context: Pick<Context, "clock" | "deadlineAtMs" | "obstacle">, call: Call<T>): Promise<T> {
  const { clock, deadlineAtMs } = context;
  return new Promise((resolve, reject) => {
    let pauseMs = PAUSE_FIRST_MS;
    let mayHaveRun = false;
    const failed = (failure: Failure): void =>
      reject(new NodeFailure(mayHaveRun ? { ...failure, effect: "unknown" } : failure));
    const again = (): void => {
      try {
        call(take, mayHaveRun);
      } catch (error) {
        reject(error as Error);
      }
    };
    const take = (outcome: Outcome<T>): void => {
      if (outcome.ok) return resolve(outcome.value);
      const { failure } = outcome;
      // The owners may know of the deletion before this member does.
      if (failure.code === "kind-fixed" && failure.effect === "none") return reject(noSuchTable());
      mayHaveRun ||= failure.effect === "unknown";
      // Another attempt would read the large item again, which is what the node lacks the memory for.
      if (failure === MEMORY_SHORT.failure) return failed(failure);
      const waitMs = Math.max(failure.retryAfterMs ?? 0, pauseMs * Math.random());
      if (!PASSING.includes(failure.code) || clock.monotonicMs() + waitMs + pauseMs >= deadlineAtMs)
        return failed(failure);
      pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
      clock.after(waitMs, () => {
        const obstacle = context.obstacle?.();
        if (obstacle === undefined) again();
        else failed(obstacle);
      });
    };
    again();
  });
}

/**
 * {@link held}, for a call that the node refuses once its table or index is deleted. Waiting would not mend that, so the
 * request gets the error of one that has arrived after the deletion.
 */
export function heldFor<T>(context: Calling, table: Table, index: Index | undefined, call: Call<T>): Promise<T> {
  const checkIsThere = (): void => {
    const now = context.catalog.ofBucket(table.bucket);
    if (now === undefined) throw noSuchTable();
    if (index && isGlobal(index) && !now.globalIndexes.some(({ id }) => id === index.id)) throw noSuchIndex(index.name);
  };
  return held<T>(context, (reply, mayHaveRun) => {
    checkIsThere();
    call(reply, mayHaveRun);
  }).catch((error: unknown) => {
    checkIsThere();
    throw error;
  });
}

/** Only a limit ends a page, so the time of its parts that have succeeded does not count towards its deadline (I521). */
export async function advancing<T>(context: Calling, part: () => Promise<T>): Promise<T> {
  const leftMs = context.deadlineAtMs - context.clock.monotonicMs();
  const obstacle = context.obstacle?.();
  if (obstacle !== undefined) throw new NodeFailure(obstacle);
  const result = await part();
  context.deadlineAtMs = context.clock.monotonicMs() + leftMs;
  return result;
}
