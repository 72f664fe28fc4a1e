/** Tells temporary errors, for which a retry may succeed, from permanent ones. */
import { KvorumError, type KvorumErrorCode, type KvorumErrorDetails } from "../errors.js";
import { pause, type CallEnds } from "../waits/aborts.js";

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

/** The node in the program's own process has left its cluster or failed. No other node can be asked, so a retry cannot succeed. */
export class NodeEndedError extends KvorumError {
  constructor(why: string, details: KvorumErrorDetails = {}) {
    super("stopping", why, details);
  }
}

export function isPassing(said: Said): boolean {
  return passing.has(said.code) && said.members === undefined && !(said instanceof NodeEndedError);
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
