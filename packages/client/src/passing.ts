/** Tells temporary errors, for which a retry may succeed, from permanent ones. */
import { KvorumError, type KvorumErrorCode } from "./errors.js";
import { pause, type CallEnds } from "./waits/aborts.js";

const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 1_000;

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

export function isPassing({ code, members }: Said): boolean {
  return passing.has(code) && members === undefined;
}

/** Repeats `ask` for as long as its errors are temporary. */
export async function untilAnswered<T>(ask: () => Promise<T>, ends: CallEnds): Promise<T> {
  for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(PAUSE_MAX_MS, 2 * pauseMs)) {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof KvorumError) || !isPassing(error)) throw error;
    }
    await pause(pauseMs * (0.5 + Math.random() / 2), ends);
  }
}
