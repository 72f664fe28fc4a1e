/**
 * Retries a request's calls inside the node (*holds* the request) during a failover or contention. Some SDKs use up
 * their own retries within a fraction of a second, which is before a dead member is noticed. So the DynamoDB API
 * repeats the call itself, until the request's deadline.
 */
import { MEMORY_SHORT, type Failure, type FailureCode, type Outcome, type Reply } from "@kvorum/core";
import { noSuchIndex, noSuchTable } from "../../model/errors.js";
import { type Index, isGlobal, type Table } from "../../model/table.js";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Context } from "../operation.js";

/**
 * The parts of a request's context that reads and writes of items need. The background deletion of expired items has no
 * request, and fills in these fields itself.
 */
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

/**
 * The temporary failures after which the DynamoDB API retries a read or write itself, before it responds to the SDK. An
 * `overloaded` that is due to a lack of memory is an exception (see {@link held}). `stopping` is not among them: a
 * stopping node reports that at once, so that the SDK's retry can reach another node.
 */
const PASSING: readonly FailureCode[] = ["quorum-not-met", "overloaded", "transaction-conflict"];
/**
 * The upper bound of the random pause before a request's first internal retry. The bound doubles with each further
 * failure, up to `PAUSE_MAX_MS`. A failure can ask for a longer pause, with its `retryAfterMs`.
 */
const PAUSE_FIRST_MS = 20;
const PAUSE_MAX_MS = 320;

/**
 * One attempt of a read or write that the DynamoDB API may retry. `mayHaveRun` says whether an earlier attempt may have
 * taken effect.
 */
type Call<T> = (reply: Reply<T>, mayHaveRun: boolean) => void;

/**
 * Runs `call`, and retries it after temporary failures, with backoff. It gives up when the request's deadline is near,
 * or when `context.obstacle` gives a reason, such as a client that has disconnected. It then rejects with a
 * {@link NodeFailure}, as it does at once after other failures. A deleted table gives a `ResourceNotFoundException`.
 */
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
      // `kind-fixed` says that the bucket is not of the kind that the request expects. For a table's bucket, that means
      // that the table was deleted. Its items' owners may learn that before this member does.
      if (failure.code === "kind-fixed" && failure.effect === "none") return reject(noSuchTable());
      mayHaveRun ||= failure.effect === "unknown";
      // If this node is short of memory, the call is not retried, because another attempt would need the same memory
      // again.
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
 * Runs `call` with retries after temporary failures, like {@link held}, but checks before each attempt and after a
 * final failure that the table and the global index still exist. If one was deleted, retrying would not help, so the
 * request gets the same error as one that has arrived after the deletion.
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

/**
 * Runs one step of reading a page of a Query, a Scan or a SELECT, and if it succeeds, extends the request's deadline by
 * the time that it took. As at Amazon, a page is cut short only by its limit of items or bytes, and never by time. So a
 * request that is making progress must not time out (I521).
 */
export async function advancing<T>(context: Calling, part: () => Promise<T>): Promise<T> {
  const leftMs = context.deadlineAtMs - context.clock.monotonicMs();
  const obstacle = context.obstacle?.();
  if (obstacle !== undefined) throw new NodeFailure(obstacle);
  const result = await part();
  context.deadlineAtMs = context.clock.monotonicMs() + leftMs;
  return result;
}
