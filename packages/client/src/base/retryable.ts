/** Tells temporary errors, for which a retry may succeed, from permanent ones. */
import { KvorumError, type KvorumErrorCode, type KvorumErrorDetails } from "../errors.js";
import { pause, type CallEnds } from "../waits/aborts.js";

const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 1_000;

/** Errors that are no outage, such as a sign-out, tend to last, so the pauses after them grow further. */
const REFUSED_PAUSE_MAX_MS = 4_000;

/**
 * A write that is in doubt is repeated for at most this long. The cluster remembers it for ten minutes, and would apply it again
 * after that. The rest is left for the last attempt (SPEC, I1252).
 */
export const REPEAT_MAX_MS = 5 * 60_000;

const passing: ReadonlySet<KvorumErrorCode> = new Set<KvorumErrorCode>([
  "overloaded",
  "unreachable",
  "quorum-not-met",
  "timeout",
  "not-owner",
  "stopping",
  "storage-failed",
  "clock-skew",
  "transaction-conflict",
]);

/** An error of the cluster or the client. `members` is set if the quorum exceeds the number of members; a retry cannot change that. */
interface Said {
  readonly code: KvorumErrorCode;
  readonly members?: number | undefined;
}

/** The node in the program's own process has left its cluster or failed. No other node can be asked, so a retry cannot succeed. */
export class NodeEndedError extends KvorumError {
  constructor(why: string, details: KvorumErrorDetails = {}) {
    super("stopping", why, details);
  }
}

export function isPassing(said: Said): boolean {
  return passing.has(said.code) && said.members === undefined && !(said instanceof NodeEndedError);
}

/** Whether an error is that of an outage. A client that is connected meets `protocol` when a proxy answers in a member's place. */
export function isTemporary(error: unknown): error is KvorumError {
  return error instanceof KvorumError && (isPassing(error) || ["protocol", "session-not-met"].includes(error.code));
}

/**
 * Whether `live` and `watch` go on after an error (SPEC, I1255). A token function may give a valid token again. What is refused from the
 * start is a mistake of the program, but a permission or a value that was good once may be so again.
 */
export function isOutlasted(error: unknown, hasTokenFunction = false, hasWorked = false): error is KvorumError {
  if (!(error instanceof KvorumError)) return false;
  if (error.code === "unauthorized") return hasTokenFunction;
  if (error.code === "forbidden") return hasTokenFunction && hasWorked;
  return error.code === "bad-value" ? hasWorked : isTemporary(error);
}

/** The pause of an editor or a live query after `failures` errors in a row, of which `error` was the last. */
export function retryPauseMs(error?: unknown, failures = 1): number {
  const mostMs = isTemporary(error) ? PAUSE_MAX_MS : REFUSED_PAUSE_MAX_MS;
  return Math.min(mostMs, PAUSE_MAX_MS * 1.2 ** (failures - 1)) * (0.5 + Math.random() / 2);
}

/** Repeats `ask` for as long as its errors are temporary. */
export async function untilAnswered<T>(
  ask: () => Promise<T>,
  ends: CallEnds,
  goesOn: (error: KvorumError) => boolean = isPassing,
): Promise<T> {
  for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(PAUSE_MAX_MS, 2 * pauseMs)) {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof KvorumError) || !goesOn(error)) throw error;
    }
    await pause(pauseMs * (0.5 + Math.random() / 2), ends);
  }
}
