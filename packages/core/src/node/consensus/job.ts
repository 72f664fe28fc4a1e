/** An attempt in a key's queue at the proposer. */
import type { Answer } from "../../consensus/operation.js";
import type { Attempt } from "../../consensus/retries.js";
import type { RetryReason } from "./retry-reason.js";
import type { Traceable } from "./tracing.js";

export interface Job extends Attempt, Traceable {
  /** Set by its sender when no client waits for it any more. Then it is not begun. */
  readonly isGivenUp: boolean;
  /** Set by the proposer when a proposal contains the job's change. From then on it may take effect. */
  isProposed: boolean;
  end(result: Answer | RetryReason): void;
}
