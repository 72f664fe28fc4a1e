/** A job is one attempt of an operation on a register, while it waits in the key's queue at the proposer. */
import type { Answer } from "../../consensus/operation.js";
import type { Attempt } from "../../consensus/retries.js";
import type { RetryReason } from "./retry-reason.js";
import type { Traceable } from "./tracing.js";

export interface Job extends Attempt, Traceable {
  /** Set by the job's sender when no client is waiting for the result any more. The proposer then skips the job. */
  readonly isGivenUp: boolean;
  /**
   * Set by the proposer once it has included the job's change in a proposal. From then on the change may take effect,
   * even if the job fails.
   */
  isProposed: boolean;
  end(result: Answer | RetryReason): void;
}
